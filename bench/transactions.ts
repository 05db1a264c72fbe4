import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hash64, utf8 } from '../src/base/bytes/index.ts';
import type { ClusterStatus } from '../src/cluster/node/index.ts';
import { hashToHex } from '../src/state/item/index.ts';
import { recordAgainstFirst } from './harness/alternate.ts';
import { WRK } from './harness/needs.ts';
import { counts } from './harness/options.ts';
import { inRounds } from './harness/rounds.ts';
import { PUBLISH, SERVERS, TIMING } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { connectionsText, roundUp } from './harness/work.ts';
import { withCost } from './load/cost.ts';
import { loadByWrk } from './load/wrk.ts';
import type { DynamoDbSystem } from './systems/dynamodb-system.ts';
import { NODES, startFlotilla } from './systems/flotilla.ts';
import { until } from './systems/system.ts';

/** See `load/wrk.lua`. */
const SPREADS = { shard: 'in one shard', group: 'in one group', groups: 'across groups' };

const subject = (name: string, items: number, SPREAD: string) => ({
  name,
  variables: { ACTION: 'transact', ITEMS: String(items), SPREAD },
});
const subjectsOf = (sizes: readonly number[]) => [
  { name: 'PutItem', variables: {} },
  subject('1 item', 1, 'shard'),
  ...sizes.flatMap((items) =>
    Object.entries(SPREADS).map(([spread, text]) =>
      subject(`${items} items ${text}`, items, spread),
    ),
  ),
  subject('2 items, one of them hot', 2, 'hot'),
];

const DEFAULTS = {
  connections: counts(1, 16, 64),
  items: counts(2, 4, 25),
  keys: 100_000,
  size: 256,
  ...TIMING,
  ...PUBLISH,
  ...SERVERS,
};

export const transactions: Scenario<typeof DEFAULTS> = {
  about:
    '[Transactions](#what-features-cost) of several sizes beside single writes. Their items are in one shard, in one group or across groups, or one of them is hot.',
  defaults: DEFAULTS,
  tiny: ['--items 2 --connections 3 --keys 1000 --seconds 1 --rounds 1 --warm-up 1'],
  needs: [WRK],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { connections, keys, size, seconds, rounds } = run.options;
  const settings = { table: 'bench', keys, valueBytes: size, directory: run.directory };
  const { system } = await startFlotilla(settings, run.build());
  const { ports, pids } = system;
  const SHARDS = join(run.directory, 'shards');
  writeFileSync(SHARDS, await keysByShard(system, keys));
  const subjects = subjectsOf(run.options.items).map((one) => ({ ...one, pids }));
  const load = (variables: object, count: number, length: number) =>
    loadByWrk(settings, ports, 'put', roundUp(count), length, { ...variables, SHARDS });
  await run.warmUp(subjects, ({ variables }, length) =>
    load(variables, Math.max(...connections), length),
  );
  for (const count of connections) {
    const all = await inRounds(subjects, rounds, ({ variables }) =>
      withCost(pids, () => load(variables, count, seconds)),
    );
    const titles = subjects.map(({ name }) => `${name}, ${connectionsText(roundUp(count))}`);
    recordAgainstFirst(run, titles, all);
  }
}

/** Splits each shard once. Returns a line with the numbers of the keys for each shard; two lines in a row are of one group. */
async function keysByShard(
  { client, ports: [port = 0] }: DynamoDbSystem,
  keys: number,
): Promise<string> {
  const shards = async () =>
    (JSON.parse(await client.admin(port, '/_flotilla/status')) as ClusterStatus).tables[0]
      ?.shards ?? [];
  for (const { id: shard } of await shards())
    await client.admin(port, '/_flotilla/commands', { kind: 'split-shard', shard });
  await until('the shards are split', async () => (await shards()).length === 2 * NODES.length);
  const lines = (await shards()).map(({ hashStart }) => ({ hashStart, numbers: [] as number[] }));
  for (let key = 0; key < keys; key++) {
    const hash = hashToHex(hash64(utf8(`key-${key}`)));
    lines.findLast(({ hashStart }) => hashStart <= hash)?.numbers.push(key);
  }
  return lines.map(({ numbers }) => numbers.join(' ')).join('\n');
}
