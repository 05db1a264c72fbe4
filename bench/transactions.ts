/** TransactWriteItems by the number and the places of its items, beside PutItem. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hash64, utf8 } from '../src/base/bytes/index.ts';
import type { ClusterStatus } from '../src/cluster/node/index.ts';
import { hashToHex } from '../src/state/item/index.ts';
import { counts } from './harness/options.ts';
import { inRounds } from './harness/rounds.ts';
import { PUBLISH, Run, SERVERS, TIMING } from './harness/run.ts';
import { connectionsText, roundUp } from './harness/work.ts';
import { sampleOf, withCost } from './load/cost.ts';
import { loadByWrk } from './load/wrk.ts';
import { NODES, startFlotilla } from './systems/flotilla.ts';
import { WRK } from './systems/rivals.ts';
import { until } from './systems/system.ts';

/** See `load/wrk.lua`. */
const SPREADS = { shard: 'in one shard', group: 'in one group', groups: 'across groups' };

const subject = (name: string, items: number, SPREAD: string) => ({
  name,
  variables: { ACTION: 'transact', ITEMS: String(items), SPREAD },
});
const SUBJECTS = [
  { name: 'PutItem', variables: {} },
  subject('1 item', 1, 'shard'),
  ...[2, 4, 25].flatMap((items) =>
    Object.entries(SPREADS).map(([spread, text]) =>
      subject(`${items} items ${text}`, items, spread),
    ),
  ),
  subject('2 items, one of them hot', 2, 'hot'),
];

const run = new Run({
  name: 'transactions',
  options: {
    connections: counts(1, 16, 64),
    keys: 100_000,
    size: 256,
    ...TIMING,
    ...PUBLISH,
    ...SERVERS,
  },
  tools: [WRK],
});
const { connections, keys, size, seconds, rounds } = run.options;
const settings = { table: 'bench', keys, valueBytes: size, directory: run.directory };
const { ports, pids } = (await startFlotilla(settings, run.build())).system;
const SHARDS = join(run.directory, 'shards');
writeFileSync(SHARDS, await keysByShard(`http://127.0.0.1:${ports[0]}/_flotilla`));
const subjects = SUBJECTS.map((one) => ({ ...one, pids }));
const load = (variables: object, count: number, length: number) =>
  loadByWrk(settings, ports, 'put', roundUp(count), length, { ...variables, SHARDS });
await run.warmUp(subjects, ({ variables }, length) =>
  load(variables, Math.max(...connections), length),
);
for (const count of connections) {
  const all = await inRounds(subjects, rounds, ({ variables }) =>
    withCost(pids, () => load(variables, count, seconds)),
  );
  const samples = all.map((figures) => figures.map(sampleOf));
  for (const [i, { name }] of subjects.entries()) {
    const title = `${name}, ${connectionsText(roundUp(count))}`;
    if (i > 0)
      run.record(
        title,
        [{ name: 'transaction' }, { name: 'PutItem' }],
        [samples[i] ?? [], samples[0] ?? []],
      );
  }
}
await run.finish();

/** Splits each shard once. Returns a line with the numbers of the keys for each shard; two lines in a row are of one group. */
async function keysByShard(admin: string): Promise<string> {
  const shards = async () =>
    ((await (await fetch(`${admin}/status`)).json()) as ClusterStatus).tables[0]?.shards ?? [];
  const headers = { 'content-type': 'application/json' };
  for (const { id: shard } of await shards()) {
    await fetch(`${admin}/commands`, {
      method: 'POST',
      headers,
      body: JSON.stringify({ kind: 'split-shard', shard }),
    });
  }
  await until('the shards are split', async () => (await shards()).length === 2 * NODES.length);
  const lines = (await shards()).map(({ hashStart }) => ({ hashStart, numbers: [] as number[] }));
  for (let key = 0; key < keys; key++) {
    const hash = hashToHex(hash64(utf8(`key-${key}`)));
    lines.findLast(({ hashStart }) => hashStart <= hash)?.numbers.push(key);
  }
  return lines.map(({ numbers }) => numbers.join(' ')).join('\n');
}
