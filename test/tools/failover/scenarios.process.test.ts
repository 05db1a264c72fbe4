import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { makeCertificates } from '../../support/certificates.ts';
import {
  type ClientOptions,
  hasBoto,
  JavaScriptClient,
  type Operation,
  PythonClient,
  type ScenarioClient,
} from './scenario-clients.ts';
import {
  type Answer,
  CLUSTER_TIME,
  forwardProxy,
  link,
  Port,
  type ScriptedNode,
  scriptedCluster,
} from './scenario-nodes.ts';

// The one table of scenarios that the clients for JavaScript and Python must both pass.

const FAILURE: Answer = [500, 'InternalServerError'];
const urlsOf = (...nodes: readonly ScriptedNode[]) => nodes.map(({ port }) => port.url);

/** Our cluster has the nodes a, b and c, of which b leads all keys. Another one has x, y and z. A load balancer leads to a. */
async function sceneFor(client: ScenarioClient) {
  const [ours, theirs] = [
    await scriptedCluster('abc', 'ours'),
    await scriptedCluster('xyz', 'theirs'),
  ];
  const [[a, b, c], [x, y, z]] = [ours, theirs];
  const all = [...ours, ...theirs];
  const balancer = await Port.open(a);
  onTestFinished(async () => void (await client.destroy()));
  const quiet = () => expect.poll(() => client.isProbing(), { interval: 2 }).toBe(false);
  const start = (options: Partial<ClientOptions> = {}) =>
    client.start({ endpoint: a.port.url, ...options });
  /** The names of the nodes that get calls during the work. */
  const during = async (work: () => Promise<unknown>) => {
    for (const { calls } of all) calls.length = 0;
    await work();
    return all.flatMap(({ name, calls }) => (calls.length > 0 ? name : [])).join('');
  };
  const succeed = async (count = 1, operation: Operation = 'PutItem') =>
    expect(await client.call(operation, count)).toEqual(Array(count).fill('done'));
  /** The nodes that get six calls in a row. */
  const reached = (operation?: Operation) =>
    during(async () => {
      for (let i = 0; i < 6; i++) await succeed(1, operation);
    });
  /** Lets rounds of probes pass: one finds the addresses, and the next one asks them. */
  const settle = async () => {
    for (let round = 0; round < 2; round++) {
      await quiet();
      await client.skip(5_000);
      await client.call('PutItem', 1);
      await quiet();
    }
  };
  const settled = async (options?: Partial<ClientOptions>) => {
    await start(options);
    await settle();
  };
  /** The nodes that get the first calls of a new client, which it sends at once. */
  const reachedAtOnce = async (options: Partial<ClientOptions>) => {
    await start(options);
    return during(() => succeed(20));
  };
  const helpers = { quiet, start, during, succeed, reached, settle, settled, reachedAtOnce };
  return { client, a, b, c, x, y, z, ours, theirs, all, balancer, ...helpers };
}

type Scenario = (scene: Awaited<ReturnType<typeof sceneFor>>) => Promise<void>;

/** How the nodes x, y and z differ from ours. */
const STRANGERS = { 'another cluster': 'theirs', 'a copy of the cluster': 'ours' };

function forEachStranger(scenarios: Record<string, Scenario>): Record<string, Scenario> {
  return Object.fromEntries(
    Object.entries(STRANGERS).flatMap(([kind, cluster]) =>
      Object.entries(scenarios).map(([name, scenario]): [string, Scenario] => [
        name.replace('%s', kind),
        (scene) => {
          for (const node of scene.theirs) node.cluster = cluster;
          return scenario(scene);
        },
      ]),
    ),
  );
}

