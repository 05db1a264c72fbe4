import { quiet, sleep } from '../harness/proc.ts';
import { ask, scanAll } from './client.ts';
import type { SoakNode } from './cluster.ts';
import { summaryOf } from './load/summary.ts';
import { printPhase, printPhaseHeader, progress, type Stage, secondsOf } from './stage.ts';

const TABLE = 'expiring';
const BATCH = 25;
const WRITERS = 16;
/** The number of items that are written first, to estimate how long all of them take. */
const PROBE_ITEMS = 20_000;
const OTHER_ITEMS = 10_000;
const OTHER_PER_SECOND = 1_000;
const WARM_UP_SECONDS = 3;
const DELETED_PER_SECOND_MIN = 3_000;
const P99_FACTOR_MAX = 2;

/** All items of a table expire in the same second. The scenario measures how fast they go, and what another table notices of it. */
export async function expiry(stage: Stage): Promise<void> {
  const { cluster, options, verdicts } = stage;
  const [port = 0] = cluster.ports;
  const random = { order: 'random', first: 0, count: await stage.fill(0, OTHER_ITEMS) } as const;
  await cluster.createTable(TABLE);
  const TimeToLiveSpecification = { AttributeName: 'expires', Enabled: true };
  const { status } = await ask(port, 'UpdateTimeToLive', {
    TableName: TABLE,
    TimeToLiveSpecification,
  });
  if (status !== 200) throw new Error(`UpdateTimeToLive was answered ${status}`);

  const { items } = options;
  const probed = Math.min(PROBE_ITEMS, items);
  const fillSeconds = ((await write(stage, probed, nowSeconds() + 86_400)) * items) / probed;
  const second = Math.ceil(
    nowSeconds() + 1.2 * fillSeconds + 2 * WARM_UP_SECONDS + options.seconds,
  );
  console.log(`${items} items written in ${(await write(stage, items, second)).toFixed(1)} s`);
  await quiet(cluster.nodes.map((node) => cluster.pidOf(node)));

  const pace = { kind: 'paced', perSecond: OTHER_PER_SECOND } as const;
  const load = await stage.play('other table', stage.load('mix', random, pace), WARM_UP_SECONDS);
  await sleep(1000 * (second - 1 - nowSeconds()));
  verdicts.equal('items a second before their time', await itemsOf(stage), items);
  await sleep(1000 * (second - nowSeconds()));
  const from = load.seconds.length;
  for (let left = items; left > 0 && nowSeconds() < second + 60 + items / 1_000; ) {
    await sleep(1_000);
    left = await itemsOf(stage);
    progress(`${left} items are left`);
  }
  const seconds = nowSeconds() - second;
  const until = load.seconds.length;
  await secondsOf(load, until + 1);
  await load.stop();

  const between = (first: number, end: number) =>
    summaryOf(load.seconds.slice(first, end), load.seconds[first - 1]?.atMs);
  const [calm, during] = [between(WARM_UP_SECONDS, from), between(from, until)];
  printPhaseHeader();
  printPhase('other table, before', calm);
  printPhase('other table, during the expiry', during);
  verdicts.equal('items left', await scanAll(port, TABLE), 0);
  verdicts.atLeast(
    'items deleted',
    Math.floor(items / seconds),
    DELETED_PER_SECOND_MIN,
    'a second',
  );
  verdicts.atMost('p99 of the other table', during.p99, P99_FACTOR_MAX * calm.p99, 'ms', 1);
  verdicts.atMost(
    'kinds of failures of the other table',
    Object.keys(during.failures).length,
    0,
    '',
  );
}

function nowSeconds(): number {
  return Date.now() / 1000;
}

/** Writes items that expire at this second. Resolves with the time that it took, in seconds. */
async function write({ cluster, options }: Stage, count: number, second: number): Promise<number> {
  const began = nowSeconds();
  const rest = {
    v: { S: 'x'.repeat(options.valueBytes) },
    expires: { N: `${Math.floor(second)}` },
  };
  let next = 0;
  const writer = async (port: number) => {
    while (next < count) {
      const puts = Array.from({ length: Math.min(BATCH, count - next) }, () => ({
        PutRequest: { Item: { pk: { S: `session-${next++}` }, ...rest } },
      }));
      for (;;) {
        const { status, body } = await ask(port, 'BatchWriteItem', {
          RequestItems: { [TABLE]: puts },
        });
        if (status === 200 && Object.keys(body['UnprocessedItems'] ?? {}).length === 0) break;
        await sleep(20);
      }
    }
  };
  const { ports } = cluster;
  await Promise.all(
    Array.from({ length: WRITERS }, (_, i) => writer(ports[i % ports.length] ?? 0)),
  );
  return nowSeconds() - began;
}

async function itemsOf({ cluster }: Stage): Promise<number> {
  const { tables } = await cluster.statusBy(cluster.nodes[0] as SoakNode);
  const shards = tables.find(({ name }) => name === TABLE)?.shards ?? [];
  return shards.reduce((sum, { items }) => sum + items, 0);
}
