import { join } from 'node:path';
import { CHRT } from '../../harness/needs.ts';
import { someOf } from '../../harness/options.ts';
import { refuse } from '../../harness/processes.ts';
import { median } from '../../harness/ratios.ts';
import { inRounds } from '../../harness/rounds.ts';
import { SERVERS } from '../../harness/run.ts';
import type { RunOf, Scenario } from '../../harness/scenario.ts';
import { Orders } from '../large/orders.ts';
import { writeObjects } from '../objects.ts';
import { JOBS } from './jobs.ts';
import { playRound, type Row, type Setup, UNITS } from './round.ts';

const OBJECTS = 36;
/** The limits of a job's p99 over the calm one, and of its time and its processor time over those of the other build. */
const FACTORS_MAX = { ratio: 3, seconds: 1.15, processor: 1.1 };

const DEFAULTS = {
  rows: someOf(JOBS, []),
  items: 150_000,
  nodes: 1,
  rate: 400,
  clients: 0,
  quota: 0,
  every: 60,
  limit: 600,
  rounds: 1,
  seconds: 5,
  'warm-up': 10,
  compare: '',
  ...SERVERS,
};

export const background: Scenario<typeof DEFAULTS> = {
  about:
    'What clients notice of [a backup and other jobs](#background-work), and what these cost beside them. The p99 of puts should at most triple.',
  defaults: DEFAULTS,
  tiny: [
    '--items 500 --rate 100 --seconds 1 --warm-up 1',
    '--rows scheduled,move --nodes 3 --clients 4 --quota 100 --items 500 --seconds 1 --warm-up 1',
  ],
  needs: [CHRT],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { rows, items, nodes, rate, clients, quota, every, limit, rounds, seconds } = run.options;
  if (nodes !== 1 && nodes !== 3) refuse('--nodes takes 1 or 3');
  if (quota) run.need('root');
  const isStarved = clients > 0 || quota > 0;
  const jobs = JOBS.filter((job) =>
    rows.length > 0 ? rows.includes(job) : job !== 'scheduled' || isStarved,
  );
  const [orders, bucket] = [new Orders(items), join(run.directory, 'bucket')];
  await writeObjects(
    bucket,
    { items, objects: OBJECTS },
    (i) => `{"Item":${orders.at(i).json}}`,
    1,
  );
  const setup: Setup = {
    nodes,
    orders,
    bucket,
    jobs,
    quota,
    repeats: !isStarved,
    pace: clients ? { clients } : { perSecond: rate },
    seconds: { phase: seconds, warmUp: run.options['warm-up'], every, limit },
  };
  const builds = await run.builds();
  const samples = await inRounds(builds, rounds, (build) => playRound(build, run.directory, setup));
  const samplesOf = (row: Row) => samples.map((all) => all.map((round) => round.get(row) ?? {}));
  for (const row of ['calm', 'floor', ...jobs] as const) run.record(row, builds, samplesOf(row));

  for (const job of jobs) {
    const valuesOf = (unit: string, build = 0) =>
      (samplesOf(job)[build] ?? []).map((sample) => sample[unit] ?? Number.NaN);
    const slowest = Math.max(...valuesOf(UNITS.seconds));
    if (job === 'scheduled') run.targets.atMost('the scheduled backup', slowest, every, 's', 1);
    if (isStarved) {
      run.checks.atMost(`${job} ends`, slowest, limit, 's', 1);
      continue;
    }
    const ratio = median(valuesOf(UNITS.ratio));
    run.targets.atMost(`${job}: ${UNITS.ratio}`, ratio, FACTORS_MAX.ratio, '', 2);
    run.targets.equal(`${job}: ${UNITS.failures}`, Math.max(...valuesOf(UNITS.failures)), 0);
    for (const cost of builds[1] ? (['seconds', 'processor'] as const) : []) {
      const factor = median(valuesOf(UNITS[cost])) / median(valuesOf(UNITS[cost], 1));
      const what = `${job}: ${UNITS[cost]} ÷ ${builds[1]?.name}`;
      run.targets.atMost(what, factor, FACTORS_MAX[cost], '', 2);
    }
  }
}
