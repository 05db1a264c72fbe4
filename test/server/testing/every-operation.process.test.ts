import { afterAll, beforeAll, expect, test } from 'vitest';
import { OPERATIONS } from '../../../src/api/dynamodb/index.ts';
import { utf8, utf8Text } from '../../../src/base/bytes/index.ts';
import { type Cluster, startCluster } from '../../../src/index.ts';
import { FAULT_KINDS } from '../../../src/server/testing/faults/kinds.ts';
import { type Intercepted, type Serve, TestControls } from '../../../src/server/testing/index.ts';
import { CASES } from '../../conformance/index.ts';
import { failuresOf, setUp, type Target } from '../../conformance/runner.ts';

const NAMES = OPERATIONS.flatMap(({ name, operation }) => (operation ? name : []));
/** For each operation, the first case that it refuses and the first two that it does not. */
const SAMPLES = NAMES.flatMap((name) => {
  const own = CASES.filter((one) => one.operation === name && typeof one.request !== 'string');
  const refused = own.filter(({ expected }) => expected.kind === 'refuses');
  return [...own.filter((one) => !refused.includes(one)).slice(0, 2), ...refused.slice(0, 1)];
});

let cluster: Cluster;
/** One real exchange for each operation and status. */
const exchanges = new Map<string, readonly [Intercepted, Awaited<ReturnType<Serve>>]>();

const serve: Serve = async ({ target = '', body }) => {
  const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': target };
  const options = { method: 'POST', headers, body: utf8Text(body) };
  const response = await fetch(cluster.clientConfig.endpoint, options);
  const operation = target.replace(/.*\./, '');
  return {
    status: response.status,
    body: utf8(await response.text()),
    error: undefined,
    operation,
  };
};

const TARGET: Target = {
  nodes: [
    async (operation, input) => {
      const text = typeof input === 'string' ? input : JSON.stringify(input);
      const request = { target: `DynamoDB_20120810.${operation}`, body: utf8(text) };
      const response = await serve(request);
      exchanges.set(`${operation} ${response.status}`, [request, response]);
      const body = JSON.parse(utf8Text(response.body) || '{}');
      if (response.status === 200) return { kind: 'answer', body };
      const message = body.message ?? body.Message;
      return { kind: 'error', name: body.__type.split('#')[1], message };
    },
  ],
  pause: () => new Promise((resolve) => setImmediate(resolve)),
};

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1 });
  await setUp(TARGET);
  await failuresOf(SAMPLES, TARGET);
});
afterAll(() => cluster.stop());

test('the samples have every operation', () => {
  const seen = new Set([...exchanges.values()].map(([, { operation }]) => operation));
  expect(NAMES.filter((name) => !seen.has(name))).toEqual([]);
});

test.each(['strict', ...Object.keys(FAULT_KINDS)])(
  'the fault %s and a recording pass on or replace the response of every operation',
  async (fault) => {
    const idle = { groups: [], led: [], caughtUp: [] };
    const controls = new TestControls(
      { publish: async () => {}, catchUp: async () => [idle] },
      () => {},
    );
    const { members = [] } = FAULT_KINDS[fault as keyof typeof FAULT_KINDS] ?? {};
    const requests = await controls.record();
    await controls.addFault({
      fault,
      ...(fault === 'strict' && { seed: 1 }),
      ...(members.includes('ms') && { ms: 1 }),
      ...(members.includes('when') && { when: 'after' }),
    });
    const changed: string[] = [];
    for (const [name, [request, response]] of exchanges) {
      const replay: Serve = async (one) => (one.target === request.target ? response : serve(one));
      const outcome = await controls.intercept(request, replay);
      const isUntouched = requests.at(-1)?.faults.length === 0 && outcome !== 'disconnect';
      if (isUntouched && outcome.status !== response.status) changed.push(name);
    }
    controls.close();
    expect([changed, requests.length]).toEqual([[], exchanges.size]);
  },
);

test('a recording changes the response of no operation', async () => {
  await cluster.recordRequests();
  expect(await failuresOf(SAMPLES, TARGET)).toEqual([]);
});
