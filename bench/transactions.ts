import { randomInt, randomUUID } from 'node:crypto';
import { hash64, utf8 } from '../src/base/bytes/index.ts';
import type { ClusterStatus } from '../src/cluster/node/index.ts';
import { hashToHex } from '../src/state/item/index.ts';
import { counts } from './harness/options.ts';
import { PUBLISH, SERVERS, TURNS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { connectionsText, roundUp } from './harness/work.ts';
import { loopOn } from './load/loops.ts';
import type { DynamoDbSystem } from './systems/dynamodb-system.ts';
import { NODES, startFlotilla } from './systems/flotilla.ts';
import { until } from './systems/system.ts';

const TableName = 'bench';
const HOT_KEY = 'key-hot';

/** Gives the shard of item `i` of a transaction that begins in the shard `first`. The shards 0 and 1 are in one group, and so on. */
type Spread = (first: number, i: number) => number;

const inOneShard: Spread = (first) => first;
const acrossGroups: Spread = (first, i) => first + 2 * i;
const SPREADS: Readonly<Record<string, Spread>> = {
  'in one shard': inOneShard,
  'in one group': (first, i) => first - (first % 2) + (i % 2),
  'across groups': acrossGroups,
};

const DEFAULTS = {
  connections: counts(1, 16, 64),
  items: counts(2, 4, 25),
  keys: 100_000,
  size: 256,
  ...TURNS,
  ...PUBLISH,
  ...SERVERS,
};

export const transactions: Scenario<typeof DEFAULTS> = {
  about:
    '[Transactions](#what-features-cost) of several sizes beside single writes. Their items are in one shard, in one group or across groups, or one of them is hot.',
  defaults: DEFAULTS,
  tiny: ['--items 2 --connections 3 --keys 1000 --seconds 1 --rounds 1 --warm-up 1'],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { connections, keys, size } = run.options;
  const settings = { table: TableName, keys, valueBytes: size, directory: run.directory };
  const { system } = await startFlotilla(settings, run.build());
  const { client, pids } = system;
  const shards = await keysByShard(system, keys);
  const kinds: Record<string, () => Promise<number>> = {
    PutItem: () =>
      client.send('PutItem', JSON.stringify(putOf(`key-${randomInt(keys)}`))).then(() => 1),
    '1 item': () => transact(draw(1, inOneShard)),
  };
  for (const items of run.options.items)
    for (const [where, spread] of Object.entries(SPREADS))
      kinds[`${items} items ${where}`] = () => transact(draw(items, spread));
  kinds['2 items, one of them hot'] = () => transact(draw(2, acrossGroups).with(0, HOT_KEY));

  const sizes = connections.map((count) => roundUp(count));
  await run.warmUp(sizes.flatMap(playersOf));
  for (const clients of sizes) await run.againstFirst(playersOf(clients));

  function playersOf(clients: number) {
    return Object.entries(kinds).map(([kind, request]) =>
      loopOn({ name: `${kind}, ${connectionsText(clients)}`, pids }, clients, request),
    );
  }

  /** The keys of one transaction. */
  function draw(length: number, spread: Spread): string[] {
    const [first, offset] = [randomInt(shards.length), randomInt(keys)];
    return Array.from({ length }, (_, i) => {
      const own = shards[spread(first, i) % shards.length] ?? [];
      return own[(offset + i) % own.length] ?? '';
    });
  }

  function putOf(key: string): object {
    return {
      TableName,
      Item: { pk: { S: key }, v: { S: randomUUID().padEnd(size, 'x').slice(0, size) } },
    };
  }

  function transact(itemKeys: readonly string[]): Promise<number> {
    return client.transact(itemKeys.map((key) => ({ Put: putOf(key) }))).then(Number);
  }
}

/** Splits each shard once, and returns the keys of each. Two shards in a row are of one group. */
async function keysByShard(
  { client, ports: [port = 0] }: DynamoDbSystem,
  keys: number,
): Promise<string[][]> {
  const shards = async () =>
    (JSON.parse(await client.admin(port, '/_flotilla/status')) as ClusterStatus).tables[0]
      ?.shards ?? [];
  for (const { id: shard } of await shards())
    await client.admin(port, '/_flotilla/commands', { kind: 'split-shard', shard });
  await until('the shards are split', async () => (await shards()).length === 2 * NODES.length);
  const ranges = (await shards()).map(({ hashStart }) => ({ hashStart, own: [] as string[] }));
  for (let number = 0; number < keys; number++) {
    const key = `key-${number}`;
    const hash = hashToHex(hash64(utf8(key)));
    ranges.findLast(({ hashStart }) => hashStart <= hash)?.own.push(key);
  }
  return ranges.map(({ own }) => own);
}
