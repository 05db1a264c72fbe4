import { expect, test } from 'vitest';
import { Admission, OVERLOADED } from '../../../src/api/admission/index.ts';
import type { Arrival, Responder } from '../../../src/api/admission/types.ts';
import { budgetsOf } from '../../../src/base/budgets/index.ts';
import { nodeHost } from '../../../src/platform/system/index.ts';
import { VirtualTime } from '../../../src/sim/index.ts';

const MIB = 1024 * 1024;
const FIRST_RETRY = 100;
const DONE = { status: 200, body: new Uint8Array(0) };

/** Requests have numbers, and get no responses by themselves. */
function node() {
  const time = new VirtualTime(nodeHost());
  const { clock } = time.process('n1');
  const wall = { aheadMs: 0 };
  const begun: number[] = [];
  const responders: Responder[] = [];
  const refused: number[] = [];
  const requests: Arrival[] = [];
  const handler = ({ body }: Arrival, responder: Responder) => {
    const number = body[0] as number;
    begun.push(number);
    responders.push(responder);
  };
  const admission = new Admission(handler, {
    classifier: {
      isOfApi: () => true,
      mayBeRetry: ({ body }) => (body[0] as number) >= FIRST_RETRY,
      targetOf: () => 'DynamoDB_20120810.PutItem',
    },
    loop: { ...clock, wall: () => time.now + wall.aheadMs },
    counters: { connections: 0, overloadRefusals: 0 },
    budgets: budgetsOf(),
  });
  // All bodies lie in the same memory, as those of one socket may.
  const memory = new Uint8Array(16 * MIB);
  const send = (number: number, bytes = MIB, TableName = 'table') => {
    memory[0] = number;
    memory.set(Buffer.from(JSON.stringify({ TableName })), 1);
    const request = {
      body: memory.subarray(0, bytes),
      source: {},
      keepBody() {
        this.body = this.body.slice();
      },
    };
    requests.push(request);
    admission.handle(request, {
      respond(response) {
        if (response === OVERLOADED) refused.push(number);
      },
    });
  };
  return { time, wall, admission, begun, requests, responders, refused, send };
}

test('[S4] [E8] large requests take turns in their order, and small ones pass them', async () => {
  const { time, begun, responders, send } = node();
  send(1, 16 * MIB);
  for (const number of [2, 3, 4]) send(number);
  send(5, 100);
  expect(begun).toEqual([1, 5]);
  responders[0]?.respond(DONE);
  await time.pass(1);
  expect(begun).toEqual([1, 5, 2, 3]);
});

test('[S4] [F45] [H6] requests that hang let those of other tables begin, but not the rest of their burst', async () => {
  const { time, begun, responders, refused, send } = node();
  for (let number = 1; number <= 10; number++) send(number);
  await time.pass(4_500);
  send(11, MIB, 'other');
  await time.pass(1);
  expect([begun, refused]).toEqual([[1, 2, 11], []]);
  responders[1]?.respond(DONE);
  await time.pass(1);
  expect(begun.at(-1)).toBe(3);
});

test('[H6] the retries for a table share its room with the first attempts', async () => {
  const { time, begun, send } = node();
  for (const number of [1, 2, 3, FIRST_RETRY, FIRST_RETRY + 1]) send(number);
  await time.pass(4_500);
  expect(begun).toEqual([1, 2]);
});

test.each([
  ['has no room', true, 2],
  ['does not respond', false, 10],
])('[H6] [Q1] of ten requests whose group %s (%s), %d begin', async (_, awaitsRoom, count) => {
  const { time, begun, requests, send } = node();
  for (let number = 1; number <= 10; number++) send(number);
  for (let turn = 0; turn < 10; turn++) {
    for (const request of requests) request.onBackoff?.(awaitsRoom);
    await time.pass(1);
  }
  expect(begun).toHaveLength(count);
});

test('[H6] [S4] large requests are refused when their memory is full, and the queue then stays short', async () => {
  const { time, admission, begun, refused, send } = node();
  for (let number = 1; number <= 11; number++) send(number, 16 * MIB);
  expect(refused).toEqual([]);
  send(12);
  await time.pass(1_300);
  expect(refused.toSorted((a, b) => a - b)).toEqual([2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
  for (const number of [13, 14, 15]) send(number, 16 * MIB, 'other');
  expect([admission.refuses(MIB), admission.refuses(100)]).toEqual([true, false]);
  await time.pass(1);
  expect(begun).toEqual([1, 13]);
});

test('[S1] [F18] a large request that waited while the machine was suspended never begins', async () => {
  const { time, wall, begun, refused, send } = node();
  for (const number of [1, 2, 3]) send(number);
  wall.aheadMs = 600_000;
  await time.pass(1_000);
  expect([begun, refused]).toEqual([[1, 2], [3]]);
});

test('[H6] no large request begins while a crowd of connections is accepted', async () => {
  const { time, admission, begun, send } = node();
  admission.accepted();
  send(1);
  expect(begun).toEqual([]);
  await time.pass(1);
  expect(begun).toEqual([1]);
});
