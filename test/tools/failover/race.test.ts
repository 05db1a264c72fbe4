import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { type NodeList, NodePool, type Timers } from '../../../src/tools/client/index.ts';
import { Standby } from '../../../src/tools/client/standby.ts';
import type { OperationKind } from '../../../src/tools/failover/classify.ts';
import { HedgePolicy } from '../../../src/tools/failover/hedge-policy.ts';
import { type Call, type Routing, race } from '../../../src/tools/failover/race.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const timers: Timers = {
  now: () => Date.now(),
  after(ms, callback) {
    const timer = setTimeout(callback, ms);
    return () => clearTimeout(timer);
  },
};
const NEVER = 1e9;
const NAMES = ['a', 'b', 'c'] as const;
const REFUSED = Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
const THROTTLED = Object.assign(new Error('throttled'), { name: 'ThrottlingException' });
const urlOf = (name: string) => new URL(`http://${name}:8000`);

function delay(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const cancel = timers.after(ms, resolve);
    signal?.addEventListener('abort', () => {
      cancel();
      reject(signal.reason);
    });
  });
}

class ScriptedNode {
  cluster = 'ours';
  isDead = false;
  ready = true;
  listsNodes = true;
  error: Error | undefined;
  /** The time of the network, which probes take too, and the further time of a request. */
  linkMs = () => 1;
  workMs = () => 4;
}

/** Three scripted nodes in virtual time, and a client that is given the first. */
class Scene {
  readonly nodes = { a: new ScriptedNode(), b: new ScriptedNode(), c: new ScriptedNode() };
  readonly sent: string[] = [];
  readonly routing: Routing;
  hedgeWrites = true;
  probes = 0;

  constructor(seeds = ['a']) {
    const pool = new NodePool({ seeds: seeds.map(urlOf), get: this.get, slackMs: 100, timers });
    this.routing = { pool, hedges: new HedgePolicy(), timers };
  }

  async #reach({ hostname }: URL, signal?: AbortSignal): Promise<ScriptedNode> {
    if (!(hostname in this.nodes)) throw REFUSED;
    const node = this.nodes[hostname as 'a'];
    await delay(node.linkMs(), signal);
    if (node.isDead) throw REFUSED;
    return node;
  }

  readonly get = async (url: URL, signal: AbortSignal) => {
    this.probes++;
    const { cluster, listsNodes } = await this.#reach(url, signal);
    if (!listsNodes) return { status: 404, text: '' };
    const nodes = NAMES.map((name) => ({
      name,
      address: `${name}:8000`,
      zone: '',
      ready: this.nodes[name].ready,
    }));
    const { hedgeWrites } = this;
    const list: NodeList = {
      cluster,
      region: '',
      level: 6,
      node: url.hostname,
      hedgeWrites,
      nodes,
    };
    return { status: 200, text: JSON.stringify(list) };
  };

  readonly serve = async (url: URL, signal?: AbortSignal) => {
    const node = await this.#reach(url, signal);
    await delay(node.workMs(), signal);
    if (node.error) throw node.error;
    return { status: 200, by: url.hostname };
  };

  call(call: Call = { kind: 'write', tried: [] }) {
    return race(this.routing, call, (url, number, { signal }) => {
      this.sent.push(`${url.hostname}${number}`);
      return this.serve(url, signal);
    });
  }

  /** Makes 100 calls a second, and returns the longest wait. `sent` then has only their attempts. */
  async load(calls: number, kind: OperationKind = 'write'): Promise<number> {
    this.sent.length = 0;
    const waits = Array<number>(calls).fill(NEVER);
    for (let i = 0; i < calls; i++) {
      const began = Date.now();
      this.call({ kind, tried: [] }).then(
        () => {
          waits[i] = Date.now() - began;
        },
        () => {},
      );
      await pass(10);
    }
    await pass(1_000);
    return Math.max(...waits);
  }

  count(pattern: RegExp): number {
    return this.sent.filter((attempt) => pattern.test(attempt)).length;
  }
}

const FAULTS: Record<string, (node: ScriptedNode) => unknown> = {
  'is killed': (node) => Object.assign(node, { isDead: true }),
  'is silent': (node) => Object.assign(node, { linkMs: () => NEVER }),
  'is 200 ms away': (node) => Object.assign(node, { linkMs: () => 200 }),
  'loses packets': (node) => {
    let i = 0;
    node.linkMs = () => [1, 1400, 1, 1, 200, 1, 1, 600, 1, 1, 200][i++ % 11] as number;
  },
  flaps: (node) => {
    const began = Date.now();
    node.linkMs = () => ((Date.now() - began) % 4_000 < 2_000 ? NEVER : 1);
  },
  'is cut off from its peers only': (node) => {
    node.workMs = () => NEVER;
    timers.after(600, () => Object.assign(node, { ready: false }));
  },
};