const SCENARIOS: Record<string, Scenario> = {
  async '[FO5] health comes before ownership'({ b, settled, settle, reached }) {
    await settled();
    expect([await reached(), await reached('GetItem')]).toEqual(['b', 'abc']);
    b.isReady = false;
    await settle();
    expect(await reached()).toBe('ac');
  },
  async 'without routing, the nodes take turns'({ settled, reached }) {
    await settled({ routeByKey: false });
    expect(await reached()).toBe('abc');
  },
  async 'hosts whose process ports refuse connections get calls at their shared ports'(scene) {
    for (const node of scene.ours) node.processPort = await Port.open(node);
    for (const { processPort } of [scene.b, scene.c]) processPort?.close();
    await scene.settled();
    expect([await scene.reached(), await scene.reached('GetItem')]).toEqual(['b', 'abc']);
  },
  async 'so do hosts whose process ports have worked before'({ b, c, ours, ...scene }) {
    for (const node of ours) node.processPort = await Port.open(node);
    await scene.settled();
    for (const { processPort } of [b, c]) processPort?.close();
    await scene.reached('GetItem');
    await scene.settle();
    expect([await scene.reached(), await scene.reached('GetItem')]).toEqual(['b', 'abc']);
  },
  async 'a dead node costs no retry, even after a long pause'({ client, a, b, settled, reached }) {
    await settled();
    for (const { port } of [a, b]) port.close();
    await client.skip(3_600_000);
    expect(await reached()).toBe('c');
  },
  async 'listed addresses that refuse connections or are silent delay no call'(scene) {
    scene.b.port.isSilent = true;
    scene.c.port.close();
    await scene.start();
    for (let round = 0; round < 3; round++) {
      expect(await scene.reached()).toBe('a');
      await scene.client.skip(11_000);
    }
  },

  ...forEachStranger({
    async '[FO2] an entry of endpoints that belongs to %s gets no call'(scene) {
      expect(await scene.reachedAtOnce({ endpoints: urlsOf(scene.x, scene.b) })).toMatch(
        /^[abc]+$/,
      );
      await scene.settle();
      expect(await scene.reached('GetItem')).toBe('abc');
    },
    async '[FO2] an entry of %s gets no call when our whole cluster fails'(scene) {
      await scene.settled({ endpoint: scene.balancer.url, endpoints: urlsOf(scene.x) });
      for (const port of [scene.balancer, ...scene.ours.map(({ port }) => port)]) port.close();
      expect(await scene.during(() => scene.settle().then(scene.settle))).toBe('');
    },
    async '[FO2] entries of %s lose against one that lists the dead endpoint'(scene) {
      const { a, c, x, y } = scene;
      a.port.close();
      expect(await scene.reachedAtOnce({ endpoints: urlsOf(x, y, c) })).toMatch(/^[bc]+$/);
    },
    async '[FO2] while the load balancer is down, most entries decide against %s, and a tie decides nothing'(
      scene,
    ) {
      const { b, c, x, balancer, client } = scene;
      balancer.close();
      const endpoint = balancer.url;
      expect(await scene.reachedAtOnce({ endpoint, endpoints: urlsOf(x, b, c) })).toMatch(
        /^[abc]+$/,
      );
      await client.destroy();
      await scene.start({ endpoint, endpoints: urlsOf(x, b) });
      expect(await scene.during(scene.settle)).toBe('');
    },
    async '[FO2] the endpoint overrules the entries of %s as soon as it is up'(scene) {
      const { x, balancer, client } = scene;
      balancer.close();
      await scene.settled({ endpoint: balancer.url, endpoints: urlsOf(x) });
      await balancer.listen();
      await client.skip(1_000);
      expect(await scene.reached()).toMatch(/^[abc]+$/);
    },
    async '[FO2] no call goes to the old cluster a second after the load balancer is switched to %s'(
      scene,
    ) {
      const { b, c, x, balancer, client } = scene;
      await scene.settled({ endpoint: balancer.url, endpoints: urlsOf(b, c), retries: 1 });
      expect(await scene.reached()).toBe('b');
      balancer.switchTo(x);
      await client.skip(1_000);
      expect(await scene.during(() => scene.succeed(20))).toMatch(/^[xyz]+$/);
      await scene.settle();
      // The new cluster keeps the calls when the load balancer fails.
      balancer.close();
      await scene.settle();
      expect(await scene.reached('GetItem')).toBe('xyz');
    },
    async '[FO2] a name that leads to %s is followed, although its connections stay open'(scene) {
      await scene.settled({ endpoint: scene.balancer.url });
      scene.balancer.node = scene.x;
      await scene.settle();
      await scene.settle();
      expect(await scene.reached('GetItem')).toBe('xyz');
    },
    async '[FO2] an address that %s takes over in a pause gets no call'(scene) {
      await scene.settled({ endpoints: urlsOf(scene.b) });
      scene.b.port.switchTo(scene.y);
      await scene.client.skip(11_000);
      expect(await scene.reached()).toMatch(/^[ac]+$/);
      await scene.settle();
      expect(await scene.reached()).toBe('ac');
    },
  }),
  async '[FO2] another cluster refuses the calls for an address that it takes over between two probes'(
    scene,
  ) {
    await scene.settled();
    Object.assign(scene.b, { cluster: 'theirs', checksCluster: true });
    expect(await scene.reached()).toMatch(/^[ac]+$/);
  },
  async '[FO2] an address that no longer shows its process or its list gets no call'(scene) {
    await scene.settled();
    scene.b.process = undefined;
    scene.c.refusal = [403, ''];
    await scene.client.skip(11_000);
    expect(await scene.reached()).toBe('a');
    await scene.settle();
    expect(await scene.reached()).toBe('a');
  },
  async '[FO2] an endpoint that is switched to another service gets all calls, also while it is down'(
    scene,
  ) {
    const { b, x, balancer, client } = scene;
    await scene.settled({ endpoint: balancer.url, endpoints: urlsOf(b), retries: 1 });
    x.refusal = [404, ''];
    balancer.switchTo(x);
    await client.skip(1_000);
    expect(await scene.reached()).toBe('x');
    balancer.close();
    expect(await scene.during(scene.settle)).toBe('');
  },
  async '[FO2] the errors of a load balancer, and of a node with a wrong clock behind it, are no switch'(
    scene,
  ) {
    const { x, balancer } = scene;
    await scene.settled({ endpoint: balancer.url });
    balancer.switchTo(x);
    for (const refusal of [
      [503, ''],
      [429, ''],
      [400, 'Signature expired'],
    ] as const) {
      x.refusal = refusal;
      await scene.settle();
      expect(await scene.reached()).toBe('b');
    }
  },
  async '[FO2] servers without lists stand in for an endpoint that is down'({ a, b, ...scene }) {
    for (const node of [a, b]) node.refusal = [404, ''];
    await scene.settled({ endpoints: urlsOf(b) });
    expect(await scene.reached()).toBe('a');
    a.port.close();
    await scene.settle();
    expect(await scene.reached()).toBe('b');
  },
  async '[FO2] other entries stand in for an endpoint that is silent from the start'(scene) {
    const { a, c, x } = scene;
    a.port.isSilent = true;
    const options = { endpoints: urlsOf(x, c), hasRealTime: true };
    expect(await scene.reachedAtOnce(options)).toMatch(/^[bc]+$/);
  },
  async '[FO2] other entries stand in for an endpoint whose probe never ends'(scene) {
    const { c, x, balancer } = scene;
    // No timeout of a socket ends this response, just as none ends the lookup of a name.
    x.serve = async (_, response) => {
      const timer = setInterval(() => response.write(' '), 100);
      response.on('close', () => clearInterval(timer));
    };
    balancer.switchTo(x);
    const options = { endpoint: balancer.url, endpoints: urlsOf(c), hasRealTime: true };
    expect(await scene.reachedAtOnce(options)).toMatch(/^[abc]+$/);
    await scene.client.skip(11_000);
    expect(await scene.reached()).toMatch(/^[abc]+$/);
  },
  async 'calls that have waited in vain for the endpoint go to other nodes'(scene) {
    // A node counts as slow only after three times the latency of the others.
    for (const node of scene.ours) node.latencyMs = 100;
    await scene.settled({ routeByKey: false, hasRealTime: true });
    scene.a.port.isSilent = true;
    await scene.client.skip(1_000);
    await scene.succeed(6);
  },
  async '[FO2] the client of a copy never calls the original'({ a, settled, reached }) {
    link([a], 'copy');
    await settled();
    expect(await reached()).toBe('a');
  },
  async '[FO2] discovery outlasts a restart of all nodes without the endpoint'({
    a,
    b,
    c,
    ...scene
  }) {
    await scene.settled();
    a.port.close();
    link([b, c], '2');
    await scene.settle();
    await scene.settle();
    expect(await scene.reached()).toBe('b');
  },
  async '[FO2] an endpoint that is cut off excludes no other entry'({ a, b, c, x, ...scene }) {
    link([a], '1');
    link([b, c], '1');
    a.isReady = false;
    await scene.settled({ endpoints: urlsOf(x, c) });
    await scene.settle();
    expect(await scene.reached()).toBe('b');
  },
  async 'a client that calls every 11 s avoids an endpoint that it knows to be cut off'(scene) {
    await scene.settled();
    scene.a.isReady = false;
    await scene.settle();
    // Over loopback, their lists would often be there before the client chooses.
    for (const node of [scene.b, scene.c]) node.latencyMs = 100;
    for (let i = 0; i < 3; i++) {
      await scene.client.skip(11_000);
      expect(await scene.during(() => scene.succeed(1, 'GetItem'))).toMatch(/^[bc]$/);
      await scene.quiet();
    }
  },
  async '[D3] with nodes that wait for indexes, one node gets all calls until it fails'(scene) {
    const { a, ours, settle, reached } = scene;
    for (const node of ours) node.waitsForIndexes = true;
    await scene.settled({ retries: 1 });
    expect([await reached(), await reached('GetItem')]).toEqual(['a', 'a']);
    a.port.close();
    const next = await reached();
    expect(next).toMatch(/^[bc]$/);
    await a.port.listen();
    await settle();
    expect([await reached(), await reached('GetItem')]).toEqual([next, next]);
  },
  async 'the first write goes to another node if the certificate of the endpoint is refused'(
    scene,
  ) {
    const [trusted, other] = [await makeCertificates(), await makeCertificates()];
    onTestFinished(() => [trusted, other].forEach((one) => void one.remove()));
    const [a, b, c] = await scriptedCluster('abc', 'ours', (name) => {
      const { cert, key } = (name === 'a' ? other : trusted).filesOf('n1');
      return { cert: readFileSync(cert), key: readFileSync(key) };
    });
    await scene.start({ endpoint: a.port.url, endpoints: urlsOf(b, c), ca: trusted.caFile });
    await scene.succeed();
    expect([a.calls.length, b.calls.length + c.calls.length]).toEqual([0, 1]);
  },
  async 'clients that are destroyed leave no connection open'({ client, ours, ...scene }) {
    for (let i = 0; i < 4; i++) {
      await scene.start();
      await scene.succeed();
      // The others still have probes in flight.
      if (i % 2 === 0) await scene.settle();
      await client.destroy();
    }
    const open = () => ours.reduce((sum, { port }) => sum + port.sockets.size, 0);
    // Idle connections of probes end by themselves after 10 s.
    await expect.poll(open, { timeout: 8_000 }).toBe(0);
    await scene.succeed();
  },

  async '[FO3] a node with a wrong clock makes no call fail'({ client, b, ours, ...scene }) {
    await scene.settled();
    b.answer = () => [400, 'InvalidSignatureException'];
    expect(await scene.reached()).not.toBe('b');
    for (const node of ours) node.answer = b.answer;
    const call = async () =>
      expect(await client.call('PutItem', 1)).toEqual(['InvalidSignatureException']);
    expect(await scene.during(call)).toHaveLength(2);
  },
  async '[FO1] a retry goes elsewhere and names its expiry'({ a, b, c, ...scene }) {
    await scene.settled({ retries: 1 });
    b.answer = () => FAILURE;
    await scene.during(scene.succeed);
    const [first, retry] = [...b.calls, ...a.calls, ...c.calls];
    expect(retry?.['amz-sdk-invocation-id']).toBe(first?.['amz-sdk-invocation-id']);
    expect(first?.['amz-sdk-request']).not.toContain('expires');
    expect(retry?.['amz-sdk-request']).toMatch(new RegExp(`; expires=${CLUSTER_TIME + 126_000}$`));
  },
  async '[FO1] an old write is not sent again, but an old read is'({ client, ours, ...scene }) {
    await scene.settled({ retries: 1 });
    const attempts = () => ours.flatMap(({ calls }) => calls.splice(0)).length;
    attempts();
    for (const node of ours) node.answer = () => client.skip(127_000).then(() => FAILURE);
    expect([await client.call('PutItem', 1), attempts()]).toEqual([['OutcomeUnknownError'], 1]);
    expect([await client.call('GetItem', 1), attempts()]).toEqual([['InternalServerError'], 2]);
  },
  async '[FO1] an old write is not sent again if a proxy has closed its connection'(scene) {
    const { client, b } = scene;
    const { url } = await forwardProxy();
    await scene.settled({ retries: 1, environment: { http_proxy: url } });
    b.answer = () => client.skip(400_000).then(() => 'reset');
    const call = async () =>
      expect(await client.call('PutItem', 1)).toEqual(['OutcomeUnknownError']);
    expect(await scene.during(call)).toBe('b');
  },
  async 'no node is reached through a proxy that the SDK does not use for its endpoint'(scene) {
    const { url, forwarded } = await forwardProxy();
    await scene.settled({ environment: { http_proxy: url, no_proxy: scene.a.port.address } });
    expect([await scene.reached('GetItem'), forwarded]).toEqual(['abc', []]);
  },
};

describe('JavaScript', () => {
  test.each(Object.entries(SCENARIOS))('%s', async (_, scenario) =>
    scenario(await sceneFor(new JavaScriptClient())),
  );
});

describe.skipIf(!hasBoto)('Python', () => {
  let client: PythonClient;
  beforeAll(() => {
    client = new PythonClient();
  });
  afterAll(() => client.end());

  test.each(Object.entries(SCENARIOS))('%s', async (_, scenario) =>
    scenario(await sceneFor(client)),
  );
});
