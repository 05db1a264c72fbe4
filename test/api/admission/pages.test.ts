import { expect, test } from 'vitest';
import { Admission } from '../../../src/api/admission/index.ts';
import type { Arrival, Responder } from '../../../src/api/admission/types.ts';
import { budgetsOf, MEMORY_LIMIT_MIN } from '../../../src/base/budgets/index.ts';
import { nodeHost } from '../../../src/platform/system/index.ts';
import { VirtualTime } from '../../../src/sim/index.ts';

const MIB = 1024 * 1024;
const budgets = budgetsOf(MEMORY_LIMIT_MIN);
/** The pages of 1 MiB that may be in the making at once. */
const PAGES = Math.ceil(budgets.requests / MIB);

interface Request extends Arrival {
  readonly operation: string;
}

/** Requests get no responses by themselves. */
function node() {
  const time = new VirtualTime(nodeHost());
  const { clock } = time.process('n1');
  const inFlight: Responder[] = [];
  const memory = { unread: 0 };
  const admission = new Admission<Request>((_, responder) => void inFlight.push(responder), {
    classifier: {
      isOfApi: () => true,
      mayBeRetry: () => false,
      targetOf: (one) => `DynamoDB_20120810.${one.operation}`,
    },
    loop: clock,
    counters: { connections: 0, overloadRefusals: 0 },
    budgets,
    freeBytes: () => budgets.requests - memory.unread,
  });
  const send = (count: number, operation: string) => {
    for (let i = 0; i < count; i++) {
      const request = { operation, body: new Uint8Array(100), source: {}, keepBody() {} };
      admission.handle(request, { respond() {} });
    }
  };
  const answerAll = async (bytes: number) => {
    const response = { status: 200, body: new Uint8Array(bytes) };
    for (const responder of inFlight.splice(0)) responder.respond(response);
    await time.pass(1);
  };
  return { time, inFlight, memory, send, answerAll };
}

test.each(['Query', 'Scan', 'GetRecords', 'ExecuteStatement', 'TransactGetItems'])(
  '[S4] [H2] only as many requests of %s begin as their responses have memory, and others pass them',
  async (operation) => {
    const { inFlight, send, answerAll } = node();
    send(1_000, operation);
    expect(inFlight).toHaveLength(PAGES);
    send(10, 'GetItem');
    expect(inFlight).toHaveLength(PAGES + 10);
    // Small responses say nothing about the next ones.
    await answerAll(100);
    expect(inFlight).toHaveLength(PAGES);
  },
);

test('[S4] [H2] fewer pages begin while responses are larger than 1 MiB, or clients do not read them', async () => {
  const { time, inFlight, memory, send, answerAll } = node();
  send(1_000, 'Query');
  await answerAll(4 * MIB);
  expect(inFlight).toHaveLength(Math.ceil(PAGES / 4));
  memory.unread = budgets.requests + 1;
  await answerAll(4 * MIB);
  await time.pass(300);
  expect(inFlight).toHaveLength(0);
  memory.unread = 0;
  await time.pass(300);
  expect(inFlight).toHaveLength(Math.ceil(PAGES / 4));
});

test.each([
  [100, 2],
  [MIB, 1],
])(
  '[Q1] [S4] pages that hang hold up others only briefly, unless responses are large (%i bytes)',
  async (bytes, waves) => {
    const { time, inFlight, send, answerAll } = node();
    send(1_000, 'Query');
    await answerAll(bytes);
    await time.pass(800);
    expect(inFlight).toHaveLength(waves * PAGES);
  },
);
