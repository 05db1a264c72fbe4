import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import {
  ADMISSION_WAIT_MS,
  FENCE_MS,
  REQUEST_TIMEOUT_MS,
  TRANSIT_MS,
} from '../../../src/base/timing/index.ts';
import { RETRY_WINDOW_MS } from '../../../src/state/store/retries/idempotency-store.ts';
import { type NodeList, NodePool, type Timers } from '../../../src/tools/client/index.ts';
import { Standby } from '../../../src/tools/client/standby.ts';
import { REMEMBERED_MS } from '../../../src/tools/client/write-age.ts';
import type { Call } from '../../../src/tools/failover/call.ts';
import { errorKind, type OperationKind } from '../../../src/tools/failover/classify.ts';
import { HedgePolicy } from '../../../src/tools/failover/hedge-policy.ts';
import { type Routing, race } from '../../../src/tools/failover/race.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const timers: Timers = {
  now: () => Date.now(),
  wall: () => Date.now(),
  after(ms, callback) {
    const timer = setTimeout(callback, ms);
    return () => clearTimeout(timer);
  },
};
const NEVER = 1e9;
const NAMES = ['a', 'b', 'c'] as const;
const REFUSED = Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
const THROTTLED = Object.assign(new Error('throttled'), { name: 'ThrottlingException' });
const UNAVAILABLE = Object.assign(new Error('no majority'), { $metadata: { httpStatusCode: 500 } });
const RESET = Object.assign(new Error('reset'), { code: 'ECONNRESET' });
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
  /** The id of its process. */
  process = '';
  /** Whether it has no connection to its peers. */
  isCut = false;
  /** The status of a response to a probe that has no list. */
  status = 404;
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
  waitsForIndexes: true | undefined;
  probes = 0;
  probesOfFirst = 0;

  constructor(seeds = ['a']) {
    this.restart(1);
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
    if (url.hostname === 'a') this.probesOfFirst++;
    const own = await this.#reach(url, signal);
    const { cluster, listsNodes, status, process } = own;
    if (!listsNodes) return { status, text: '' };
    const sees = (node: ScriptedNode) => node === own || !(node.isCut || own.isCut);
    const peers = Object.values(this.nodes).filter((node) => !node.isDead && sees(node));
    const nodes = NAMES.map((name) => ({
      name,
      address: `${name}:8000`,
      zone: '',
      ready: this.nodes[name].ready && sees(this.nodes[name]),
    }));
    const { hedgeWrites, waitsForIndexes } = this;
    const list: NodeList = {
      cluster,
      region: '',
      level: 9,
      node: url.hostname,
      processName: url.hostname,
      hedgeWrites,
      waitsForIndexes,
      nodes,
      process,
      peers: peers.map((node) => node.process),
    };
    return { status: 200, text: JSON.stringify(list) };
  };

  readonly serve = async (url: URL, signal?: AbortSignal) => {
    const node = await this.#reach(url, signal);
    await delay(node.workMs(), signal);
    if (node.error) throw node.error;
    return { status: 200, by: url.hostname };
  };

  call(call: Call = { kind: 'write', attempts: 0 }) {
    return race(this.routing, call, ({ url, number, abort: { signal } }) => {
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
      this.call({ kind, attempts: 0 }).then(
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

  /** Gives each node a new process. */
  restart(run: number): this {
    for (const name of NAMES) this.nodes[name].process = `${name}${run}`;
    return this;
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
    Object.assign(scene, { probes: 0, probesOfFirst: 0 });
    await scene.load(1_000);
    expect(scene.probes - scene.probesOfFirst).toBe(2 * 4);
    // The endpoint is asked twice a second, and in those two rounds.
    expect(scene.probesOfFirst).toBeLessThanOrEqual(2 * 10 + 2);
  });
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
    // After a longer pause, a call would wait for the probe of the endpoint, and never go there.
    scene.routing.pool.refresh();
    await pass(10);
    scene.nodes.a.linkMs = () => NEVER;
    await scene.load(3, kind);
    expect(scene.count(/^a1/)).toBe(1);
    expect(scene.count(/2$/)).toBe(copies);
  },
);

test('a call that gets no copy goes back to the SDK, whose retry has another node and the next number', async () => {
  const scene = new Scene(['a', 'b']);
  scene.nodes.a.linkMs = () => NEVER;
  const call: Call = { kind: 'other', attempts: 0 };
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

describe('a burst of writes for one node', () => {
  const affinity = ({ url }: { url: URL }) => Number(url.hostname === 'b');

  /** The node needs `workMs` for one write after another. Returns the different outcomes after `ms`, and the number of copies. */
  async function burst(
    count: number,
    workMs: number,
    fault: (nodes: Scene['nodes']) => unknown,
    ms: number,
  ) {
    const scene = new Scene();
    scene.routing.pool.refresh();
    await pass(10);
    let queued = 0;
    scene.nodes.b.workMs = () => ++queued * workMs;
    const outcomes = Array<string>(count).fill('waits');
    for (const i of outcomes.keys())
      scene.call({ kind: 'write', attempts: 0, affinity }).then(
        () => outcomes.splice(i, 1, 'done'),
        ({ name }: Error) => outcomes.splice(i, 1, name),
      );
    await pass(5);
    fault(scene.nodes);
    // Running the promises after each of so many timers would take seconds.
    for (let passed = 0; passed < ms; passed += 20)
      await vi.advanceTimersByTime(19).advanceTimersByTimeAsync(1);
    return { outcomes: [...new Set(outcomes)], copies: scene.count(/^[ac]/) };
  }
  const delayProbes = (ms: number, ...nodes: ScriptedNode[]) => {
    for (const node of nodes) node.linkMs = () => ms;
  };

  test('is not copied while the node works it off, although its probes are late', async () => {
    expect(await burst(80, 20, ({ b }) => delayProbes(300, b), 400)).toEqual({
      outcomes: ['done', 'waits'],
      copies: 0,
    });
  });

  test('is not given up while the node works it off, although all probes time out', async () => {
    const { outcomes } = await burst(
      6,
      1_800,
      ({ a, b, c }) => delayProbes(NEVER, a, b, c),
      11_000,
    );
    expect(outcomes).toEqual(['done']);
  });

  test('is not given up for the time that the client itself is stalled', async () => {
    const stall = ({ a, b, c }: Scene['nodes']) => {
      delayProbes(NEVER, a, b, c);
      vi.setSystemTime(Date.now() + 11_000);
    };
    expect((await burst(52, 2_400, stall, 2_500)).outcomes).toEqual(['done', 'waits']);
  });

  test('is copied within half a second if the node is silent', async () => {
    expect(await burst(120, 10_000, ({ b }) => delayProbes(NEVER, b), 500)).toEqual({
      outcomes: ['done'],
      copies: 120,
    });
  });
});

test('a call that waits briefly for the endpoint is not signed twice to find its abort signal', async () => {
  const scene = new Scene();
  await scene.load(1);
  await pass(60_000);
  const abortSignal = vi.fn(async () => undefined);
  const call: Call = { kind: 'read', attempts: 0 };
  await Promise.all([
    race(scene.routing, call, ({ url }) => scene.serve(url), abortSignal),
    pass(100),
  ]);
  expect(abortSignal).not.toHaveBeenCalled();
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

describe('in the life of an application', () => {
  /** Lets a round of probes happen, and returns the nodes that then get calls. */
  async function usedBy(scene: Scene): Promise<string> {
    await pass(5_000);
    await scene.load(1);
    await scene.load(12);
    return NAMES.filter((name) => scene.count(new RegExp(`^${name}`)) > 0).join('');
  }

  test.each([400, 403, 404, 200])(
    '[FO3] a seed that answers probes with %i and no list is the last resort',
    async (status) => {
      const scene = new Scene([...NAMES]);
      Object.assign(scene.nodes.a, { listsNodes: false, status });
      expect(await usedBy(scene)).toBe('bc');
      for (const node of [scene.nodes.b, scene.nodes.c]) node.isDead = true;
      expect(await scene.load(5)).toBeLessThan(20);
    },
  );

  test('[FO3] a call that one node rejects goes to another, and wrong credentials cost no further request', async () => {
    const scene = new Scene([...NAMES]);
    const error = Object.assign(new Error('unknown'), { name: 'UnrecognizedClientException' });
    await scene.load(1);
    scene.nodes.a.error = error;
    expect(await scene.load(3)).toBeLessThan(20);
    for (const node of Object.values(scene.nodes))
      Object.assign(node, { error, listsNodes: false, status: 400 });
    await usedBy(scene);
    expect(scene.sent.length).toBe(12);
  });

  test.each([
    ['abc', 'a', 'a'],
    ['abc', 'b', 'ac'],
    ['abc', 'abc', 'abc'],
    ['a', 'a', 'a'],
  ])(
    '[FO2] with the seeds %s, of which %s change their cluster, calls go to %s',
    async (seeds, changed, used) => {
      const scene = new Scene([...seeds]);
      expect(await usedBy(scene)).toBe('abc');
      for (const name of changed) scene.nodes[name as 'a'].cluster = 'theirs';
      expect(await usedBy(scene)).toBe(used);
    },
  );

  test('[FO2] the first call after an hour waits for probes, and goes to no address that has changed its cluster', async () => {
    const scene = new Scene();
    await scene.load(3);
    scene.nodes.a.isDead = true;
    scene.nodes.b.cluster = 'theirs';
    for (const node of [scene.nodes.b, scene.nodes.c]) node.linkMs = () => 5;
    for (let i = 0; i < 2; i++) {
      await pass(3_600_000);
      expect(await scene.load(1)).toBeLessThan(20);
      expect(scene.count(/^b/)).toBe(0);
    }
  });

  test.each([false, true])(
    '[FO2] other seeds replace a first one that is cut off at the start, if its readiness is %s',
    async (ready) => {
      const scene = new Scene([...NAMES]);
      Object.assign(scene.nodes.a, { isCut: true, ready });
      expect(await usedBy(scene)).toBe('bc');
      Object.assign(scene.nodes.a, { isCut: false, ready: true });
      await usedBy(scene);
      expect(await usedBy(scene)).toBe('abc');
    },
  );

  test('[FO2] a single seed that is cut off at the start gets all calls, until a second after it rejoins', async () => {
    const scene = new Scene();
    Object.assign(scene.nodes.a, { isCut: true, ready: false });
    expect(await usedBy(scene)).toBe('a');
    Object.assign(scene.nodes.a, { isCut: false, ready: true });
    await scene.load(12);
    expect(scene.count(/^[bc]/)).toBeGreaterThan(0);
  });

  test('[FO2] a cluster that has worked is not left for a copy at the address of a seed', async () => {
    const scene = new Scene([...NAMES]);
    await usedBy(scene);
    Object.assign(scene.nodes.a, { isCut: true, ready: false });
    for (const name of ['b', 'c'] as const) scene.nodes[name].process = `copy of ${name}`;
    expect(await usedBy(scene)).toBe('a');
  });

  test('[FO2] the first call after a restart of all nodes but the seed waits for their probes', async () => {
    const scene = new Scene();
    await scene.load(3);
    for (const node of Object.values(scene.nodes)) node.isDead = true;
    await scene.load(1);
    await pass(5_000);
    const { b, c } = scene.restart(2).nodes;
    for (const node of [b, c]) Object.assign(node, { isDead: false, linkMs: () => 30 });
    expect(await scene.load(1)).toBeLessThan(100);
  });

  test('calls do not wait for one probe after another while all nodes are gone', async () => {
    const scene = new Scene();
    await scene.load(3);
    const { pool } = scene.routing;
    for (const node of Object.values(scene.nodes)) node.isDead = true;
    await scene.load(1);
    scene.nodes.b.linkMs = () => 1_500;
    scene.nodes.c.linkMs = () => NEVER;
    const proceed = vi.fn();
    for (let i = 0; i < 3; i++) {
      pool.refresh();
      if (i === 0) pool.whenVerified(proceed);
      expect(proceed).not.toHaveBeenCalled();
      await pass(1_000);
    }
    expect(proceed).toHaveBeenCalledOnce();
  });

  test('a probe that ignores its timeout does not end the probes of its node', async () => {
    const get = vi.fn(() => new Promise<never>(() => {}));
    const pool = new NodePool({ seeds: [urlOf('a')], get, slackMs: 100, timers });
    for (let i = 0; i < 2; i++) {
      pool.refresh();
      await pass(31_000);
    }
    expect(get).toHaveBeenCalledTimes(2);
  });
});

test.each([
  ['a refused connection', { code: 'ECONNREFUSED', syscall: 'connect' }, 'unsent'],
  ['a name that is not found', { code: 'EAI_AGAIN', syscall: 'getaddrinfo' }, 'unsent'],
  [
    'a name with two dead addresses',
    { code: 'ETIMEDOUT', errors: [{ syscall: 'connect' }, REFUSED] },
    'unsent',
  ],
  ['an unknown authority', { code: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE' }, 'unsent'],
  ['a certificate for another host', { cause: { code: 'ERR_TLS_CERT_ALTNAME_INVALID' } }, 'unsent'],
  ['an open connection that a firewall rejects', { code: 'ECONNREFUSED', syscall: 'read' }, 'lost'],
  ['a damaged record', { code: 'ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC' }, 'lost'],
])('[FO1] the error of %s is classified', (_, error, kind) => {
  expect(errorKind(error)).toBe(kind);
});

test('[FO2] a write that is in flight when the endpoint is switched gets no copy in the new cluster', async () => {
  const scene = new Scene();
  await scene.load(1);
  const { a, b } = scene.nodes;
  b.workMs = () => NEVER;
  scene.sent.length = 0;
  const affinity = ({ url }: { url: URL }) => Number(url.hostname === 'b');
  const outcome = scene.call({ kind: 'write', attempts: 0, affinity }).catch(({ name }) => name);
  await pass(10);
  a.cluster = 'theirs';
  await pass(5_000);
  b.linkMs = () => NEVER;
  await pass(6_000);
  expect([await outcome, scene.sent]).toEqual(['TimeoutError', ['b1']]);
});

test('a write without an invocation id is not given up, since its retry would count again', async () => {
  const scene = new Scene(['a', 'b']);
  scene.nodes.a.linkMs = () => 15_000;
  const [{ by }] = await Promise.all([
    scene.call({ kind: 'anonymous', attempts: 0 }),
    pass(16_000),
  ]);
  expect([by, scene.sent]).toEqual(['a', ['a1']]);
});

describe('a write whose first attempt the client has given up', () => {
  /** Retries as the SDK does while `a` is silent and the others have a fault. Returns the name of the outcome. */
  async function outcomeOf(fault: Partial<ScriptedNode>, outageMs: number): Promise<string> {
    const scene = new Scene();
    scene.routing.pool.refresh();
    await pass(10);
    const { a, b, c } = scene.nodes;
    const endsAt = Date.now() + outageMs;
    a.linkMs = () => NEVER;
    for (const node of [b, c]) Object.assign(node, fault);
    timers.after(outageMs, () => {
      for (const node of Object.values(scene.nodes)) Object.assign(node, new ScriptedNode());
    });
    // A request that a silent node holds is served when the outage ends.
    const serve = async (url: URL, signal: AbortSignal) => {
      if (scene.nodes[url.hostname as 'a'].linkMs() === NEVER)
        await delay(endsAt + 1 - Date.now(), signal);
      return scene.serve(url, signal);
    };
    const call: Call = { kind: 'write', attempts: 0 };
    const attempt = (): Promise<string> =>
      race(scene.routing, call, ({ url, abort }) => serve(url, abort.signal)).then(
        () => 'done',
        ({ name }: Error) => (name === 'OutcomeUnknownError' ? name : delay(500).then(attempt)),
      );
    const [outcome] = await Promise.all([attempt(), pass(outageMs + 5_000)]);
    expect(call.wasAbandoned).toBe(true);
    return outcome;
  }

  test.each([
    ['done', 50, 'server errors', { error: UNAVAILABLE }],
    ['done', 50, 'lost connections', { error: RESET }],
    ['done', 50, 'silence', { linkMs: () => NEVER }],
    ['OutcomeUnknownError', 150, 'server errors', { error: UNAVAILABLE }],
    ['OutcomeUnknownError', 150, 'silence', { linkMs: () => NEVER }],
    ['OutcomeUnknownError', 50, 'throttling', { error: THROTTLED }],
  ])('[FO1] ends as %s after %i s of %s', async (outcome, seconds, _, fault) => {
    expect(await outcomeOf(fault, 1_000 * seconds)).toBe(outcome);
  });
});

test('[FO1] the ages up to which writes are sent again follow from the times of the server', () => {
  expect(REMEMBERED_MS.usual).toBe(RETRY_WINDOW_MS);
  expect(TRANSIT_MS).toBeGreaterThanOrEqual(FENCE_MS + ADMISSION_WAIT_MS + REQUEST_TIMEOUT_MS);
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

  test.each([
    ['[FO5] sends a request for an item to the healthy node that suits it best', undefined, 'cb'],
    ['[D3] stays with a node that waits for indexes', true, 'aa'],
  ] as const)('%s', async (_, waitsForIndexes, expected) => {
    const scene = Object.assign(new Scene(), { waitsForIndexes });
    const standby = new Standby(urlOf('a'), scene.get, timers);
    const nodes: string[] = [];
    for (const isReady of [true, false]) {
      scene.nodes.c.ready = isReady;
      for (let i = 0; i < 2; i++) {
        await pass(6_000);
        const sent = standby.send(scene.serve, ({ url }) => 'abc'.indexOf(url.hostname));
        await pass(100);
        if (i > 0) nodes.push((await sent).by);
      }
    }
    expect(nodes.join('')).toBe(expected);
  });

  test('soon leaves a silent node that it was not given', async () => {
    const scene = new Scene();
    const standby = new Standby(urlOf('a'), scene.get, timers);
    const send = () =>
      standby
        .send(scene.serve, ({ url }) => Number(url.hostname === 'c'))
        .then(({ by }) => by)
        .catch(() => 'failed');
    await pass(10);
    scene.nodes.c.linkMs = () => NEVER;
    const outcomes: string[] = [];
    void send().then(async (first) => outcomes.push(first, await send()));
    await pass(1_200);
    expect(outcomes).toEqual(['failed', expect.stringMatching(/^[ab]$/)]);
  });

  test('[FO2] follows its endpoint to another cluster within a second, and names its cluster to other nodes', async () => {
    const scene = new Scene();
    const standby = new Standby(urlOf('a'), scene.get, timers);
    const sent: string[] = [];
    for (const cluster of ['ours', 'theirs']) {
      scene.nodes.a.cluster = cluster;
      await pass(1_000);
      const attempt = async ({ hostname }: URL, _?: AbortSignal, named = 'any') => {
        sent.push(`${hostname} ${named}`);
        return { status: 200 };
      };
      await Promise.all([
        standby.send(attempt, ({ url }) => Number(url.hostname === 'c')),
        pass(10),
      ]);
    }
    expect(sent).toEqual(['c ours', 'a any']);
  });

  test('does not bypass a proxy', async () => {
    expect(await nodesOf(new URL('http://a:9000'), [1, NEVER, NEVER])).toEqual(['a']);
  });
});
