/** `npm run bench -- --transactions`: TransactWriteItems by the number and the places of its items, beside PutItem. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hash64, utf8 } from '../../src/base/bytes/index.ts';
import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { hashToHex } from '../../src/state/item/index.ts';
import { type Measured, withCost } from '../load/cost.ts';
import { rate } from '../load/figures.ts';
import { loadByWrk } from '../load/wrk.ts';
import { type FlotillaOptions, NODES, startFlotilla } from '../systems/flotilla.ts';
import { until } from '../systems/system.ts';
import type { Plan } from './alternate.ts';
import { MEASURES, median, medianRatio } from './ratios.ts';
import type { Settings } from './settings.ts';
import { row } from './tables.ts';

/** See `load/wrk.lua`. */
const SPREADS = { shard: 'in one shard', group: 'in one group', groups: 'across groups' };
const COLUMN = 30;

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

export async function transactions(
  settings: Settings,
  { connections, rounds, seconds }: Plan,
  options: FlotillaOptions,
): Promise<void> {
  const { system } = await startFlotilla(settings, options);
  const ports = NODES.map((i) => options.firstPort + i);
  const SHARDS = join(settings.directory, 'shards');
  writeFileSync(SHARDS, await keysByShard(`http://127.0.0.1:${ports[0]}/_flotilla`, settings.keys));
  const load = (variables: object, count: number) =>
    withCost(system.pids, () =>
      loadByWrk(settings, ports, 'put', count, seconds, { ...variables, SHARDS }),
    );
  // The compiler has seen every path before anything is measured.
  for (const { variables } of SUBJECTS) await load(variables, Math.max(...connections));
  row(
    ['request'],
    ['connections', 'a second', 'p50 ms', 'p99 ms', 'cpu µs/op', 'errors', 'x cost', 'x p50'],
    COLUMN,
  );
  for (const count of connections) {
    const figures = SUBJECTS.map((): Measured[] => []);
    for (let round = 0; round < rounds; round++) {
      for (const [i, { variables }] of SUBJECTS.entries())
        figures[i]?.push(await load(variables, count));
    }
    for (const [i, { name }] of SUBJECTS.entries())
      row([name], [count, ...cells(figures[i] ?? [], figures[0] ?? [])], COLUMN);
  }
}

function cells(all: readonly Measured[], single: readonly Measured[]): (string | number)[] {
  return [
    median(all.map(rate)).toFixed(0),
    ...[MEASURES.p50, MEASURES.p99, MEASURES.cpu].map((of) => median(all.map(of)).toFixed(1)),
    all.reduce((sum, { errors }) => sum + errors, 0),
    medianRatio(single, all, 'ops/s').toFixed(2),
    medianRatio(all, single, 'p50').toFixed(2),
  ];
}

/** Splits each shard once. Returns a line with the numbers of the keys for each shard; two lines in a row are of one group. */
async function keysByShard(admin: string, keys: number): Promise<string> {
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
