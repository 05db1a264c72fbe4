/** Plays requests that cause far more work than their size suggests, each kind on a fresh cluster beside a quiet table. */
import { rmSync } from 'node:fs';
import { giveUp } from '../../harness/processes.ts';
import { makeDirectory } from '../../harness/settings.ts';
import { SoakCluster } from '../cluster.ts';
import type { Options } from '../options.ts';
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

/** Returns whether all verdicts of all chosen rows hold. */
export async function neighbours(options: Options): Promise<boolean> {
  const rows = options.rows?.map(rowNamed) ?? ROWS;
  const missed: string[] = [];
  for (const row of rows) if (!(await play(row, options))) missed.push(row.name);
  const names = missed.length > 0 ? `; MISSED: ${missed.join(', ')}` : '';
  console.log(`\n${rows.length - missed.length} of ${rows.length} rows hold${names}`);
  return missed.length === 0;
}

function rowNamed(name: string): Row {
  const names = ROWS.map((row) => row.name).join(', ');
  return ROWS.find((row) => row.name === name) ?? giveUp(`--rows ${name}: the rows are ${names}`);
}

async function play(row: Row, { parent, tree, port, memoryLimitMib }: Options): Promise<boolean> {
  console.log(`\n== ${row.name}: ${row.input}`);
  const directory = makeDirectory(parent);
  const flags = memoryLimitMib === undefined ? [] : ['--memory-limit', `${memoryLimitMib}MiB`];
  const scene = new Scene(new SoakCluster({ directory }, tree, port, flags, row));
  const volumes = new Volumes();
  const brokeOff = (error: unknown) => {
    console.log(`the row broke off: ${error instanceof Error ? error.message : error}`);
    scene.verdicts.atMost('steps that broke off', 1, 0, '');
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
  return scene.report(memoryLimitMib ?? MEMORY_LIMIT_MIB);
}
