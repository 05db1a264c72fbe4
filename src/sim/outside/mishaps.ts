import { DAY_MS } from '../../cluster/backups/index.ts';
import type { Requests } from '../clients/requests.ts';
import { InvariantError } from '../invariants/raft-invariants.ts';
import type { Backup, Machine } from '../machine.ts';
import type { SimRandom } from '../random.ts';
import type { SimStore } from '../store/sim-store.ts';
import type { World } from '../world.ts';
import type { ReferenceWriter } from './reference-writer.ts';
import { type RestoreOracle, SCHEDULE } from './restore-oracle.ts';
import type { StreamClockCheck } from './stream-clock-check.ts';

/** The context in which an external fault runs. */
export interface Day {
  readonly world: World;
  readonly store: SimStore;
  readonly requests: Requests;
  readonly random: SimRandom;
  readonly truth: ReferenceWriter;
  readonly offers: RestoreOracle;
  readonly witnesses: StreamClockCheck;
  readonly tell: (what: string) => void;
}

const HOUR_MS = 3_600_000;
const ERRORS_MS = [20_000, HOUR_MS, 2 * DAY_MS, 365 * DAY_MS] as const;

/** The ways in which the world outside a cluster is wrong. Each of them resolves when it is over, with all nodes running. */
export const MISHAPS = {
  /** One host of three or more has a wrong clock, while others are down or all restart. */
  async 'one-clock'(day): Promise<void> {
    const { world, random, requests, offers, witnesses } = day;
    if (world.machines.length < 3) return MISHAPS['all-clocks'](day);
    const wrong = random.pick(world.machines);
    wrong.wallErrorMs = drawError(day);
    for (let left = 1 + random.below(3); left > 0; left--) {
      await requests.sleep(random.between(0, 3_000));
      const other = random.pick(world.machines.filter((one) => one !== wrong));
      await restart(day, random.pick([[other], [wrong], world.machines]));
      other.kill();
      await requests.sleep(7_000);
      await witnesses.add();
      const time = world.time.wall;
      await requests.sleep(random.between(0, 3_000));
      await restart(day, [other]);
      await requests.sleep(2_000);
      await offers.restoreTo(time);
    }
    wrong.wallErrorMs = 0;
  },

  /** All clocks are wrong together, as on one host. They jump while the nodes run, or while they are down. */
  async 'all-clocks'(day) {
    const { world, random, requests, offers, witnesses } = day;
    witnesses.forget();
    const began = world.time.wall;
    const setAll = async (errorMs: number, isDown = random.once(2)) => {
      const set = () => {
        for (const machine of world.machines) machine.wallErrorMs = errorMs;
      };
      day.tell(`all clocks are off by ${errorMs} ms${isDown ? ', after a restart' : ''}`);
      return isDown ? restart(day, world.machines, set) : set();
    };
    // A clock that loses seconds while all nodes are down only makes the stop seem shorter.
    const errorMs = drawError(day);
    await setAll(errorMs, (errorMs > 0 || errorMs <= -HOUR_MS) && random.once(2));
    await requests.sleep(random.pick([random.between(0, 6_000), random.between(62_000, 80_000)]));
    await setAll(0, Math.abs(errorMs) >= HOUR_MS && random.once(2));
    await requests.sleep(random.between(1_500, 4_000));
    const time = world.time.wall;
    await requests.sleep(random.between(0, 3_000));
    await offers.restoreTo(time);
    await offers.restoreTo(random.between(began, time));
  },

  /** Files of the store vanish, or change. */
  async 'damage-files'({ store, random, tell }) {
    const { files } = store.plain;
    const kind = random.pick([
      '/base-',
      '/run-',
      '/index-',
      '/settings-',
      '/heads/',
      'backups/',
      'claims/',
    ]);
    const names = [...files.keys()].filter((name) => name.includes(kind));
    for (const name of names.filter((_, i) => i === names.length - 1 || random.once(3))) {
      const bytes = files.get(name) as Uint8Array;
      const at = random.below(bytes.length);
      if (random.once(2)) files.delete(name);
      else
        files.set(
          name,
          random.once(2)
            ? bytes.subarray(0, at)
            : bytes.map((byte, i) => (i === at ? byte ^ 1 : byte)),
        );
    }
    tell(`files with ${kind} are damaged`);
  },

  /** Some files are missing for a while, and then there again. */
  async 'keep-back'({ store, random, requests }) {
    const { files } = store.plain;
    const kept = [...files].filter(() => random.once(8));
    for (const [name] of kept) files.delete(name);
    await requests.sleep(random.between(500, 10_000));
    for (const [name, bytes] of kept) files.set(name, bytes);
  },

  async 'empty-store'({ store }) {
    store.plain.files.clear();
  },

  /** The nodes start before their store is mounted. What they write until then is hidden afterwards. */
  async 'mount-late'(day) {
    const { files } = day.store.plain;
    let hidden: (readonly [string, Uint8Array])[] = [];
    await restart(day, day.world.machines, () => {
      hidden = [...files];
      files.clear();
    });
    await day.requests.sleep(day.random.between(500, 15_000));
    files.clear();
    for (const [name, bytes] of hidden) files.set(name, bytes);
  },

  /** The store is put back to an earlier state. */
  async 'old-store'({ store, random, requests }) {
    const { files } = store.plain;
    const earlier = [...files];
    await requests.sleep(random.between(1_000, 20_000));
    files.clear();
    for (const [name, bytes] of earlier) files.set(name, bytes);
  },

  /** All directories are copied, the cluster keeps running, and the copies are put back. */
  async 'roll-back'(day) {
    const { world, random, requests, truth, offers, witnesses } = day;
    const copies = await copyDirectories(day);
    truth.resume();
    await requests.sleep(random.between(3_000, 25_000));
    await truth.pause();
    witnesses.forget();
    const since = world.time.wall;
    await runOn(day, copies, random.once(2));
    await truth.relearn(since);
    truth.resume();
    await requests.sleep(random.between(1_000, 5_000));
    await offers.restoreTo(random.between(since - 5_000, world.time.wall));
  },

  /** A clone runs on copies of the directories, for long enough to delete what it considers old. Then the original resumes. */
  async clone(day) {
    const { world, store, random, requests, truth, offers } = day;
    const copies = await copyDirectories(day);
    const isLater = random.once(2);
    if (isLater) await requests.sleep(random.between(3_000, 10_000));
    const marks = world.machines.map(({ directoryMarks }) => directoryMarks);
    const originals = await copyDirectories(day, true);
    const before = new Set(store.plain.files.keys());
    // Nothing distinguishes a copy of whole disks from an original that has not run since.
    await runOn(day, copies, !isLater || random.once(2));
    truth.resume(false);
    await requests.sleep((SCHEDULE.keep + 1) * SCHEDULE.everyMs);
    await truth.pause();
    for (const machine of world.machines) machine.kill();
    await requests.sleep(100);
    const lost = [...before].find((name) => !store.plain.files.has(name));
    if (lost !== undefined) throw new InvariantError(`[P19] a clone has deleted ${lost}`);
    const idOf = (name: string) => name.split('/')[1] ?? '';
    const known = new Set([...before].map(idOf));
    for (const name of store.plain.files.keys())
      if (!known.has(idOf(name))) offers.foreign.add(idOf(name));
    for (const [i, machine] of world.machines.entries()) machine.directoryMarks = marks[i] ?? '';
    await runOn(day, originals, false);
    truth.resume();
  },
} as const satisfies Readonly<Record<string, (day: Day) => Promise<void>>>;

