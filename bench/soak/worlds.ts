/**
 * `npm run soak -- --hours H` or `-- --seeds N` simulates worlds with all faults, one seed after the other on all cores. A failure is
 * printed at once, with the command that repeats it, and is kept in a file. At the end it prints how often each event happened.
 * With `--released` all worlds begin with nodes of the last released build, which are
 * upgraded; `--level` names an earlier one by its level. With `--never-upgraded` that build runs in the place of the present one. With
 * `--released --midway` the level rises in the middle of the faults, beside moves, streams and backups. With
 * `--transactions` most requests are transactions, from the beginning on. With `--large` all worlds have large items, not one in four.
 * With `--bulk` all worlds have imports, restores and backfills. With `--gathered` all worlds gather the changes for global indexes at any rate.
 * With `--as-if-large` all worlds take the paths of a large cluster: batches, gathered maps, tiny messages, rosters in two files and quiet links.
 * With `--shared-archive` all worlds have archives and exports, whose work the nodes share however small it is, and some tasks are late.
 * With `--workers` all worlds have bulk work and few clients, and their workers are late, starve and die.
 * With `--divided-keys` all worlds split the partition keys of global indexes, and move and merge their parts.
 * With `--five` all worlds have five or six hosts, and change between three and five replicas.
 * With `--emptied` all nodes have `--join` and `--replace-self`, and any hosts but one start with empty volumes now and then.
 * With `--trusting` an operator stops a host three times in each world, if the product allows it. Half of these worlds have hosts with several nodes.
 * With `--deletions` all worlds delete tables and indexes, and create them again.
 * With `--backups` the seeds of worlds without backups are skipped, and do not count. With `--outside` all worlds have wrong clocks, stores
 * and directories, which one in seven has without any of these flags. With `--regions` all worlds are three regions with a global table.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { BUGGIFY_SITES } from '../../src/base/ports/index.ts';
import { FAULTS, MISHAP_KINDS } from '../../src/sim/index.ts';
import { SimRandom } from '../../src/sim/random.ts';
import { drawBackups } from '../../src/sim/run/drawn.ts';
import {
  LAST_RELEASED,
  RELEASED,
  type ReleasedLevel,
  releasedTree,
} from '../../test/support/released.ts';
import { giveUp, onFirstSignal } from '../harness/processes.ts';
import type { WorldKind, WorldResult } from './worlds-child.ts';

const CHILD = join(import.meta.dirname, 'worlds-child.ts');
const PROGRESS_MS = 30_000;
const GATHERED = ['jobs: changes for indexes are gathered'] as const;
const AS_IF_LARGE = [
  'controller: reports are gathered',
  'controller: maps are gathered',
  'controller: small messages',
  'node: the roster counts as large',
  'jobs: every table counts as wide',
  'link: quiet in a small cluster',
] as const;
const SHARED_ARCHIVE = [
  'jobs: all work of the archive is shared',
  'jobs: a task of the archive is late',
] as const;
const WORKERS = ['workers: a worker is late', 'workers: a worker dies'] as const;
/** Only few worlds take these paths. In a run with many seeds, each of them should occur. */
const RARE = [
  ...FAULTS.map((kind) => `fault: ${kind}`),
  ...MISHAP_KINDS.map((kind) => `outside: ${kind}`),
  // Only the worlds of a mutant ask for the first, and those of `--workers` for the others.
  ...BUGGIFY_SITES.filter(
    (site) => site !== 'node: no map comes for a while' && !site.startsWith('workers:'),
  ).map((site) => `buggify: ${site}`),
  'a log ended in a torn write',
  'a snapshot was installed',
  'a replica went into quarantine',
  'a replica in quarantine began anew',
  'a disk was full',
  'a disk had room again',
  'a node left leading to others',
  'a node joined',
  'a host was allowed to stop',
  'a noisy table was throttled',
  'a quiet table was served',
  'a drained node was removed',
  'a lost node was replaced',
  'nodes were forgotten',
  'a hole was reopened',
  'a key that spans shards was read in full',
  'network: a bit was wrong',
  'network: a connection was reset',
  'network: a parcel took long',
  'network: a parcel was lost',
  'processes that ended by themselves',
  'raft: conflicts',
  'raft: elections',
  'raft: append-response, refusing',
  'raft: pre-vote-response, refusing',
  'raft: read-index-response, refusing',
  'raft: snapshot-request',
  'raft: timeout-now',
  'raft: vote-response, refusing',
];

/** The result of a world that ended its process. */
const CRASHED = {
  outcome: 'crash',
  wrong: ['its process ended'],
  simulatedMs: 0,
  trace: '',
  occurred: [],
} as const;

