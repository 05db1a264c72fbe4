import { rmSync } from 'node:fs';
import { type Options, someOf } from '../../harness/options.ts';
import type { Scenario } from '../../harness/scenario.ts';
import { makeDirectory } from '../../harness/settings.ts';
import { Cluster } from '../../systems/cluster.ts';
import { PLACES } from '../options.ts';
import { bulkLoad } from './rows/bulk-load.ts';
import { expressions } from './rows/expressions.ts';
import { failedPuts } from './rows/failed-puts.ts';
import { fullVolumes } from './rows/full-volumes.ts';
import { hotCounter } from './rows/hot-counter.ts';
import { hotIndex } from './rows/hot-index.ts';
import { localIndex } from './rows/local-index.ts';
import { move } from './rows/move.ts';
import { noMajority } from './rows/no-majority.ts';
import { storedResponses } from './rows/stored-responses.ts';
import { type Row, Scene } from './scene.ts';
import { Volumes } from './volumes.ts';

const ROWS: readonly Row[] = [
  bulkLoad,
  fullVolumes,
  hotCounter,
  failedPuts,
  storedResponses,
  move,
  expressions,
  localIndex,
  noMajority,
  hotIndex,
];
/** The default of a node's `--memory-limit`. */
const MEMORY_LIMIT_MIB = 1024;

const DEFAULTS = { rows: someOf(ROWS.map(({ name }) => name)), 'memory-limit': 0, ...PLACES };

export const neighbours: Scenario<typeof DEFAULTS> = {
  about:
    'Ten kinds of [noisy table](#noisy-neighbours), each on a fresh cluster beside a quiet table. The quiet table should have no failed request and a p99 of at most 500 ms.',
  defaults: DEFAULTS,
  tiny: ['--rows hot-index'],
  async play({ options, checks, targets }) {
    for (const row of ROWS.filter(({ name }) => options.rows.includes(name))) {
      const scene = await playRow(row, options);
      targets.equal(`${row.name}: missed targets`, scene.targets.print(), 0);
      checks.equal(`${row.name}: failed checks`, scene.checks.print(), 0);
    }
  },
};

async function playRow(row: Row, options: Options<typeof DEFAULTS>): Promise<Scene> {
  const { data, tree, port, 'memory-limit': limitMib } = options;
  console.log(`\n== ${row.name}: ${row.input}`);
  const directory = makeDirectory(data);
  const flags = limitMib ? ['--memory-limit', `${limitMib}MiB`] : [];
  const build = { name: row.name, tree, firstPort: port, nodeOptions: row.nodeOptions ?? [] };
  const scene = new Scene(new Cluster(build, directory, row.size, flags, { isVerbose: true }));
  const volumes = new Volumes();
  const brokeOff = (error: unknown) => {
    console.log(`the row broke off: ${error instanceof Error ? error.message : error}`);
    scene.checks.equal('steps that broke off', 1, 0);
  };
  try {
    if (row.volumeMegabytes !== undefined)
      for (const node of scene.cluster.nodes) volumes.mount(node, row.volumeMegabytes);
    await scene.open();
    await row.play(scene);
  } catch (error) {
    brokeOff(error);
  }
  await scene.stopQuiet().catch(brokeOff);
  await scene.close();
  volumes.destroy();
  rmSync(directory, { recursive: true, force: true });
  scene.report(limitMib || MEMORY_LIMIT_MIB);
  return scene;
}