export type MishapKind = keyof typeof MISHAPS;

function drawError({ random }: Day): number {
  return random.pick(ERRORS_MS) * random.pick([-1, 1]);
}

/** Stops those of the machines that run, and starts all of them one after the other. */
async function restart(
  day: Day,
  machines: readonly Machine[],
  meanwhile?: () => void,
): Promise<void> {
  const { world, random, requests } = day;
  for (const machine of machines) if (machine.isRunning) machine.kill();
  await requests.sleep(random.between(100, 2_000));
  meanwhile?.();
  const first = random.below(machines.length);
  for (const { name } of [...machines.slice(first), ...machines.slice(0, first)]) {
    world.launch(name);
    await requests.sleep(random.pick([0, random.between(0, 3_000)]));
  }
  while (!world.isReady || machines.some(({ node }) => !node)) await requests.sleep(100);
}

/** Copies all directories at one moment, and leaves the writer paused. Unless the cluster `staysDown`, it runs afterwards. */
async function copyDirectories(day: Day, staysDown = false): Promise<readonly Backup[]> {
  const { world, truth, random, requests } = day;
  await truth.pause();
  const isDown = staysDown || random.once(2);
  if (isDown) for (const machine of world.machines) machine.kill();
  const copies = world.machines.map((machine) => machine.backup());
  // A call to the store that a process has begun may still take effect.
  if (staysDown) await requests.sleep(100);
  else if (isDown) await restart(day, world.machines);
  return copies;
}

/** Restarts all nodes on these directories. A copy of files `hasOtherMarks`, and one of a whole disk does not. */
function runOn(day: Day, copies: readonly Backup[], hasOtherMarks: boolean): Promise<void> {
  return restart(day, day.world.machines, () => {
    for (const [i, machine] of day.world.machines.entries()) {
      machine.restore(copies[i] as Backup);
      if (hasOtherMarks) machine.directoryMarks = `copy-${day.world.time.now}`;
    }
    day.world.checks.reset();
  });
}