export async function worlds(): Promise<boolean> {
  const { values } = parseArgs({
    options: {
      hours: { type: 'string' },
      seeds: { type: 'string' },
      from: { type: 'string', default: '1' },
      minutes: { type: 'string', default: '1' },
      keep: { type: 'string', default: 'failed-worlds.jsonl' },
      transactions: { type: 'boolean', default: false },
      large: { type: 'boolean', default: false },
      bulk: { type: 'boolean', default: false },
      deletions: { type: 'boolean', default: false },
      'divided-keys': { type: 'boolean', default: false },
      five: { type: 'boolean', default: false },
      trusting: { type: 'boolean', default: false },
      emptied: { type: 'boolean', default: false },
      gathered: { type: 'boolean', default: false },
      'as-if-large': { type: 'boolean', default: false },
      workers: { type: 'boolean', default: false },
      'shared-archive': { type: 'boolean', default: false },
      midway: { type: 'boolean', default: false },
      released: { type: 'boolean', default: false },
      'never-upgraded': { type: 'boolean', default: false },
      level: { type: 'string', default: `${LAST_RELEASED}` },
      outside: { type: 'boolean', default: false },
      backups: { type: 'boolean', default: false },
      regions: { type: 'boolean', default: false },
    },
  });
  const hours = Number(values.hours ?? Number.POSITIVE_INFINITY);
  const seeds = Number(values.seeds ?? Number.POSITIVE_INFINITY);
  if (!(hours > 0) || !(seeds > 0)) giveUp('--hours and --seeds are above 0');
  const level = Number(values.level) as ReleasedLevel;
  if (!(level in RELEASED)) giveUp(`--level is one of ${Object.keys(RELEASED).join(', ')}`);
  const kind: WorldKind = {
    minutes: Number(values.minutes),
    transactions: values.transactions,
    large: values.large,
    bulk: values.bulk,
    workers: values.workers,
    deletions: values.deletions,
    five: values.five,
    emptied: values.emptied,
    trusting: values.trusting,
    archives: values['shared-archive'],
    sites: [
      ...(values['shared-archive'] ? SHARED_ARCHIVE : []),
      ...(values.workers ? WORKERS : []),
      ...(values.gathered ? GATHERED : []),
      ...(values['as-if-large'] ? AS_IF_LARGE : []),
    ],
    dividesKeys: values['divided-keys'],
    midway: values.midway,
    regions: values.regions,
    released: values.released && !values['never-upgraded'] ? level : undefined,
    build: values['never-upgraded'] ? level : undefined,
  };
  const flags: string[] = (
    [
      'released',
      'midway',
      'never-upgraded',
      'transactions',
      'large',
      'bulk',
      'deletions',
      'divided-keys',
      'five',
      'emptied',
      'trusting',
      'gathered',
      'as-if-large',
      'shared-archive',
      'workers',
      'outside',
      'regions',
    ] as const
  ).filter((flag) => values[flag]);
  if (values.regions && (flags.length > 1 || values.backups))
    giveUp('--regions goes with no other kind of worlds');
  if (kind.released ?? kind.build) {
    flags.push(`level ${level}`);
    // Otherwise each child would build it.
    releasedTree(RELEASED[level]);
  }
  const began = performance.now();
  const until = began + hours * 3_600_000;
  const occurred = new Map<string, number>();
  let next = Number(values.from);
  let [begun, done, simulatedMs, failed] = [0, 0, 0, 0];
  let isStopped = false;
  onFirstSignal(() => {
    isStopped = true;
    console.log('the worlds under way are the last ones');
  });

  const isOutside = (seed: number) =>
    values.outside || (flags.length === 0 && !values.backups && seed % 7 === 0);
  const take = (result: WorldResult) => {
    done++;
    simulatedMs += result.simulatedMs;
    for (const [what, count] of result.occurred) {
      occurred.set(what, (occurred.get(what) ?? 0) + count);
    }
    if (result.outcome === 'clean') return;
    failed++;
    console.log(`seed ${result.seed}: ${result.outcome}: ${result.wrong[0]?.split('\n')[0]}`);
    console.log(
      flags.length === 0
        ? `  flotilla sim --seed ${result.seed} --nodes ${result.nodes} --minutes ${values.minutes}${isOutside(result.seed) ? ' --outside' : ''}`
        : `  npm run soak -- --seeds 1 --from ${result.seed} --minutes ${values.minutes} --${flags.join(' --')}`,
    );
    appendFileSync(values.keep, `${JSON.stringify(result)}\n`);
  };
  const tell = () => {
    const seconds = (performance.now() - began) / 1000;
    const rate = (simulatedMs / 1000 / seconds).toFixed(1);
    console.log(
      `${done} worlds in ${(seconds / 60).toFixed(1)} minutes, ${failed} failed; ${rate} simulated seconds a second`,
    );
  };
  const ticker = setInterval(tell, PROGRESS_MS);
  await Promise.all(
    Array.from({ length: availableParallelism() }, async () => {
      let runner = new Runner(kind);
      while (begun < seeds && performance.now() < until && !isStopped) {
        const seed = next++;
        if (values.backups && !drawBackups(new SimRandom(seed, 'backups')).storeMoods) continue;
        begun++;
        // There are three worlds with three nodes for each one with five, because a majority is lost most easily with three.
        const [usual, more] = values.five ? [5, 6] : [3, 5];
        const nodes = seed % 4 === 0 ? more : usual;
        const result = await runner.run(seed, nodes, isOutside(seed));
        // The signal may have ended the child, too.
        if (!result && isStopped) break;
        if (!result) runner = new Runner(kind);
        take(result ?? { seed, nodes, ...CRASHED });
      }
      runner.end();
    }),
  );
  clearInterval(ticker);
  tell();
  for (const [what, count] of [...occurred].sort(([a], [b]) => (a < b ? -1 : 1))) {
    console.log(`${String(count).padStart(10)}  ${what}`);
  }
  const never = (values.regions ? [] : RARE).filter((what) => !occurred.has(what));
  if (never.length > 0) console.log(`never occurred: ${never.join(', ')}`);
  return failed === 0;
}

/** A process that runs one world after the other. */
class Runner {
  readonly #child: ChildProcess;
  readonly #answers: AsyncIterator<string>;

  constructor(kind: WorldKind) {
    const child = spawn(process.execPath, [CHILD, JSON.stringify(kind)], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#child = child;
    this.#answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  }

  /** Undefined if the world has ended the process, which has printed the reason itself. */
  async run(seed: number, nodes: number, isOutside: boolean): Promise<WorldResult | undefined> {
    this.#child.stdin?.write(`${seed} ${nodes}${isOutside ? ' outside' : ''}\n`);
    const { value, done } = await this.#answers.next();
    return done ? undefined : (JSON.parse(value) as WorldResult);
  }

  end(): void {
    this.#child.stdin?.end();
  }
}