test.each(Object.entries(FAULTS))('no call waits a second when a node %s', async (_, fault) => {
  const scene = new Scene();
  const { a, b, c } = scene.nodes;
  await scene.load(30);
  fault(a);
  const electedAt = Date.now() + 800;
  for (const node of [b, c]) node.workMs = () => Math.max(4, electedAt - Date.now());
  expect(await scene.load(200)).toBeLessThan(1_000);
  expect(await scene.load(500)).toBeLessThan(10);
  expect(scene.count(/^a/)).toBe(0);

  scene.nodes.a = new ScriptedNode();
  await scene.load(1);
  await pass(31_000);
  await scene.load(31);
  expect(scene.count(/^a/)).toBeGreaterThanOrEqual(10);
});

test('a node with a CPU quota gets few calls, although its probes are never late', async () => {
  const scene = new Scene();
  await scene.load(30);
  Object.assign(scene.nodes.a, { linkMs: () => 90 - (Date.now() % 90), workMs: () => 200 });
  await scene.load(300);
  expect(scene.count(/^a/)).toBeLessThan(20);
  expect(scene.sent.length).toBeLessThanOrEqual(303);

  scene.nodes.a = new ScriptedNode();
  await pass(1_000);
  await scene.load(30);
  expect(scene.count(/^a/)).toBe(10);
});

describe('seeds that have left the cluster', () => {
  async function withRemovedSeeds(): Promise<Scene> {
    const scene = new Scene(['a', 'x', 'y']);
    await scene.load(30);
    return scene;
  }

  test('do not delay a failover', async () => {
    const scene = await withRemovedSeeds();
    scene.nodes.a.linkMs = () => NEVER;
    expect(await scene.load(100)).toBeLessThan(300);
  });

  test('do not keep a lagging node in use', async () => {
    const scene = await withRemovedSeeds();
    Object.assign(scene.nodes.a, { linkMs: () => 60, workMs: () => 200 });
    await scene.load(300);
    expect(scene.count(/^a/)).toBeLessThan(20);
  });

  test('do not cause more rounds of probes', async () => {
    const scene = await withRemovedSeeds();
    scene.probes = 0;
    await scene.load(1_000);
    expect(scene.probes).toBe(2 * 5);
  });
});

test('a seed that is rolled back to a build without discovery returns to use', async () => {
  const scene = new Scene(['a', 'b']);
  scene.nodes.b.ready = false;
  await scene.load(30);
  await pass(5_000);
  await scene.load(30);
  Object.assign(scene.nodes.b, { ready: true, listsNodes: false, linkMs: () => 0 });
  await pass(5_000);
  await scene.load(31);
  expect(scene.count(/^b/)).toBeGreaterThanOrEqual(10);
});

test('responses that are read right after the timeout, as after a stall of the client, mark no node as down', async () => {
  const scene = new Scene([...NAMES]);
  const { pool } = scene.routing;
  for (const node of Object.values(scene.nodes)) node.linkMs = () => 2_101;
  pool.refresh();
  await pass(3_000);
  expect(pool.members.map(({ state }) => state)).toEqual(['up', 'up', 'up']);
});

test('when all nodes are slow, at most 1 % of the calls get a copy, and probes stay few', async () => {
  const scene = new Scene();
  await scene.load(1);
  let i = 0;
  for (const node of Object.values(scene.nodes))
    Object.assign(node, { linkMs: () => 150, workMs: () => (i++ % 25 === 0 ? 700 : 100) });
  await scene.load(1_000);
  expect(scene.sent.length).toBeGreaterThan(1_000);
  expect(scene.sent.length).toBeLessThanOrEqual(1_010);
  expect(scene.probes).toBeLessThan(220);
  await pass(5_000);
  expect(vi.getTimerCount()).toBe(0);
});

