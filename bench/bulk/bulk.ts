import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Sample } from '../harness/comparison.ts';
import { counts, namesOf, someOf } from '../harness/options.ts';
import { quiet, sleep } from '../harness/proc.ts';
import { giveUp, refuse } from '../harness/processes.ts';
import { median } from '../harness/ratios.ts';
import { inRounds } from '../harness/rounds.ts';
import { BUILDS, PUBLISH, SERVERS } from '../harness/run.ts';
import type { RunOf, Scenario } from '../harness/scenario.ts';
import { latenciesBeside } from '../load/loops.ts';
import { Draws, itemOf } from '../shapes.ts';
import { measureCompaction } from './compaction.ts';
import { BYTES, countCosts, MICROSECONDS } from './cost.ts';
import { documentOf } from './documents.ts';
import { type Bucket, startFlotillaRound } from './flotilla-round.ts';
import { MONGODB_TOOLS, startMongoDbRound } from './mongodb-round.ts';
import { writeObjects } from './objects.ts';
import { MIXES, measureReuse } from './reuse.ts';
import { ROWS, type Round, type Row, STATEMENTS, USUAL } from './round.ts';

/** The row on whose result each one works. The restored table is the neighbour that a deletion must spare. */
const FOLLOWS: Partial<Record<Row, Row>> = {
  restore: 'backup',
  delete: 'restore',
  archive: 'restore',
  instant: 'archive',
  export: 'archive',
  reimport: 'export',
};
const RESTORE_FACTOR_MIN = 2;
const PARQUET_FACTOR_MAX = 1.5;
/** A statement may take this many times as long as in MongoDB. */
const STATEMENT_FACTOR_MAX = 2;
const WARM_UP_ITEMS_MAX = 60_000;
const [NEIGHBOUR_WARM_UP_MS, NEIGHBOUR_MS] = [20_000, 5_000];
/** The least and the desired growth of the rate, as parts of the growth of the cluster. */
const GROWTH = { must: 0.8, aim: 1 };

const DEFAULTS = {
  rows: someOf(namesOf(ROWS), USUAL),
  items: 300_000,
  objects: 36,
  rounds: 3,
  warm: false,
  beside: false,
  compact: false,
  reuse: someOf(namesOf(MIXES), []),
  'reuse-rounds': 30,
  vs: someOf(['mongodb'], []),
  nodes: counts(3),
  share: 0,
  ...BUILDS,
  ...PUBLISH,
  ...SERVERS,
};

