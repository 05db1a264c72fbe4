/**
 * Guards the work that a request causes on three nodes together. A seed gives the same counts on every machine, so that a change which adds
 * a message, a write or a lookup to each request fails here.
 */
import { beforeAll, expect, test } from 'vitest';
import { utf8, utf8Text } from '../../src/base/bytes/index.ts';
import { type Machine, SimRandom, type World } from '../../src/sim/index.ts';
import { S, tableOf } from '../api/dynamodb/helpers.ts';
import { formedWorld } from '../support/world.ts';

const COUNTED = ['frames', 'frameBytes', 'logWrites', 'syncs', 'lookups', 'commits'] as const;
type Counts = Record<(typeof COUNTED)[number], number>;

/**
 * The most that one request may cost, which is about a tenth above what it does. Lower a ceiling when a change saves work, and raise one
 * only on purpose. The smallest ones leave room for a few steps of background work. `SHOW_COSTS=1` prints the present counts.
 */
// biome-ignore format: a table
const CEILINGS = [
  // clients,     frames  bytes  log writes  syncs  lookups  commits
  ['PutItem',  1, [7.8,   1420,  3.6,        0.01,  3.3,     0.012]],
  ['PutItem', 64, [4.7,   1300,  2.75,       0.01,  3.3,     0.012]],
  ['GetItem',  1, [3.0,    120,  0.01,       0.01,  1.1,     0.005]],
  ['GetItem', 64, [1.42,    57,  0.01,       0.01,  1.1,     0.005]],
] as const;

const TableName = 'costs';
const KEYS = 1_500;
const VALUE_BYTES = 256;
/** The time from a response until the node has the client's next request, in milliseconds. */
const CLIENT_MS = 0.2;

let world: World;
let counts = noCounts();
const random = new SimRandom(1, 'clients');

function noCounts(): Counts {
  return { frames: 0, frameBytes: 0, logWrites: 0, syncs: 0, lookups: 0, commits: 0 };
}

function watch({ disk, engine }: Machine): void {
  disk.fault = ({ kind }) => {
    // Each write of the log is durable when it ends, without a call of sync.
    if (kind === 'write') counts.logWrites++;
    if (kind === 'sync') counts.syncs++;
    return undefined;
  };
  const counting =
    <Given, Returned>(count: keyof Counts, method: (given: Given) => Returned) =>
    (given: Given) => {
      counts[count]++;
      return method(given);
    };
  engine.get = counting('lookups', engine.get.bind(engine));
  engine.range = counting('lookups', engine.range.bind(engine));
  engine.commit = counting('commits', engine.commit.bind(engine));
  engine.commitStored = counting('commits', engine.commitStored.bind(engine));
}

/** Sends the first attempt of an SDK through the node's admission, and returns the body of the response. */
async function call(
  { api, process }: Machine,
  operation: string,
  parameters: object,
): Promise<string> {
  await new Promise<void>((resolve) => process?.schedule('io', CLIENT_MS, resolve));
  const response = await api?.({
    target: `DynamoDB_20120810.${operation}`,
    invocationId: newId(),
    attempt: 'attempt=1; max=4',
    body: utf8(JSON.stringify({ TableName, ...parameters })),
  });
  if (response?.status !== 200) throw new Error(`${operation} failed: ${response?.error}`);
  return utf8Text(response.body);
}

function newId(): string {
  return Array.from({ length: 4 }, () => random.uint32().toString(16).padStart(8, '0')).join('');
}

const OPERATIONS = {
  PutItem: (via: Machine, pk: object) =>
    call(via, 'PutItem', { Item: { pk, v: S(newId().padEnd(VALUE_BYTES, 'x')) } }),
  GetItem: async (via: Machine, pk: object) =>
    expect(await call(via, 'GetItem', { Key: { pk }, ConsistentRead: true })).toContain('"Item"'),
};

/** Requests each item once, and then flushes the memtables. The flush is a part of what writes cost, and it leaves all items in the engine. */
async function load(operation: keyof typeof OPERATIONS, clients: number): Promise<void> {
  const { machines } = world;
  let next = 0;
  const client = async (_: unknown, i: number) => {
    while (next < KEYS)
      await OPERATIONS[operation](machines[i % machines.length] as Machine, S(`key-${next++}`));
  };
  await world.settle(Promise.all(Array.from({ length: clients }, client)));
  const replicas = machines.flatMap(({ node }) => [...(node?.replicas.all() ?? [])]);
  await world.settle(Promise.all(replicas.map((replica) => replica.flush())));
}

beforeAll(async () => {
  // The zeros of a new segment would count as writes, so all entries fit into the first one.
  world = await formedWorld(1, { limits: { logSegmentBytes: 8 * 1024 * 1024 } });
  await world.settle(call(world.machine('n1'), 'CreateTable', tableOf(TableName, 'pk:S')));
  await world.run(5_000);
  await load('PutItem', 64);
  for (const machine of world.machines) watch(machine);
  world.network.onArrival = ({ bytes }) => {
    // The network divides some frames in two. Only the first part begins with the magic number.
    if (bytes[0] === 0xf1 && (bytes[1] ?? 0x07) === 0x07) counts.frames++;
    counts.frameBytes += bytes.length;
  };
});

test.each(CEILINGS)(
  '%s, %i at a time, stays below its ceilings',
  async (operation, clients, ceilings) => {
    await world.run(1_000);
    counts = noCounts();
    await load(operation, clients);
    const each = COUNTED.map((name) => Number((counts[name] / KEYS).toPrecision(3)));
    if (process.env['SHOW_COSTS'])
      console.log(`['${operation}', ${clients}, [${each.join(', ')}]],`);
    for (const [i, name] of COUNTED.entries())
      expect.soft(each[i], name).toBeLessThanOrEqual(ceilings[i] ?? 0);
    // A counter that has stopped counting would pass every ceiling.
    const needed =
      operation === 'PutItem'
        ? (['frames', 'logWrites', 'commits'] as const)
        : (['frames', 'lookups'] as const);
    for (const name of needed) expect(counts[name], name).toBeGreaterThan(0);
  },
);