test.each([
  ['read', false, 1],
  ['write', false, 0],
  ['batch', true, 1],
  ['other', true, 0],
] as const)(
  'a call of the kind %s, with hedgeWrites %s, gets %i copies',
  async (kind, hedgeWrites, copies) => {
    const scene = Object.assign(new Scene(), { hedgeWrites });
    await scene.load(1);
    scene.nodes.a.linkMs = () => NEVER;
    await scene.load(3, kind);
    expect(scene.count(/^a1/)).toBe(1);
    expect(scene.count(/2$/)).toBe(copies);
  },
);

test('a call that gets no copy goes back to the SDK, whose retry has another node and the next number', async () => {
  const scene = new Scene(['a', 'b']);
  scene.nodes.a.linkMs = () => NEVER;
  const call: Call = { kind: 'other', tried: [] };
  const [error] = await Promise.all([scene.call(call).catch((e: unknown) => e), pass(10_100)]);
  expect(error).toMatchObject({ name: 'TimeoutError' });
  await Promise.all([scene.call(call), pass(10)]);
  expect(scene.sent.join()).toMatch(/^a1,[bc]2$/);
});

test('a timeout is left to the backoff of the SDK', async () => {
  const scene = new Scene(['a', 'b']);
  scene.nodes.a.error = Object.assign(new Error('late'), {
    name: 'TimeoutError',
    code: 'ETIMEDOUT',
  });
  await scene.load(1);
  expect(scene.sent).toEqual(['a1']);
});

test('nodes that stall in turn under overload cause no failovers', async () => {
  const scene = new Scene();
  await scene.load(1);
  const began = Date.now();
  for (const [i, node] of Object.values(scene.nodes).entries()) {
    node.linkMs = () => (Math.floor((Date.now() - began) / 500) % 3 === i ? 300 : 1);
    node.workMs = () => 600;
  }
  await scene.load(200);
  expect(await scene.load(300)).toBeLessThan(1_000);
  expect(scene.sent.length).toBeLessThanOrEqual(305);
});

test('a retryable error does not win while an attempt is in flight', async () => {
  const scene = new Scene(['a', 'b']);
  const { a, b, c } = scene.nodes;
  a.linkMs = () => 900;
  for (const node of [b, c]) node.error = THROTTLED;
  const [{ by }] = await Promise.all([scene.call(), pass(1_000)]);
  expect(by).toBe('a');
  expect(scene.count(/^[bc]/)).toBeGreaterThan(1);
});

test('[S8] if the first attempt wins and its copy is stuck, a further attempt fetches the outcome', async () => {
  const scene = new Scene(['a', 'b']);
  const { a, b, c } = scene.nodes;
  a.linkMs = () => 400;
  for (const node of [b, c]) node.workMs = () => NEVER;
  await Promise.all([scene.call(), pass(3_000)]);
  expect(scene.sent.join()).toMatch(/^a1,[bc]2,a3$/);
});

test('listed addresses that are silent or lead to another cluster get no call', async () => {
  const scene = new Scene();
  scene.nodes.b.linkMs = () => NEVER;
  scene.nodes.c.cluster = 'theirs';
  expect(await scene.load(50)).toBeLessThan(10);
  expect(scene.count(/^a1/)).toBe(50);
  scene.nodes.a.isDead = true;
  await scene.load(50);
  expect(scene.count(/^[bc]/)).toBe(0);
});

test('nodes that are not ready are the last resort', async () => {
  const scene = new Scene();
  scene.nodes.b.ready = false;
  await scene.load(20);
  expect(scene.count(/^b/)).toBe(0);
  for (const node of [scene.nodes.a, scene.nodes.c]) node.isDead = true;
  expect(await scene.load(20)).toBeLessThan(20);
});

describe('a tool', () => {
  async function nodesOf(url: URL, delays: readonly number[]): Promise<string[]> {
    const scene = new Scene();
    const standby = new Standby(url, scene.get, timers);
    const nodes: string[] = [];
    await pass(10);
    for (const ms of delays) {
      scene.nodes.a.linkMs = () => ms;
      standby.send(scene.serve).then(
        ({ by }) => nodes.push(by),
        () => nodes.push('failed'),
      );
      await pass(8_000);
    }
    return nodes;
  }

  test('stays with a slow node, leaves a silent one, and returns', async () => {
    const nodes = await nodesOf(urlOf('a'), [1, 2_000, NEVER, NEVER, 1, 1]);
    expect(nodes).toEqual(['a', 'a', 'failed', 'b', 'b', 'a']);
  });

  test('does not bypass a proxy', async () => {
    expect(await nodesOf(new URL('http://a:9000'), [1, NEVER, NEVER])).toEqual(['a']);
  });
});
