import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { adminFor } from '../../../src/cli/client/connection-flags.ts';
import { sql } from '../../../src/cli/tables/sql.ts';
import {
  AGE_MS_MAX,
  ApiClient,
  BatchWriter,
  connect,
  mayHaveRun,
  OutcomeUnknownError,
  putOf,
  REMEMBERED_MS,
  type Send,
  Unreachable,
} from '../../../src/tools/client/index.ts';
import { madeUpEndpoint, outputOf } from '../../cli/commands.ts';
import { freePorts } from '../../process/processes.ts';

const AWAY_MS = 200_000;
const LOST = () => Promise.reject(new Unreachable('reset', { cause: { code: 'ECONNRESET' } }));
const UNSENT = () => Promise.reject(new Unreachable('away', { cause: { code: 'ECONNREFUSED' } }));
const FAILED = async () => ({ status: 500, text: '{}' });
const THROTTLED = async () => ({ status: 400, text: '{"__type":"ThrottlingException"}' });
const UPDATE = { Statement: 'UPDATE t SET n = n - 10' };

/** A patient client on virtual time. After the first attempt, its endpoint is away for longer than a cluster remembers. */
function outage(first: Send, isSuspended = false) {
  const sentAt: number[] = [];
  let time = 0;
  const send: Send = async (...request) => {
    if (sentAt.push(time) === 1) return first(...request);
    return time < AWAY_MS ? UNSENT() : { status: 200, text: '{}' };
  };
  const host = {
    now: () => (isSuspended ? 0 : time),
    wall: () => time,
    newId: () => 'id',
    async pause(ms: number) {
      time += isSuspended ? AWAY_MS : ms;
    },
  };
  const retries = { pauseMsFirst: 25, pauseMsMax: 5_000, waitMsMax: 300_000 };
  return { client: new ApiClient({ send }, retries, host), sentAt };
}

test.each([
  ['ExecuteStatement', LOST, false],
  ['UpdateItem', FAILED, false],
  ['FlotillaReplaceItem', LOST, true],
])(
  '[FO1] %s is not sent again when its outcome may be forgotten',
  async (name, first, isSuspended) => {
    const { client, sentAt } = outage(first, isSuspended);
    await expect(client.call(name, UPDATE)).rejects.toThrow(OutcomeUnknownError);
    expect(Math.max(...sentAt)).toBeLessThanOrEqual(AGE_MS_MAX.retry);
  },
);

test.each([
  ['a write that was never sent', 'ExecuteStatement', UPDATE, UNSENT],
  ['a write that was throttled', 'ExecuteStatement', UPDATE, THROTTLED],
  ['a SELECT', 'ExecuteStatement', { Statement: '\n select * from t' }, LOST],
  ['a list of changes', 'FlotillaListChanges', {}, LOST],
])('%s outlasts the outage', async (_, name, input, first) => {
  expect(await outage(first).client.call(name, input)).toEqual({});
});

test('only the only writer of a table repeats a batch of any age', async () => {
  const write = (isOnlyWriter: boolean) =>
    new BatchWriter(outage(LOST).client, 't', { isOnlyWriter }).write([putOf('{}')]);
  await expect(write(false)).rejects.toThrow(OutcomeUnknownError);
  expect(await write(true)).toEqual([]);
});

test('a refused connection has changed nothing, and a broken one may have', async () => {
  const isOpen = async (endpoint: string) => {
    const transport = connect({ endpoint });
    const error = await transport.send('DynamoDB_20120810.PutItem', '{}').catch((one) => one);
    transport.close();
    return mayHaveRun(error);
  };
  expect(await isOpen(await madeUpEndpoint(() => undefined))).toBe(true);
  const [port] = await freePorts(1);
  expect(await isOpen(`http://127.0.0.1:${port}`)).toBe(false);
});

test('sql that runs out of patience says that the outcome of its write is unknown', async () => {
  const endpoint = await madeUpEndpoint((operation) =>
    operation === 'ListTables' ? {} : undefined,
  );
  const { code, stderr } = await outputOf(() =>
    sql(UPDATE.Statement, { endpoint, admin: adminFor({ endpoint }), patience: 0, format: 'grid' }),
  );
  expect([code, stderr]).toEqual([1, expect.stringContaining('may or may not have taken effect')]);
});

test('[FO1] a retry that is stuck ends when its write may be forgotten, and not at its own timeout', async () => {
  const server = createServer(() => {}).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${Object(server.address()).port}`;
  const transport = connect({ endpoint, timeoutMs: 3_600_000 });
  onTestFinished(transport.close);
  const undecided = { monotonic: performance.now(), wall: Date.now() - REMEMBERED_MS.usual };
  const retry = transport.send('DynamoDB_20120810.UpdateItem', '{}', 'id', 2, undecided);
  await expect(retry).rejects.toThrow(Unreachable);
});