export const bulk: Scenario<typeof DEFAULTS> = {
  about:
    '[Work on whole tables](#whole-tables), such as an import, a backup, a restore, a new index, a replaced node and a deletion.',
  defaults: DEFAULTS,
  tiny: [
    '--rows import,json,parquet,backup,replace,index,restore,delete,batches,archive,instant,export,reimport --items 500 --objects 2 --rounds 1',
    '--rows update,erase --items 500 --objects 2 --rounds 1',
    '--reuse queue --reuse-rounds 1 --compact --items 500 --objects 2 --rounds 1',
  ],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { items, objects, rounds, vs, nodes: sizes, share } = run.options;
  if (process.platform !== 'linux') refuse('this benchmark needs /proc');
  if (Math.min(...sizes) < 3) refuse('--nodes takes at least 3');
  if (vs.length > 0 && (share || run.profiler))
    refuse('--vs goes with neither --share nor --profile');
  if (vs.length > 0) run.need(...MONGODB_TOOLS);
  const [ofMongoDb, statements]: [Row[], Row[]] = [[...USUAL, ...STATEMENTS], [...STATEMENTS]];
  if (vs.length > 0 && run.options.rows.some((row) => !ofMongoDb.includes(row)))
    refuse(`MongoDB has only the rows ${ofMongoDb.join()}`);
  if (
    run.options.rows.includes('delete') &&
    statements.some((row) => run.options.rows.includes(row))
  )
    refuse(`the rows ${statements.join()} need the table that the row delete deletes`);
  if (share) run.need('root');
  for (const mix of run.options.reuse) {
    await run.compare(`the file, ${mix}`, await run.builds(), (build) =>
      measureReuse(build, run.directory, mix, run.options['reuse-rounds']),
    );
  }
  if (run.options.compact) {
    const tenth = Math.round(items / 10);
    const tenths = {
      kept: await writeOrders('kept', tenth),
      deleted: await writeOrders('deleted', items - tenth),
    };
    await run.compare('nine tenths deleted, and compacted', await run.builds(), (build) =>
      measureCompaction(build, run.directory, tenths),
    );
  }
  if (run.options.reuse.length > 0 || run.options.compact) return;
  const rows = run.options.rows.filter((row) => !share || row !== 'replace');
  const needed = namesOf(ROWS).filter(
    (row) => row === 'import' || rows.some((one) => needs(one, row)),
  );

  const subjects = [...(await flotillas()), ...(vs.length > 0 ? [await mongoDb()] : [])];
  const samples = await inRounds(subjects, rounds, measureRound);
  for (const row of needed.filter((one) => rows.includes(one))) {
    const ofRow = samples.map((all) => all.map((round) => round.get(row) ?? {}));
    run.record(ROWS[row], subjects, ofRow);
    if (share && sizes.length > 1) judgeGrowth(row, ofRow);
    if (vs.length > 0 && statements.includes(row)) {
      const secondsOf = (at: number) =>
        median((ofRow.at(at) ?? []).map((one) => one['seconds'] ?? 0));
      const what = `${ROWS[row]}, time ÷ that of MongoDB (aim 1)`;
      run.targets.atMost(what, secondsOf(0) / secondsOf(-1), STATEMENT_FACTOR_MAX, '', 2);
    }
  }
  const secondsFor = (row: Row) =>
    median((samples[0] ?? []).map((round) => round.get(row)?.['seconds'] ?? 0));
  if (rows.includes('json') && rows.includes('parquet')) {
    const ratio = secondsFor('parquet') / secondsFor('json');
    run.targets.atMost('time of an export to Parquet ÷ JSON', ratio, PARQUET_FACTOR_MAX, '', 2);
  }
  if (rows.includes('batches') && rows.includes('restore')) {
    const ratio = secondsFor('batches') / secondsFor('restore');
    run.targets.atLeast('rate of a restore ÷ BatchWriteItem', ratio, RESTORE_FACTOR_MIN, '', 2);
  }

  /** The orders are in random order, as those of an export from DynamoDB are to Flotilla. */
  async function writeOrders(
    name: string,
    count: number,
    lineOf = (item: string) => `{"Item":${item}}`,
  ): Promise<Bucket> {
    const folder = join(run.directory, name);
    const numbers = new Draws(-1).shuffled(Array.from({ length: count }, (_, i) => i));
    await writeObjects(folder, { items: count, objects }, (position) =>
      lineOf(JSON.stringify(itemOf('order', numbers[position] ?? 0))),
    );
    return { folder, items: count };
  }

  /** Each build in each size. The present tree comes first. */
  async function flotillas(): Promise<Subject[]> {
    const input = await writeOrders('bucket', items);
    const isWarm = run.options.warm || share > 0;
    const warmUp = isWarm
      ? await writeOrders('warm-up', Math.min(items, WARM_UP_ITEMS_MAX))
      : undefined;
    const setup = { input, warmUp, share, keepsRunning: isWarm || run.profiler !== undefined };
    return (await run.builds()).flatMap((build) =>
      sizes.map((nodes) => ({
        name: sizes.length > 1 ? `${build.name}, ${nodes} nodes` : build.name,
        nodes,
        start: (directory: string) => startFlotillaRound(build, directory, { ...setup, nodes }),
      })),
    );
  }

  async function mongoDb(): Promise<Subject> {
    let inflatedBytes = 0;
    const { folder } = await writeOrders('documents', items, (item) => {
      const line = JSON.stringify(documentOf(item));
      inflatedBytes += Buffer.byteLength(line) + 1;
      return line;
    });
    const firstPort = run.firstPort();
    return {
      name: 'MongoDB',
      nodes: 3,
      start: (directory) => startMongoDbRound(directory, firstPort, { folder, inflatedBytes }),
    };
  }

  async function measureRound({ name, nodes, start }: Subject): Promise<Map<Row, Sample>> {
    const directory = mkdtempSync(join(run.directory, 'round-'));
    const round = await start(directory);
    const measured = new Map<Row, Sample>();
    for (const row of needed) {
      const sample = await measure(row, round, nodes);
      console.log(`${name}: ${ROWS[row]} took ${sample['seconds']?.toFixed(1)} s`);
      measured.set(row, sample);
      const found = await round.count(row);
      const due = row === 'erase' ? 0 : items;
      if (found !== due) giveUp(`${name}: ${ROWS[row]} has ${found} items, and not ${due}`);
    }
    await round.end();
    rmSync(directory, { recursive: true });
    return measured;
  }

  async function measure(row: Row, round: Round, nodes: number): Promise<Sample> {
    const neighbour = run.options.beside && row === 'delete' ? round.neighbour : undefined;
    const p99Beside = async (work: Promise<unknown>) =>
      (neighbour ? await latenciesBeside(work, neighbour) : {})['p99 ms'] ?? Number.NaN;
    if (neighbour) await p99Beside(sleep(NEIGHBOUR_WARM_UP_MS));
    const p99Before = neighbour ? await p99Beside(sleep(NEIGHBOUR_MS)) : Number.NaN;
    if (!neighbour) await quiet(round.pids);
    const [costs, began] = [countCosts(round, items), performance.now()];
    let [seconds, cores, p99] = [0, 0, 0];
    const untilRest = async () => {
      const work = round.work[row]?.() ?? giveUp(`there is no row ${row}`);
      [p99] = await Promise.all([p99Beside(work), work]);
      seconds = (performance.now() - began) / 1000;
      cores = ((costs()[MICROSECONDS] ?? 0) * items) / 1e6 / seconds;
      await quiet(round.pids);
      await round.flush();
      return items;
    };
    await (run.profiler?.measure(ROWS[row], round.pids, untilRest) ?? untilRest());
    const sample = costs();
    return {
      seconds,
      ...sample,
      [BYTES]: (sample[BYTES] ?? 0) - (round.pipedBytes?.[row] ?? 0) / items,
      ...(neighbour && { 'p99 of another table, ms': p99, 'that p99 ÷ before': p99 / p99Before }),
      ...(share > 0 && { '% of the shares used': (100 * cores) / ((share / 100) * nodes) }),
    };
  }

  function judgeGrowth(row: Row, ofRow: readonly (readonly Sample[])[]): void {
    const [fewest, most] = [Math.min(...sizes), Math.max(...sizes)];
    const secondsOf = (nodes: number) =>
      median((ofRow[sizes.indexOf(nodes)] ?? []).map((sample) => sample['seconds'] ?? 0));
    const ratio = secondsOf(fewest) / secondsOf(most);
    const [must, aim] = [(GROWTH.must * most) / fewest, (GROWTH.aim * most) / fewest];
    const what = `${ROWS[row]}, rate of ${most} nodes ÷ ${fewest} (aim ${aim.toFixed(1)})`;
    run.targets.atLeast(what, ratio, must, '', 2);
  }
}

interface Subject {
  readonly name: string;
  readonly nodes: number;
  start(directory: string): Promise<Round>;
}

function needs(row: Row | undefined, earlier: Row): boolean {
  return row !== undefined && (row === earlier || needs(FOLLOWS[row], earlier));
}
