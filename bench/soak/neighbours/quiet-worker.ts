/** The process that drives the quiet table, so that the noisy clients do not distort its latencies. {@link QuietTable} starts it. */
import { sleep } from '../../harness/proc.ts';
import { Client, OK, type Outcome } from '../../load/client.ts';
import type { FromQuiet, QuietPlan, ToQuiet } from './quiet-table.ts';

const PERIOD_MS = 20;
const PROBE_PERIOD_MS = 250;
const PROBE_POLL_MS = 50;
/** How long a probe still waits for the index after the load has ended. */
const PROBE_DRAIN_MS = 10_000;
const SORT_KEYS = 8;
const OPERATIONS = [
  'PutItem',
  'GetItem',
  'UpdateItem',
  'Query',
  'PutItem',
  'GetItem',
  'DeleteItem',
] as const;
type Operation = (typeof OPERATIONS)[number];

const client = new Client();
let stoppedAt = Number.POSITIVE_INFINITY;

function say(message: FromQuiet): void {
  process.send?.(message);
}

function anyOf<T>(values: readonly T[]): T {
  return values[Math.floor(Math.random() * values.length)] as T;
}

function report(operation: Operation, { kind, body, ms }: Outcome): void {
  say({ kind: 'outcome', operation, outcome: { kind, ms, body: kind === OK ? '' : body } });
}

function parametersOf(operation: Operation, { keys, indexKeys }: QuietPlan): object {
  const pk = { S: anyOf(keys) };
  const Key = { pk, sk: { S: `${Math.floor(Math.random() * SORT_KEYS)}` } };
  switch (operation) {
    case 'PutItem':
      return { Item: { ...Key, a: { S: anyOf(indexKeys) }, v: { S: 'x'.repeat(200) } } };
    case 'UpdateItem':
      return {
        Key,
        UpdateExpression: 'ADD n :one',
        ExpressionAttributeValues: { ':one': { N: '1' } },
      };
    case 'GetItem':
      return { Key, ConsistentRead: true };
    case 'Query':
      return {
        KeyConditionExpression: 'pk = :pk',
        ExpressionAttributeValues: { ':pk': pk },
        ConsistentRead: true,
      };
    case 'DeleteItem':
      return { Key };
  }
}

/** An open loop: each request is sent when it is due, whether or not the earlier ones have been answered. */
async function load(plan: QuietPlan): Promise<void> {
  const began = performance.now();
  const sent: Promise<void>[] = [];
  for (let i = 0; performance.now() < stoppedAt; i++) {
    const operation = OPERATIONS[i % OPERATIONS.length] as Operation;
    const isRead = operation === 'GetItem' || operation === 'Query';
    const port = anyOf(isRead ? plan.readPorts : plan.writePorts);
    const parameters = { TableName: plan.table, ...parametersOf(operation, plan) };
    sent.push(
      client.attempt(port, operation, parameters).then((outcome) => report(operation, outcome)),
    );
    await sleep(Math.max(0, began + (i + 1) * PERIOD_MS - performance.now()));
  }
  await Promise.all(sent);
}

/** Measures the lag of the index as a client sees it: the time from the response to a put until a Query of the index has the item. */
async function probe(plan: QuietPlan): Promise<void> {
  for (let i = 0; performance.now() < stoppedAt; i++) {
    const a = { S: anyOf(plan.indexKeys) };
    const mark = `probe-${i}-mark`;
    const Item = {
      pk: { S: plan.keys[i % plan.keys.length] },
      sk: { S: 'probe' },
      a,
      v: { S: mark },
    };
    const put = await client.attempt(anyOf(plan.writePorts), 'PutItem', {
      TableName: plan.table,
      Item,
    });
    report('PutItem', put);
    if (put.kind === OK) say({ kind: 'lag', ms: await timeUntilIndexed(plan, a, mark) });
    await sleep(PROBE_PERIOD_MS);
  }
}

async function timeUntilIndexed(plan: QuietPlan, a: object, mark: string): Promise<number> {
  const began = performance.now();
  while (performance.now() < stoppedAt + PROBE_DRAIN_MS) {
    const found = await client.attempt(anyOf(plan.readPorts), 'Query', {
      TableName: plan.table,
      IndexName: plan.index,
      KeyConditionExpression: 'a = :a',
      ExpressionAttributeValues: { ':a': a },
    });
    report('Query', found);
    if (found.body.includes(mark)) break;
    await sleep(PROBE_POLL_MS);
  }
  return performance.now() - began;
}

process.on('message', async (message: ToQuiet) => {
  if (message.kind === 'stop') stoppedAt = performance.now();
  else {
    await Promise.all([load(message.plan), probe(message.plan)]);
    say({ kind: 'ended' });
  }
});
process.on('disconnect', () => process.exit());
say({ kind: 'ready' });
