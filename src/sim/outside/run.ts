import { checkOptionNames, type OptionNames } from '../../base/options/index.ts';
import type { BuggifySite } from '../../base/ports/index.ts';
import { definitionFor } from '../backups/ledger.ts';
import { isDone, Requests } from '../clients/requests.ts';
import { increment } from '../counts.ts';
import { errorText } from '../faults/exits.ts';
import { InvariantError } from '../invariants/raft-invariants.ts';
import { SimRandom } from '../random.ts';
import { SimBuggify } from '../run/buggify.ts';
import { type Outcome, type Report, type RunOptions, SHARED_OPTIONS } from '../run/run.ts';
import { SimStore } from '../store/sim-store.ts';
import { World } from '../world.ts';
import { type Day, MISHAPS, type MishapKind } from './mishaps.ts';
import { ReferenceWriter, TABLES } from './reference-writer.ts';
import { RestoreOracle, SCHEDULE } from './restore-oracle.ts';
import { StreamClockCheck } from './stream-clock-check.ts';

export const MISHAP_KINDS = Object.keys(MISHAPS) as readonly MishapKind[];

export interface OutsideOptions extends Omit<RunOptions, 'faults' | 'drawn' | 'released'> {
  /** The external faults that may be drawn. By default, these are all. */
  readonly mishaps?: readonly MishapKind[] | undefined;
  /** The rare events that happen inside the cluster. By default, none does. */
  readonly sites?: readonly BuggifySite[] | undefined;
}

const OPTIONS: OptionNames<OutsideOptions> = { ...SHARED_OPTIONS, mishaps: true, sites: true };

export interface OutsideReport extends Omit<Report, 'drawn'> {
  readonly drawn: { readonly nodes: number; readonly mishaps: readonly MishapKind[] };
}

const MISHAPS_A_MINUTE = 6;
/** An upper bound on the duration of an external fault and the recovery from it. */
const MISHAP_MS_MAX = 600_000;
const THRESHOLDS = {
  archiveMs: 1_000,
  backupFileBytes: 400,
  rebaseBytes: 2_000,
  rebaseMs: 20_000,
  garbageMs: 8_000,
};

/**
 * Runs a world in which the cluster works, and what surrounds it does not: its clocks, its backup store, and the people who copy its
 * directories. A fault that rolls all directories back resets the checks, which rely on logs that never go back. One world in
 * three has a single host, which cannot outvote its clock.
 */
export async function runOutsideWorld(options: OutsideOptions): Promise<OutsideReport> {
  checkOptionNames('runOutsideWorld', options, OPTIONS);
  const { seed, host, software, minutes, mishaps: kinds = MISHAP_KINDS } = options;
  const random = new SimRandom(seed, 'mishaps');
  const nodes = random.once(3) ? 1 : options.nodes;
  const mishaps = Array.from({ length: Math.ceil(MISHAPS_A_MINUTE * minutes) }, () =>
    random.pick(kinds),
  );
  const store = new SimStore(seed);
  const world = new World({
    seed,
    host,
    nodes,
    software,
    store,
    thresholds: THRESHOLDS,
    buggify: new SimBuggify(new SimRandom(seed, 'buggify'), options.sites ?? []).ask,
    isStrict: true,
    onHappening: options.onHappening,
  });
  const { time, chronicle } = world;
  time.onEvent = (owner, kind) =>
    options.onEvent?.({ event: time.events, at: time.now, kind, process: owner?.name });
  const occurred = new Map<string, number>();
  const count = (what: string, times = 1) => increment(occurred, `outside: ${what}`, times);
  const requests = new Requests(world);
  const truth = new ReferenceWriter(world, requests, new SimRandom(seed, 'writer'));
  const offers = new RestoreOracle(world, requests, truth, random, count, store.plain);
  const witnesses = new StreamClockCheck(world, requests, random);
  const day = {
    world,
    store,
    requests,
    random,
    truth,
    offers,
    witnesses,
    tell: (what: string) => chronicle.tell(what),
  };
  const wrong: string[] = [];
  let outcome: Outcome = 'clean';
  try {
    await world.start();
    await world.until(
      () =>
        world.isReady && world.machines.every(({ node }) => node?.map.level === world.newestLevel),
    );
    await world.settle(begin(day), MISHAP_MS_MAX);
    for (const kind of mishaps) {
      chronicle.tell(kind);
      count(kind);
      await world.settle(MISHAPS[kind](day), MISHAP_MS_MAX);
      chronicle.tell('the mishap is over');
      await world.settle(offers.recovered(), MISHAP_MS_MAX);
      await world.settle(
        offers.restoreTo(time.wall - random.between(2_000, Math.min(time.now, 100_000))),
        MISHAP_MS_MAX,
      );
      count('a record of a stream was checked', await world.settle(witnesses.check()));
      options.onProgress?.(time.now);
    }
    await world.settle(truth.pause());
  } catch (error) {
    outcome = error instanceof InvariantError ? 'correctness' : 'crash';
    wrong.push(errorText(error));
  }
  for (const { reason } of world.allMachines.flatMap(({ exits }) => exits)) {
    wrong.unshift(`a process has ended: ${reason}`);
    outcome = 'crash';
  }
  const { events, now: simulatedMs } = time;
  const { outcomes } = requests;
  return {
    outcome,
    seed,
    drawn: { nodes, mishaps },
    wrong,
    last: chronicle.last,
    events,
    simulatedMs,
    trace: world.trace,
    occurred,
    outcomes,
  };
}

/** Makes the tables with their archives, the schedule and the writer. */
async function begin({ world, requests, random, truth, offers }: Day): Promise<void> {
  const insist = async (operation: string, parameters: object) => {
    for (;;) {
      const ending = await requests.call(operation, parameters, random);
      if (isDone(ending)) return;
      await requests.sleep(100);
    }
  };
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true };
  for (const TableName of TABLES) {
    await insist('CreateTable', definitionFor(TableName));
    await insist('UpdateContinuousBackups', { TableName, PointInTimeRecoverySpecification });
  }
  truth.resume();
  await requests.sleep(3_000);
  const recovered = offers.recovered();
  const { backups } = random.pick(world.machines);
  await requests.sleep(10);
  await backups?.command({
    kind: 'schedule-backups',
    request: backups.token(),
    schedule: SCHEDULE,
    time: backups.now(),
  });
  await recovered;
}
