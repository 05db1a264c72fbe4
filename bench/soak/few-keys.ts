import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { indexDefinition, tableDefinition } from '../../src/sim/definitions.ts';
import { sleep } from '../harness/proc.ts';
import type { RunOf, Scenario } from '../harness/scenario.ts';
import { each } from '../load/loops.ts';
import { Cluster, poll } from '../systems/cluster.ts';
import { PLACES } from './options.ts';
import { progress } from './stage.ts';

/** `group-size` is in MiB, and the index grows to `times` that size within `seconds`. `size` has the bytes of a value. */
const DEFAULTS = { ...PLACES, nodes: 6, 'group-size': 4, times: 20, size: 8_000, seconds: 120 };

const TableName = 'orders';
const IndexName = 'by-phase';
const PHASES = ['open', 'paid', 'sent'];
const MIB = 2 ** 20;
const WRITERS = 8;
/** One item in so many changes its keys now and then. */
const CHANGING = 5;
const WATCH_MS = 1_000;
/** The balancer needs a few of its rounds to add a group and move shards there. */
const EXCESS_SECONDS_MAX = 60;
const DISK_RATIO_MAX = 1.5;

export const fewKeys: Scenario<typeof DEFAULTS> = {
  about:
    'A global index with three partition keys and ascending sort keys grows to twenty times `--group-size` on six nodes, while items change their keys. Queries in both directions must return every unchanged entry once and in order. No group should exceed its size for a minute, and the disks should differ by at most a half.',
  defaults: DEFAULTS,
  tiny: ['--nodes 3 --times 1 --size 40000 --seconds 4'],
  play,
};

async function play({ options, directory, checks, targets }: RunOf<typeof DEFAULTS>) {
  const flags = ['--group-size', `${options['group-size']}`, '--wait-for-indexes'];
  const build = { name: 'Flotilla', tree: options.tree, firstPort: options.port, nodeOptions: [] };
  const cluster = await new Cluster(build, directory, options.nodes, flags).start();
  const types = { id: 'N', phase: 'S', since: 'N' } as const;
  const indexes = { GlobalSecondaryIndexes: [indexDefinition(IndexName, ['phase', 'since'])] };
  await cluster.alter('CreateTable', TableName, tableDefinition(TableName, types, ['id'], indexes));
  await cluster.rest();

  const groupBytes = options['group-size'] * MIB;
  const orders = new Orders(cluster, options.size);
  const sizes = new GroupSizes(groupBytes);
  let isOver = false;
  const repeat = async (pauseMs: number, step: (round: number) => Promise<unknown>) => {
    for (let round = 0; !isOver; round++) await Promise.all([step(round), sleep(pauseMs)]);
  };
  const beside = Promise.all([
    repeat(50, () => orders.change()),
    repeat(WATCH_MS, (round) => orders.query(round)),
    repeat(WATCH_MS, async () => sizes.watch(await cluster.status())),
  ]);
  const count = Math.ceil((options.times * groupBytes) / options.size);
  const began = performance.now();
  const growth = each(count, WRITERS, async (id) => {
    await sleep(began + (1000 * options.seconds * id) / count - performance.now());
    await orders.put(id);
  }).then(async () => {
    console.log(`${count} items written in ${((performance.now() - began) / 1000).toFixed(0)} s`);
    await poll('the groups are within their size', async () => sizes.isSettled, WATCH_MS);
  });
  await Promise.race([growth, beside]);
  isOver = true;
  await beside;
  await cluster.drain();
  orders.expectAll();
  for (let round = 0; round < 2 * PHASES.length; round++) await orders.query(round);

  const { tables, groups } = await cluster.status();
  const shards = tables.find(({ name }) => name === `${TableName}/${IndexName}`)?.shards ?? [];
  const indexMib = shards.reduce((sum, { bytes }) => sum + bytes, 0) / MIB;
  const holders = new Set(shards.flatMap(({ group, bytes }) => (bytes > 0 ? group : [])));
  console.log(
    `the index has ${indexMib.toFixed(0)} MiB in ${shards.length} shards, on ${holders.size} of ${groups.length - 1} groups`,
  );
  console.log(`the largest group had ${(sizes.largest / MIB).toFixed(1)} MiB`);
  for (const [what, part] of Object.entries({ 'data directory': '.', engine: 'engine' })) {
    const disks = cluster.nodes.map((node) => bytesIn(join(node.directory, part)) / MIB);
    console.log(`MiB of each ${what}: ${disks.map((mib) => mib.toFixed(0)).join(', ')}`);
    const ratio = Math.max(...disks) / Math.min(...disks);
    targets.atMost(`largest ÷ smallest ${what}`, ratio, DISK_RATIO_MAX, '', 2);
  }
  console.log(`${orders.queries} whole keys were read beside ${orders.changes} changes of keys`);
  checks.equal('queries with a missing, repeated or misplaced entry', orders.wrong, 0);
  checks.equal('keys that span shards', sizes.dividedKeys, PHASES.length);
  targets.atMost(
    'longest time of a group above its size',
    sizes.excessSeconds,
    EXCESS_SECONDS_MAX,
    's',
  );
}

interface Page {
  readonly Items: readonly { readonly id: { N: string }; readonly since: { N: string } }[];
  readonly LastEvaluatedKey?: object;
}

