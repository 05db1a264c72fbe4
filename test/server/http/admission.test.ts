import { expect, onTestFinished, test, vi } from 'vitest';
import { IN_FLIGHT_MAX } from '../../../src/api/admission/classes.ts';
import { Admission, OVERLOADED } from '../../../src/api/admission/index.ts';
import { STEP_REFUSALS, ThrottleDelay } from '../../../src/api/admission/throttle-delay.ts';
import { budgetsOf } from '../../../src/base/budgets/index.ts';
import {
  ADMISSION_WAIT_MS,
  BURST_WAIT_MS,
  CLIENT_TIMEOUT_MS,
  REFUSAL_MS,
} from '../../../src/base/timing/index.ts';
import { performance, RealDate } from '../../../src/platform/timers/index.ts';
import { HTTP_CLASSIFIER } from '../../../src/server/http/classifier.ts';
import { HttpCounters, type HttpRequest, type Responder } from '../../../src/server/http/index.ts';
import {
  CLOSES_PER_TURN,
  FastPath,
  READ_BYTES_PER_TURN,
} from '../../../src/server/http/transport/fast-path.ts';
import { until } from '../../process/processes.ts';
import { answersIn, isAnswered, post, RawClient, startTestServer } from './helpers.ts';

const OK = { status: 200, body: new Uint8Array() };

/** An event loop on virtual time. Each request takes `costMs` of it, and is answered at once unless the node is stuck. */
class Node {
  now = 0;
  suspendedMs = 0;
  longestTurnMs = 0;
  refused = 0;
  longestRefusalMs = 0;
  isStuck = false;
  /** The time that it takes to read a request and write any answer. */
  readMs = 0;
  /** So many clients send their next request as soon as they have a response. */
  clients = 0;
  /** Clients close their connections after this time. */
  timeoutMs = Number.POSITIVE_INFINITY;
  #unanswered = 0;
  readonly stuck: Responder[] = [];
  readonly latencies: number[] = [];
  readonly counters = new HttpCounters();
  readonly admission: Admission<HttpRequest>;
  #calls: { at: number; callback: () => void }[] = [];

  constructor(costMs: number) {
    const after = (ms: number, callback: () => void) =>
      this.#calls.push({ at: this.now + ms, callback });
    const handler = (_: HttpRequest, responder: Responder) => {
      this.now += costMs;
      if (this.isStuck) this.stuck.push(responder);
      else responder.respond(OK);
    };
    const loop = {
      monotonic: () => this.now,
      wall: () => this.now + this.suspendedMs,
      endOfTurn: (callback: () => void) => after(0, callback),
      after,
    };
    const options = {
      classifier: HTTP_CLASSIFIER,
      loop,
      counters: this.counters,
      budgets: budgetsOf(),
    };
    this.admission = new Admission(handler, options);
  }

  send(count: number, operation = 'GetItem', other: Partial<HttpRequest> = {}): void {
    const since = this.now;
    const header = (name: string) =>
      name === 'x-amz-target' ? `DynamoDB_20120810.${operation}` : undefined;
    const hasLeft = () => this.now - since >= this.timeoutMs;
    const request = {
      method: 'POST',
      path: '/',
      body: OK.body,
      header,
      keepBody() {},
      source: { hasLeft },
      ...other,
    };
    const answer = (isRefused: boolean) => {
      this.#unanswered--;
      if (isRefused) {
        this.refused++;
        this.longestRefusalMs = Math.max(this.longestRefusalMs, this.now - since);
      } else this.latencies.push(this.now - since);
    };
    const responder: Responder = {
      respond: (reply) =>
        reply === OVERLOADED
          ? this.admission.throttleDelay.pace(() => answer(true), since)
          : answer(false),
    };
    this.#unanswered += count;
    this.now += count * this.readMs;
    for (let i = 0; i < count; i++) this.admission.handle(request as HttpRequest, responder);
  }

