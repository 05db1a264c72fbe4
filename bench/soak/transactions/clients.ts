/**
 * The clients of `npm run soak -- transactions`: the simulator's workloads through the AWS SDK, on the endpoints in the arguments. Shards
 * move, split and merge meanwhile. At the end of its input the program reads everything, checks the histories and prints the result.
 */
import { setTimeout as pause } from 'node:timers/promises';
import * as sdk from '@aws-sdk/client-dynamodb';
import type { ErrorName } from '../../../src/api/dynamodb/errors.ts';
import type { ClusterStatus } from '../../../src/cluster/node/index.ts';
import type { Ending, Request } from '../../../src/sim/clients/requests.ts';
import { SimRandom } from '../../../src/sim/random.ts';
import { TransactionClients } from '../../../src/sim/transactions/clients.ts';

const CLIENTS = 12;
const PAUSE_MS_MAX = 400;
const CHANGE_MS = 4_000;
/** The processes are not told apart here, so that reads after own writes are not checked. */
const ANY = { life: '', askedAt: 0, answeredAt: 0, insistsSince: Number.POSITIVE_INFINITY };

const endpoints = process.argv.slice(2);
const nodes = endpoints.map(
  (endpoint) =>
    new sdk.DynamoDBClient({
      endpoint,
      region: 'local',
      credentials: { accessKeyId: 'any', secretAccessKey: 'any' },
      requestHandler: { connectionTimeout: 1_000, socketTimeout: 3_000 },
    }),
);
const counts: Record<string, number> = {};

function count(what: string): void {
  counts[what] = (counts[what] ?? 0) + 1;
}

async function send({ operation, body, isAnonymous }: Request, random: SimRandom): Promise<Ending> {
  // The commands of all operations have one form, which only their types tell apart.
  const Command = Reflect.get(sdk, `${operation}Command`) as typeof sdk.ListTablesCommand;
  const answer = (status: number, json: object, error?: ErrorName) => ({
    status,
    body: Buffer.from(JSON.stringify(json)),
    error,
    by: ANY,
  });
  try {
    const output = await random
      .pick(nodes)
      .send(new Command(JSON.parse(Buffer.from(body).toString())));
    count(operation);
    return answer(200, output);
  } catch (error) {
    const isAnswer = error instanceof sdk.DynamoDBServiceException;
    count(isAnswer ? error.name : 'no answer');
    // The SDK makes a call of its own of each request, and one call may be cancelled while the other one commits.
    if (!isAnswer || isAnonymous || /Throttling|InternalServer|RequestTimeout/.test(error.name))
      return 'unknown';
    return answer(400, [error.name, error.message], error.name as ErrorName);
  }
}

async function reshard(random: SimRandom): Promise<void> {
  const admin = `${random.pick(endpoints)}/_flotilla`;
  const signal = AbortSignal.timeout(CHANGE_MS);
  const { tables } = (await (await fetch(`${admin}/status`, { signal })).json()) as ClusterStatus;
  const shards = tables.find(({ name }) => name === 'transacted')?.shards ?? [];
  const at = random.below(shards.length);
  const kind = random.pick(['move-shard', shards.length < 6 ? 'split-shard' : 'merge-shards']);
  const body = JSON.stringify({
    kind,
    shard: shards[at]?.id,
    next: shards[at + 1]?.id,
    to: 1 + random.below(3),
  });
  const headers = { 'content-type': 'application/json' };
  if ((await fetch(`${admin}/commands`, { method: 'POST', headers, body, signal })).ok) count(kind);
}

let isOver = false;
process.stdin.resume().on('end', () => {
  isOver = true;
});

async function repeat(name: string, pauseMs: number, work: (random: SimRandom) => Promise<void>) {
  const random = new SimRandom(process.pid, name);
  while (!isOver) {
    await work(random);
    await pause(random.between(0, pauseMs));
  }
}

const clients = new TransactionClients({ send }, { items: 8, seed: 1, hasGlobalIndex: true });
await Promise.all([
  ...Array.from({ length: CLIENTS }, (_, i) =>
    repeat(`client ${i}`, PAUSE_MS_MAX, (random) => clients.operate(random)),
  ),
  repeat('tables', CHANGE_MS, clients.tables.operate),
  repeat('shards', CHANGE_MS, (random) => reshard(random).catch(() => count('no answer'))),
]);
await clients.readAtRest(new SimRandom(1, 'reader'));
console.table(counts);
const faults = clients.faults();
const { lists, bank } = clients;
const committed = lists.history.filter(({ outcome }) => outcome === 'committed').length;
console.log(
  `${lists.history.length} operations on lists, ${committed} of them committed; ${bank.reads} reads of all accounts`,
);
console.log(
  faults.length > 0 ? faults.join('\n') : 'strictly serializable, and money is conserved',
);
process.exit(faults.length === 0 && committed > 0 && bank.reads > 1 ? 0 : 1);
