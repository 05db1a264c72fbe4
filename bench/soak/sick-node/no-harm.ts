import { sleep } from '../../harness/proc.ts';
import { run } from '../../harness/processes.ts';
import type { Run } from '../../harness/run.ts';
import { Paced } from '../../load/paced.ts';
import { until } from '../../systems/system.ts';
import { LoadProcess } from '../load/load-process.ts';
import { summaryOf } from '../load/summary.ts';
import { progress } from '../stage.ts';
import type { Host } from './hosts.ts';
import type { Options } from './options.ts';
import { call, createTable, PORT, startFlotilla, statusOf, TableName, urlOf } from './subjects.ts';

const POLL_MS = 5_000;
const KEYS = { order: 'random', first: 0, count: 100_000 } as const;
/** A new table has at least a shard for each node. */
const SHARDS_OF_TABLE = 3;

interface Setting {
  readonly groups?: number;
  /** The delay of what each node sends to the others, in milliseconds. */
  readonly delaysMs?: readonly number[];
  readonly hasZones?: true;
}

export const SETTINGS: Readonly<Record<string, Setting>> = {
  saturated: {},
  'many-groups': { groups: 300 },
  distant: { delaysMs: [50, 50, 50] },
  sites: { delaysMs: [5, 5, 85], hasZones: true },
};

let loaders: LoadProcess[] | undefined;

/** Writes at full speed to a cluster without faults, in which no leader may change and no node may be found unfit. */
export async function noHarm(
  name: string,
  setting: Setting,
  hosts: readonly Host[],
  { options, targets }: Run<Options>,
): Promise<void> {
  const { groups = hosts.length, delaysMs = [], hasZones } = setting;
  const [first] = hosts as [Host];
  const heals = await Promise.all(
    delaysMs.map((ms, i) =>
      hosts[i]?.delay(
        ms,
        hosts.toSpliced(i, 1).map(({ site }) => site),
      ),
    ),
  );
  await startFlotilla(hosts, options.tree, (host) => [
    '--initial-groups',
    `${groups}`,
    ...(hasZones ? ['--zone', host.name] : []),
  ]);
  if (hasZones) {
    await run(process.execPath, [
      `${options.tree}/dist/cli/main.js`,
      'nodes',
      'prefer',
      first.name,
      '--endpoint',
      urlOf(first),
    ]);
    await until('the preferred zone leads', async () =>
      (await statusOf(first)).groups.every(({ leader }) => leader === first.name),
    );
  }
  // These tables keep all groups awake.
  const tables = Array.from({ length: groups / SHARDS_OF_TABLE }, (_, i) => `table-${i}`);
  for (const table of tables) await createTable(first, table);
  await sleep(POLL_MS);
  const spread = new Paced(
    (i) =>
      call(hosts[i % hosts.length] as Host, 'PutItem', {
        TableName: tables[i % tables.length],
        Item: { pk: { S: `${i}` } },
      }),
    2 * groups,
  );
  const before = await statusOf(first);
  const { connections, size: valueBytes } = options;
  loaders ??= hosts.map(({ name: node }) => new LoadProcess(`load on ${node}`));
  const load = {
    table: TableName,
    ports: [PORT],
    connections,
    valueBytes,
    work: 'put',
    keys: KEYS,
    pace: { kind: 'full' },
  } as const;
  const runs = await Promise.all(
    loaders.map((loader, i) =>
      loader.run({ ...load, host: (hosts[i] as Host).site.address }, () => {}),
    ),
  );
  const unfit = new Set<string>();
  for (let ms = 0; ms < 60_000 * options.minutes; ms += POLL_MS) {
    await sleep(POLL_MS);
    for (const node of (await statusOf(first)).nodes) if (node.unfit) unfit.add(node.name);
  }
  await Promise.all([spread.stop(), ...runs.map((one) => one.stop())]);
  const after = await statusOf(first);
  progress(
    `${name}: ${runs.reduce((sum, { seconds }) => sum + summaryOf(seconds).perSecond, 0).toFixed(0)} writes a second`,
  );
  const termOf = (id: number) => after.groups.find((group) => group.id === id)?.term;
  targets.equal(
    `${name}: groups with an election`,
    before.groups.filter(({ id, term }) => termOf(id) !== term).length,
    0,
  );
  targets.equal(`${name}: nodes that were found unfit`, unfit.size, 0);
  for (const heal of heals) await heal?.();
}