/** Writes the items, and checks what the index returns. An item is always written through the same node, whose queries then wait for it. */
class Orders {
  queries = 0;
  changes = 0;
  wrong = 0;
  readonly #cluster: Cluster;
  readonly #value: string;
  readonly #changing: number[] = [];
  /** The unchanged items that are acknowledged, and those that a query has returned. */
  readonly #written = new Set<number>();
  readonly #indexed = new Set<number>();
  #clock = 0;

  constructor(cluster: Cluster, size: number) {
    this.#cluster = cluster;
    this.#value = 'x'.repeat(size);
  }

  async put(id: number): Promise<void> {
    await this.#write(id, phaseOf(id));
    if (id % CHANGING === 0) this.#changing.push(id);
    else this.#written.add(id);
  }

  async change(): Promise<void> {
    const id = this.#changing[Math.floor(Math.random() * this.#changing.length)];
    if (id !== undefined) await this.#write(id, phaseOf(++this.changes));
  }

  /** From now on, the index must have every unchanged item. */
  expectAll(): void {
    for (const id of this.#written) this.#indexed.add(id);
  }

  /** Reads a whole key. The rounds take turns with keys, directions and nodes. */
  async query(round: number): Promise<void> {
    const { client, nodes } = this.#cluster;
    const [phase, isForward] = [phaseOf(round), round % 2 === 0];
    const node = (round + Math.floor(round / nodes.length)) % nodes.length;
    const expected = [...this.#written].filter(
      (id) => phaseOf(id) === phase && (this.#indexed.has(id) || id % nodes.length === node),
    );
    // The reads after a write wait for a replica that has all that the index had at that time.
    await client.ask('PutItem', { TableName, Item: { id: { N: '-1' } } }, node);
    const items: Page['Items'][number][] = [];
    let page: Page | undefined;
    do {
      const query = {
        TableName,
        IndexName,
        KeyConditionExpression: 'phase = :p',
        ExpressionAttributeValues: { ':p': { S: phase } },
        ProjectionExpression: 'id, since',
        ScanIndexForward: isForward,
        ExclusiveStartKey: page?.LastEvaluatedKey,
      };
      page = await client.ask<Page>('Query', query, node);
      items.push(...page.Items);
    } while (page.LastEvaluatedKey);
    const times = (isForward ? items : items.toReversed()).map(({ since }) => Number(since.N));
    const unchanged = items.map(({ id }) => Number(id.N)).filter((id) => id % CHANGING !== 0);
    const found = new Set(unchanged);
    const faults = {
      misplaced: times.filter((time, i) => time <= (times[i - 1] ?? -1)).length,
      repeated: unchanged.length - found.size,
      missing: expected.filter((id) => !found.has(id)).length,
    };
    for (const id of found) this.#indexed.add(id);
    this.queries++;
    if (Object.values(faults).every((count) => count === 0)) return;
    this.wrong++;
    console.log(`the query of ${phase} through ${nodes[node]?.name}: ${JSON.stringify(faults)}`);
  }

  async #write(id: number, phase: string): Promise<void> {
    const since = { N: `${this.#clock++}` };
    const Item = { id: { N: `${id}` }, phase: { S: phase }, since, v: { S: this.#value } };
    await this.#cluster.client.ask('PutItem', { TableName, Item }, id);
  }
}

/** Follows for how long groups exceed their size. */
class GroupSizes {
  largest = 0;
  excessSeconds = 0;
  dividedKeys = 0;
  /** Whether no group is too large, and no shard is too large or changing. */
  isSettled = false;
  readonly #groupBytes: number;
  #exceedsSince = new Map<number, number>();

  constructor(groupBytes: number) {
    this.#groupBytes = groupBytes;
  }

  watch({ tables, totals, groups }: ClusterStatus): void {
    const now = performance.now();
    const shards = tables.flatMap((table) => table.shards);
    const sizes = new Map<number, number>();
    for (const { group, bytes } of shards) sizes.set(group, (sizes.get(group) ?? 0) + bytes);
    const exceeding = [...sizes].filter(([, bytes]) => bytes > this.#groupBytes);
    this.#exceedsSince = new Map(exceeding.map(([id]) => [id, this.#exceedsSince.get(id) ?? now]));
    const since = Math.min(now, ...this.#exceedsSince.values());
    this.excessSeconds = Math.max(this.excessSeconds, (now - since) / 1000);
    const largest = Math.max(...sizes.values());
    this.largest = Math.max(this.largest, largest);
    this.dividedKeys = new Set(
      shards.flatMap((one) => (one.startsInKey ? one.hashStart : [])),
    ).size;
    const isSplit = shards.every(({ bytes }) => bytes <= this.#groupBytes / 4);
    this.isSettled = exceeding.length === 0 && totals.changing === 0 && isSplit;
    progress(
      `${(totals.bytes / MIB).toFixed(0)} MiB in ${shards.length} shards and ${groups.length - 1} groups, of which ${exceeding.length} exceed their size; the largest has ${(largest / MIB).toFixed(1)} MiB`,
    );
  }
}

function phaseOf(number: number): string {
  return PHASES[number % PHASES.length] as string;
}

/** The space that the files of a directory take. A running node may delete one meanwhile. */
function bytesIn(directory: string): number {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const blocks = (name: string) =>
    statSync(join(directory, name), { throwIfNoEntry: false })?.blocks;
  return names.reduce((sum, name) => sum + 512 * (blocks(name) ?? 0), 0);
}