  /** Makes turns for a time, in which requests arrive at a rate. */
  run(ms: number, perSecond = 0): void {
    const from = this.now;
    for (let sent = 0; this.now < from + ms; ) {
      const began = this.now;
      const owed = Math.floor(((began - from) * perSecond) / 1000) - sent;
      this.send(Math.max(owed, this.clients - this.#unanswered));
      sent += owed;
      const due = this.#calls.filter(({ at }) => at <= this.now);
      this.#calls = this.#calls.filter(({ at }) => at > this.now);
      for (const { callback } of due) callback();
      this.now = Math.max(this.now, began + 1);
      this.longestTurnMs = Math.max(this.longestTurnMs, this.now - began);
    }
  }
}

test.each([
  [2_000, 3],
  [10_000, 0.1],
  [5_000, 5],
])('[H6] a burst of %d requests of %d ms is served, in short turns', (count, costMs) => {
  const node = new Node(costMs);
  node.send(count);
  expect(node.now).toBeLessThan(30);
  node.run(BURST_WAIT_MS);
  expect(node.latencies.length).toBe(count);
  expect(node.longestTurnMs).toBeLessThan(30);
});

test.each([
  [2, 0.25, Number.POSITIVE_INFINITY, 20_000],
  [10, 0.25, Number.POSITIVE_INFINITY, 20_000],
  [2, 20, CLIENT_TIMEOUT_MS, 20_000],
  [2, 20, Number.POSITIVE_INFINITY, 2 * BURST_WAIT_MS + 5_000],
])(
  '[H6] %d times the load of requests of %d ms with a timeout of %d ms: the rest is refused, until it ends',
  (times, costMs, timeoutMs, onsetMs) => {
    const node = Object.assign(new Node(costMs), { timeoutMs });
    const capacity = 1000 / costMs;
    node.run(onsetMs, times * capacity);
    node.latencies.length = 0;
    node.run(5_000, times * capacity);
    expect(node.latencies.length).toBeGreaterThanOrEqual(0.99 * 5 * capacity);
    expect(Math.max(...node.latencies)).toBeLessThan(1_100);
    node.run(REFUSAL_MS + 100);
    const { refused } = node;
    expect(node.counters.overloadRefusals).toBe(refused);
    node.run(5_000, capacity / 2);
    node.send(3 * capacity);
    node.run(4_000);
    expect(node.refused).toBe(refused);
  },
);

test('[H6] clients that try again at once leave the processor to those that are served', () => {
  const node = Object.assign(new Node(0.48), { readMs: 0.02, clients: 5_000, timeoutMs: 2_000 });
  node.run(5_000);
  node.latencies.length = 0;
  node.run(5_000);
  expect(node.refused).toBeGreaterThan(0);
  expect(node.latencies.length).toBeGreaterThan((0.9 * 5_000) / 0.5);
});

test('[H6] an overload after a stall ends, if the node could serve its clients before', () => {
  const node = Object.assign(new Node(0.1), { clients: 6_000, timeoutMs: CLIENT_TIMEOUT_MS });
  node.run(1_000);
  expect(node.refused).toBe(0);
  node.now += CLIENT_TIMEOUT_MS;
  node.run(5_000);
  const { refused } = node;
  expect(refused).toBeGreaterThan(0);
  node.run(2_000);
  expect(node.refused).toBe(refused);
});

test('[H6] a fixed number of clients that wait for their responses are never refused, not even after a stall', () => {
  const node = Object.assign(new Node(2), { clients: 9_000 });
  node.run(30_000);
  node.now += 5_000;
  node.run(30_000);
  expect(node.refused).toBe(0);
  expect(node.latencies.length).toBeGreaterThan(29_000);
});

test('[H6] a few clients that give up do not end the burst of another', () => {
  const node = new Node(2);
  for (let i = 0; i < 250; i++) {
    node.send(20);
    node.send(1, 'GetItem', { source: { address: '', isSecure: false, hasLeft: () => true } });
  }
  node.run(12_000);
  expect(node.latencies.length).toBeGreaterThanOrEqual(5_000);
  expect(node.refused).toBeGreaterThan(150);
});

test('[H6] clients that give up just after their requests have begun show an overload, too', () => {
  const node = Object.assign(new Node(1), { clients: 2_000, timeoutMs: 1_500 });
  node.run(5_000);
  node.latencies.length = 0;
  node.run(2_000);
  expect(Math.max(...node.latencies)).toBeLessThan(1_100);
});

/** A request of an SDK on a connection of its own. */
function attempt(number: number, parameters: object = {}): Partial<HttpRequest> {
  const headers: Record<string, string> = {
    'amz-sdk-invocation-id': '0'.repeat(32),
    'amz-sdk-request': `attempt=${number}; max=4`,
  };
  return { header: (name) => headers[name], body: Buffer.from(JSON.stringify(parameters)) };
}

test.each([
  [1, BURST_WAIT_MS],
  [2, ADMISSION_WAIT_MS],
])('[S1] [H6] attempt %d begins within %d ms or never', (number, waitMs) => {
  const node = new Node(10);
  node.send(4_000, '', attempt(number));
  node.run(BURST_WAIT_MS + 2 * REFUSAL_MS);
  expect(Math.max(...node.latencies)).toBeCloseTo(waitMs, -2);
  expect(node.latencies.length + node.refused).toBe(4_000);
});

const Item = { v: { S: 'x'.repeat(2_000) } };
test.each([
  ['a retry', attempt(2, { TableName: 'busy' })],
  ['another table at the beginning', attempt(1, { TableName: 'quiet', Item })],
  ['another table at the end', attempt(1, { Item, TableName: 'quiet' })],
  ['a batch for another table', attempt(1, { RequestItems: { quiet: [Item] } })],
])('[H6] [Q1] a burst does not hold up %s', (_, other) => {
  const node = new Node(2);
  node.send(2_000, '', attempt(1, { TableName: 'busy' }));
  node.send(2_000, '', attempt(1, { Item }));
  node.run(1_000);
  node.latencies.length = 0;
  node.send(1, '', other);
  node.run(10);
  expect(Math.min(...node.latencies)).toBeLessThan(10);
});

test('[H6] [S4] few refusals leave at once, all before their clients time out, and the held ones are bounded in bytes', () => {
  const node = new Node(0);
  let sent = 0;
  const refuse = (count: number, bytes?: number) => {
    for (let i = 0; i < count; i++)
      node.admission.throttleDelay.pace(() => sent++, node.now, bytes);
  };
  refuse(10_000);
  expect(sent).toBe(STEP_REFUSALS);
  node.run(REFUSAL_MS + 60);
  expect(sent).toBe(10_000);
  refuse(1_000, 15 * 2 ** 20);
  expect(sent).toBe(11_000 - 4);
});

test('[H6] refusals that are all late after a stall leave over several turns', () => {
  const node = new Node(0);
  let sent = 0;
  for (let i = 0; i < 10_000; i++) node.admission.throttleDelay.pace(() => sent++, node.now);
  node.now += REFUSAL_MS;
  node.run(1);
  expect(sent).toBeLessThan(1_000);
  node.run(50);
  expect(sent).toBe(10_000);
});

test('[H6] a saturated node holds refusals until their clients would time out', () => {
  const node = Object.assign(new Node(0.8), {
    readMs: 0.2,
    clients: 4_000,
    timeoutMs: CLIENT_TIMEOUT_MS,
  });
  node.run(5_000);
  node.refused = 0;
  node.longestRefusalMs = 0;
  node.run(2 * REFUSAL_MS);
  expect(node.refused).toBeGreaterThan(0);
  expect(node.refused).toBeLessThan(2 * node.clients);
  expect(node.longestRefusalMs).toBeLessThan(CLIENT_TIMEOUT_MS);
});

test('[H6] when the crowd is gone, the held refusals leave while the queue still has work', () => {
  const node = Object.assign(new Node(0.8), {
    readMs: 0.2,
    clients: 4_000,
    timeoutMs: CLIENT_TIMEOUT_MS,
  });
  node.run(10_000);
  node.clients = 0;
  node.run(100);
  node.refused = 0;
  node.run(300);
  expect(node.refused).toBeGreaterThanOrEqual(5 * STEP_REFUSALS);
  expect(node.admission.hasWaiting()).toBe(true);
});

test('[H6] connections that their clients close at once are closed over several turns', async () => {
  const counters = new HttpCounters();
  const server = await startTestServer({
    counters,
    handle: async () => ({ ...OK, error: undefined }),
  });
  onTestFinished(() => server.close());
  const clients = Array.from({ length: 8 * CLOSES_PER_TURN }, () => new RawClient(server.port));
  await Promise.all(clients.map((client) => client.send(post('GetItem', '{}')).until(isAnswered)));
  for (const { socket } of clients) socket.destroy();
  const closed: number[] = [];
  for (let open = clients.length; open > 0; open = counters.connections) {
    await new Promise((resolve) => setImmediate(resolve));
    closed.push(open - counters.connections);
  }
  expect(Math.max(...closed)).toBeLessThanOrEqual(2 * CLOSES_PER_TURN);
});

test('[H6] an idle connection that is used again before its turn to close stays open', async () => {
  const closes: (() => void)[] = [];
  const closeInTurn = vi
    .spyOn(FastPath.prototype, 'closeInTurn')
    .mockImplementation((close) => void closes.push(close));
  const server = await startTestServer({
    limits: { keepAliveTimeoutMs: 100 },
    handle: async ({ body }) => ({ status: 200, body: new Uint8Array(body), error: undefined }),
  });
  onTestFinished(() => server.close());
  onTestFinished(() => closeInTurn.mockRestore());
  const client = new RawClient(server.port);
  const echo = (body: string) =>
    client.send(post('GetItem', body)).until((text) => text.endsWith(body));
  await echo('first');
  await until('the connection is idle for too long', () => closes.length > 0);
  await echo('second');
  closes[0]?.();
  expect(await echo('third')).toContain('third');
});

test.each([
  [2_000, 0, 0.1],
  [50, 100_000, 4],
])('[H6] bursts of %d requests of %d bytes do not prolong an overload', (count, bytes, costMs) => {
  const node = new Node(costMs);
  const bursts = (times: number, stallMs = 0) => {
    node.refused = 0;
    for (let i = 0; i < times; i++) {
      node.send(count, 'PutItem', { body: new Uint8Array(bytes) });
      node.now += stallMs;
      node.run(2_000);
    }
    return node.refused;
  };
  expect(bursts(1, BURST_WAIT_MS)).toBeGreaterThan(0);
  bursts(4);
  expect(bursts(4)).toBe(0);
});

test('[H6] a burst is served only until its clients give up', () => {
  const node = new Node(5);
  const source = { address: '', isSecure: false, hasLeft: () => node.now >= 3_500 };
  node.send(1_500, 'GetItem', { source });
  node.run(8_000);
  expect([node.latencies.length, node.refused]).toEqual([700, 800]);
});

test('[H6] [H2] the body of a refused request is skipped, and the next request is served', async () => {
  const refuses = vi
    .spyOn(Admission.prototype, 'refuses')
    .mockImplementation((bytes) => bytes > 100);
  onTestFinished(() => refuses.mockRestore());
  const server = await startTestServer({
    limits: { inFlightBytes: 100_000 },
    handle: async ({ body }) => ({ status: 200, body: new Uint8Array(body), error: undefined }),
  });
  onTestFinished(() => server.close());
  const client = new RawClient(server.port).send(
    post('PutItem', 'x'.repeat(400_000)) + post('GetItem', 'next'),
  );
  const answers = answersIn(await client.until((text) => text.endsWith('next')));
  expect(answers.map(({ body }) => body)).toEqual([
    expect.stringContaining('#ThrottlingException'),
    'next',
  ]);
});

test('[H6] large bodies that arrive at once are read over several turns', async () => {
  const server = await startTestServer({ handle: async () => ({ ...OK, error: undefined }) });
  onTestFinished(() => server.close());
  const clients = Array.from({ length: 60 }, () => new RawClient(server.port));
  await Promise.all(clients.map((client) => client.send(post('GetItem', '{}')).until(isAnswered)));
  const reads = vi.spyOn(FastPath.prototype, 'reads');
  onTestFinished(() => reads.mockRestore());
  const request = post('PutItem', 'x'.repeat(400_000));
  for (const client of clients) client.send(request);
  const turns: number[] = [];
  for (let left = clients.length * request.length; left > 0; left -= turns.at(-1) as number) {
    await new Promise((resolve) => setImmediate(resolve));
    turns.push(reads.mock.calls.reduce((sum, [bytes]) => sum + bytes, 0));
    reads.mockClear();
  }
  expect(Math.max(...turns)).toBeLessThanOrEqual(READ_BYTES_PER_TURN + clients.length * 2 ** 16);
  for (const client of clients) await client.until((text) => text.split('200 OK').length === 3);
});

test('[H5] a listener that closes refuses what has waited for a second', () => {
  const node = new Node(3);
  node.send(2_000);
  node.admission.close();
  node.run(2_100);
  expect(node.latencies.length).toBeGreaterThan(300);
  expect(node.latencies.length + node.refused).toBe(2_000);
});

test('[H6] requests without answers hold up others for two seconds, and batches only their kind', () => {
  const node = new Node(0);
  node.isStuck = true;
  node.send(100, 'BatchWriteItem', { body: new Uint8Array(8_000) });
  expect(node.stuck.length).toBe(64);
  node.send(IN_FLIGHT_MAX + 10);
  node.run(100);
  expect(node.stuck.length).toBe(64 + IN_FLIGHT_MAX);
  node.stuck.at(-1)?.respond(OK);
  node.run(1);
  expect(node.stuck.length).toBe(64 + IN_FLIGHT_MAX + 1);
  node.run(2_000);
  expect(node.stuck.length).toBe(100 + IN_FLIGHT_MAX + 10);
});

test('[H6] [S4] the queue is bounded in bytes, and health and administration pass it', () => {
  const node = new Node(30);
  node.send(5_000, 'PutItem', { body: new Uint8Array(32 * 1024 - 1) });
  expect(node.counters.overloadRefusals).toBe(5_000 - 2_048 - 2);
  node.send(1, '', { method: 'GET', path: '/readyz' });
  node.send(1, '', { path: '/_flotilla/commands' });
  expect(node.latencies.length).toBe(3);
});

test('[H6] in an overload without responses, the requests in flight stay bounded', () => {
  const node = new Node(0);
  node.isStuck = true;
  node.run(7_000, 5_000);
  expect(node.stuck.length).toBe(2 * IN_FLIGHT_MAX);
});

test.each([
  ['process was stopped', 'now'],
  ['machine was suspended', 'suspendedMs'],
] as const)('[S1] [F18] requests that waited while the %s never begin', (_, time) => {
  const node = new Node(30);
  node.send(4, 'UpdateItem');
  node[time] += 600_000;
  node.send(1, 'UpdateItem');
  node.run(200);
  expect([node.latencies.length, node.refused]).toEqual([2, 3]);
});

test.each([
  [1, 250, 15],
  [10, 45, 8],
])('[H6] new connections go first, but not for ever, in turns of %d ms', (turnMs, calm, served) => {
  const node = new Node(5);
  const crowd = (count: number) => {
    for (let i = 0; i < count; i++) {
      node.admission.accepted();
      node.counters.connections++;
      node.send(1);
      node.now += turnMs - 1;
      node.run(1);
    }
  };
  crowd(calm);
  expect(node.latencies.length).toBe(0);
  crowd(20);
  expect(node.latencies.length).toBe(served);
});

test('[H6] a few clients that connect again and again do not hold up the others', () => {
  const node = new Node(0);
  for (let i = 0; i < 320; i++) {
    node.admission.accepted();
    node.send(1);
    node.run(1);
  }
  expect(node.latencies.length).toBe(320);
  expect(Math.max(...node.latencies)).toBeLessThan(32);
});

test.each([
  ['ThrottlingException', true],
  ['ThrottlingException', false],
  ['ProvisionedThroughputExceededException', true],
] as const)('[H6] [Z5] a %s of the API is paced, too; fast path: %s', async (error, fastPath) => {
  const held = holdRefusals();
  const server = await startTestServer({
    fastPath,
    handle: async () => ({ ...OK, status: 400, error }),
  });
  onTestFinished(() => server.close());
  const client = new RawClient(server.port).send(post('GetItem', '{}'));
  await until('the answer is held', () => held.length === 1);
  held[0]?.();
  expect(await client.until(isAnswered)).toContain('HTTP/1.1 400');
});

test('[H6] [B2] held refusals take nothing of the budget, and those for the budget are paced', async () => {
  const held = holdRefusals();
  const handle = vi.fn(async () => ({ ...OVERLOADED, error: 'ThrottlingException' as const }));
  const server = await startTestServer({ handle, limits: { inFlightBytes: 6_000 } });
  onTestFinished(() => server.close());
  const clients: RawClient[] = [];
  for (const bytes of [1_000, 1_000, 3_000]) {
    clients.push(new RawClient(server.port).send(post('PutItem', 'x'.repeat(bytes))));
    await until('the answer is held', () => held.length === clients.length);
  }
  expect(handle).toHaveBeenCalledTimes(2);
  for (const send of held) send();
  for (const client of clients)
    expect(await client.until(isAnswered)).toContain('#ThrottlingException');
});

/** Holds every refusal until the test sends it. */
function holdRefusals(): (() => void)[] {
  const held: (() => void)[] = [];
  const pace = vi
    .spyOn(ThrottleDelay.prototype, 'pace')
    .mockImplementation((send) => void held.push(send));
  onTestFinished(() => pace.mockRestore());
  return held;
}

test('[H6] [H2] both ways in refuse unread, and each waiting request gets its own answer in order', async () => {
  // Time stands still, so that only the bytes of the queue decide.
  for (const clock of [performance, RealDate] as { now(): number }[]) {
    const now = clock.now();
    const stopped = vi.spyOn(clock, 'now').mockReturnValue(now);
    onTestFinished(() => stopped.mockRestore());
  }
  let release = () => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  let begun = 0;
  const counters = new HttpCounters();
  const server = await startTestServer({
    counters,
    limits: { pipelineRequests: 30_000, pipelineBytes: 2 ** 30 },
    handle: ({ body }) => {
      begun++;
      const echo = { status: 200, body: new Uint8Array(body), error: undefined };
      return released.then(() => echo);
    },
  });
  onTestFinished(() => server.close());
  const bodies = Array.from({ length: 20_000 }, (_, i) => `${i}`);
  const last = 'GET /livez HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n';
  const fast = new RawClient(server.port);
  const standard = new RawClient(server.port);
  await standard.send(last.replace('close', 'keep-alive')).until(isAnswered);
  const requests = bodies.map((body) => post('GetItem', body));
  // A request that began later would make room in the full queue.
  const crowd = new RawClient(server.port).send(requests.slice(0, IN_FLIGHT_MAX).join(''));
  await until('no more can begin', () => begun === IN_FLIGHT_MAX);
  crowd.send(requests.slice(IN_FLIGHT_MAX).join('') + last);
  await until('the node refuses', () => counters.overloadRefusals > 0);
  const texts = [fast, standard].map((client) =>
    client.send(post('GetItem', 'no JSON').repeat(3) + last).untilClosed(),
  );
  for (const text of await Promise.all(texts))
    expect(text.match(/#ThrottlingException/g)).toHaveLength(3);
  // Beyond those that leave at once, refusals are held, and each client still gets its own.
  const many = Array.from({ length: 3 * STEP_REFUSALS }, () => new RawClient(server.port));
  const pace = vi.spyOn(ThrottleDelay.prototype, 'pace');
  onTestFinished(() => pace.mockRestore());
  const refusals = many.map((client) => client.send(post('GetItem', '{}') + last).untilClosed());
  for (const text of await Promise.all(refusals))
    expect(text).toMatch(/#ThrottlingException.*200 OK/s);
  expect(pace).toHaveBeenCalledTimes(many.length);
  release();
  const answers = answersIn(await crowd.untilClosed()).slice(0, -1);
  expect(answers.length).toBe(bodies.length);
  const others = answers.filter(({ body }, i) => body !== bodies[i]);
  expect(others.every(({ body }) => body.includes('#ThrottlingException'))).toBe(true);
  expect(others.length + 6 + many.length).toBe(counters.overloadRefusals);
});

test('[H2] a malformed request ends its connection after earlier answers, and later ones do nothing', async () => {
  let calls = 0;
  const server = await startTestServer({
    fastPath: false,
    handle: () => {
      calls++;
      return new Promise((resolve) => setImmediate(resolve, { ...OK, error: undefined }));
    },
  });
  onTestFinished(() => server.close());
  const good = post('PutItem', '{}');
  const text = await new RawClient(server.port)
    .send(
      good +
        post('PutItem', '{}', ['Expect: 100-continue']) +
        post('PutItem', '{}', ['Host: other']) +
        good,
    )
    .untilClosed();
  expect(answersIn(text).map(({ head }) => head.slice(9, 12))).toEqual([
    '200',
    '100',
    '200',
    '400',
  ]);
  expect(calls).toBe(2);
});

test('[H6] two pages of changes are merged at a time, however long they take, and Scans go on', () => {
  const node = new Node(0);
  node.isStuck = true;
  node.send(60, 'FlotillaListChanges');
  node.run(3_000);
  expect(node.stuck).toHaveLength(2);
  node.stuck.shift()?.respond(OK);
  node.run(10);
  expect(node.stuck).toHaveLength(2);
  node.send(10, 'Scan');
  expect(node.stuck).toHaveLength(12);
});
