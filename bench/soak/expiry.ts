import { quiet, sleep } from '../harness/proc.ts';
import type { Scenario } from '../harness/scenario.ts';
import { definitionOf } from '../systems/definitions.ts';
import { between } from './load/summary.ts';
import { STAGE } from './options.ts';
import { onStage, printPhase, printPhaseHeader, progress, type Stage, secondsOf } from './stage.ts';

const TABLE = 'expiring';
const WRITERS = 16;
/** The number of items that are written first, to estimate how long all of them take. */
const PROBE_ITEMS = 20_000;
const OTHER_ITEMS = 10_000;
const OTHER_PER_SECOND = 1_000;
const WARM_UP_SECONDS = 3;
const DELETED_PER_SECOND_MIN = 3_000;
const P99_FACTOR_MAX = 2;

export const expiry: Scenario<typeof STAGE> = {
  about:
    'All items of a table expire in the same second, beside another table with 1 000 requests a second. None may go early or stay. At least 3 000 should go in a second, and the p99 of the other table should at most double.',
  defaults: { ...STAGE, items: 1_000_000 },
  tiny: ['--items 500 --seconds 1'],
  play: onStage(perform),
};

async function perform(stage: Stage): Promise<void> {
  const { cluster, options, checks, targets } = stage;
  const { client } = cluster;
  const random = {
    order: 'random',
    first: 0,
    count: await stage.fill(0, Math.min(OTHER_ITEMS, options.items)),
  } as const;
  await cluster.alter('CreateTable', TABLE, definitionOf(TABLE));
  const TimeToLiveSpecification = { AttributeName: 'expires', Enabled: true };
  await client.ask('UpdateTimeToLive', { TableName: TABLE, TimeToLiveSpecification });

  const { items } = options;
  const probed = Math.min(PROBE_ITEMS, items);
  const fillSeconds = ((await write(stage, probed, nowSeconds() + 86_400)) * items) / probed;
  const second = Math.ceil(
    nowSeconds() + 1.2 * fillSeconds + 2 * WARM_UP_SECONDS + options.seconds,
  );
  console.log(`${items} items written in ${(await write(stage, items, second)).toFixed(1)} s`);
  await quiet(cluster.pids);

  const pace = { kind: 'paced', perSecond: OTHER_PER_SECOND } as const;
  const load = await stage.play('other table', stage.load('mix', random, pace), WARM_UP_SECONDS);
  await sleep(1000 * (second - 1 - nowSeconds()));
  checks.equal('items a second before their time', await itemsOf(stage), items);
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

  const [calm, during] = [between(load, WARM_UP_SECONDS, from), between(load, from, until)];
  printPhaseHeader();
  printPhase('other table, before', calm);
  printPhase('other table, during the expiry', during);
  checks.equal('items left', await client.count({ TableName: TABLE, ConsistentRead: true }), 0);
  targets.atLeast('items deleted', Math.floor(items / seconds), DELETED_PER_SECOND_MIN, 'a second');
  targets.atMost('p99 of the other table', during.p99, P99_FACTOR_MAX * calm.p99, 'ms', 1);
  targets.atMost('kinds of failures of the other table', Object.keys(during.failures).length, 0);
}

function nowSeconds(): number {
  return Date.now() / 1000;
}

/** Writes items that expire at this second. Resolves with the time that it took, in seconds. */
async function write({ cluster, options }: Stage, count: number, second: number): Promise<number> {
  const began = nowSeconds();
  const rest = {
    v: { S: 'x'.repeat(options.size) },
    expires: { N: `${Math.floor(second)}` },
  };
  await cluster.client.fill(TABLE, count, WRITERS, (i) =>
    JSON.stringify({ pk: { S: `session-${i}` }, ...rest }),
  );
  return nowSeconds() - began;
}

async function itemsOf({ cluster }: Stage): Promise<number> {
  const { tables } = await cluster.status();
  const shards = tables.find(({ name }) => name === TABLE)?.shards ?? [];
  return shards.reduce((sum, { items }) => sum + items, 0);
}
