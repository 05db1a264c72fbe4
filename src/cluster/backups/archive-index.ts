import { toMs } from '../../base/ports/index.ts';
import type { BackupThresholds } from '../../state/controller/index.ts';
import { type ArchiveIndex, DAY_MS, RECOVERY_DAYS_MAX, type Run, type Window } from './format.ts';
import { undosFrom } from './settings-history.ts';

// The rules by which the index of a table's archive changes. All functions are pure.

/** The number of runs of similar size that are merged into one. */
const FAN_IN = 8;
/** Runs up to this size count as equally small. */
const SMALL_RUN_BYTES = 64 * 1024;
/** Larger runs stay as they are, so that no merge takes very long. */
const MERGED_RUN_BYTES_MAX = 1024 ** 3;

/** The timestamps to which the table can be restored, if its index is complete up to `resolved`. */
export function windowsOf(
  { bases, ambiguous = [] }: ArchiveIndex,
  resolved: number,
  earliest: number,
): Window[] {
  const windows: Window[] = [];
  for (const { from, until = resolved } of bases) {
    if (Math.max(from, earliest) > until) continue;
    const last = windows.at(-1);
    if (last && from <= last[1]) windows[windows.length - 1] = [last[0], Math.max(last[1], until)];
    else windows.push([Math.max(from, earliest), until]);
  }
  return ambiguous.reduce((rest, gap) => rest.flatMap((window) => around(window, gap)), windows);
}

/** The parts of a window that remain after removing the timestamps inside a gap. */
function around([from, until]: Window, [before, after]: Window): Window[] {
  const parts: Window[] = [
    [from, Math.min(until, before)],
    [Math.max(from, after), until],
  ];
  return parts.filter(([first, last]) => first <= last);
}

/** Stops offering the timestamps between `before` and `after` (P17). No changes are missing, so no new base is needed. */
export function withAmbiguous(index: ArchiveIndex, [before, after]: Window): ArchiveIndex {
  const { ambiguous: old = [] } = index;
  const joined = old.filter(([first, last]) => first <= after && before <= last);
  const gap = [
    Math.min(before, ...joined.map(([first]) => first)),
    Math.max(after, ...joined.map(([, last]) => last)),
  ] as const;
  const ambiguous = [...old.filter((one) => !joined.includes(one)), gap];
  return { ...index, ambiguous: ambiguous.sort((a, b) => a[0] - b[0]) };
}

/** Whether some base, or the one that is being copied after the timestamp `pending`, needs the changes that are made from now on. */
export function needsChanges({ bases }: ArchiveIndex, pending: number | undefined): boolean {
  return pending !== undefined || bases.some(({ until }) => until === undefined);
}

/**
 * Whether a base can have `after`. The changes that no base needed were skipped, and an older change of the same key in a run would
 * override the item of the base (P5). Therefore it must begin after all skipped changes. `skippedTo` bounds their timestamps, if the
 * groups are known to have dropped them.
 */
export function mayBeginBase(
  index: ArchiveIndex,
  after: number,
  skippedTo: number | undefined,
): boolean {
  if (after === 0 || after < index.lostUpTo) return false;
  return needsChanges(index, undefined) || (skippedTo !== undefined && skippedTo <= after);
}

/** Drops a base or a run whose files are damaged, and with it the timestamps that need it (P20). */
export function withoutDamaged(index: ArchiveIndex, owner: string, resolved: number): ArchiveIndex {
  const run = index.runs.find((one) => one.owner === owner);
  if (run) {
    const runs = index.runs.filter((one) => one !== run);
    return withLoss({ ...index, runs }, Math.min(resolved, run.firstStamp - 1), run.lastStamp);
  }
  const bases = index.bases.filter((base) => base.owner !== owner);
  return bases.length === index.bases.length ? index : { ...index, bases };
}

/** Changes after `intact` and up to `upTo` may be lost. The window ends there, and the next one begins with a newer base (P6). */
export function withLoss(index: ArchiveIndex, intact: number, upTo: number): ArchiveIndex {
  const bases = index.bases
    .map((base) =>
      base.after < upTo ? { ...base, until: Math.min(base.until ?? intact, intact) } : base,
    )
    .filter(({ from, until = from }) => from <= until);
  return { ...index, bases, lostUpTo: Math.max(index.lostUpTo, upTo) };
}

/**
 * Drops the bases and runs that no timestamp from `earliest` on needs. `pending` is the `after` of the base that is being copied, or else the
 * lowest that the next one can have. Returns the same index if nothing is dropped.
 */
export function withoutExpired(
  index: ArchiveIndex,
  earliest: number,
  resolved: number,
  pending: number,
): ArchiveIndex {
  const bases = index.bases.filter((base, i) => {
    const next = index.bases[i + 1];
    const isReplaced =
      next && next.until === base.until && next.from <= Math.min(earliest, resolved);
    return !isReplaced && (base.until ?? earliest) >= earliest;
  });
  const isNeeded = ({ firstStamp, lastStamp }: Run) =>
    lastStamp > pending ||
    bases.some(({ after, until = firstStamp }) => lastStamp > after && firstStamp <= until);
  const runs = index.runs.filter(isNeeded);
  const ambiguous = index.ambiguous?.filter(([, after]) => after > earliest);
  const earlier = undosFrom(index.earlier, earliest);
  const isSame =
    bases.length === index.bases.length &&
    runs.length === index.runs.length &&
    ambiguous?.length === index.ambiguous?.length &&
    earlier === index.earlier;
  return isSame ? index : { ...index, bases, runs, ambiguous, earlier };
}

/**
 * Whether a new base is due: there is none for the present window, the changes outweigh it, or it is so old that it would keep deleted
 * items for much longer than the recovery period.
 */
export function needsBase(
  { bases, runs, table }: ArchiveIndex,
  resolved: number,
  { rebaseBytes, rebaseMs }: Pick<BackupThresholds, 'rebaseBytes' | 'rebaseMs'>,
): boolean {
  const base = bases.at(-1);
  if (!base || base.until !== undefined) return true;
  const changed = runs.reduce((sum, run) => sum + (run.lastStamp > base.after ? run.bytes : 0), 0);
  const ageMs = toMs(resolved - base.from);
  if (changed > Math.max(base.bytes, rebaseBytes) && ageMs >= rebaseMs) return true;
  return changed > 0 && ageMs > ((table.recoveryDays ?? RECOVERY_DAYS_MAX) * DAY_MS) / 2;
}

/**
 * The sets of runs that are worth merging: those of one size class between two bases. A restore then reads a number of runs that grows only
 * with the logarithm of their size, and a run expires with its base.
 */
export function runsToMerge({ bases, runs }: Pick<ArchiveIndex, 'bases' | 'runs'>): Run[][] {
  const due: Run[][] = [];
  const classes = new Map<string, Run[]>();
  for (const run of runs) {
    if (run.bytes > MERGED_RUN_BYTES_MAX) continue;
    let size = 0;
    for (let bytes = SMALL_RUN_BYTES; bytes < run.bytes; bytes *= FAN_IN) size++;
    const name = `${size} ${bases.findLastIndex(({ after }) => after < run.lastStamp)}`;
    const others = classes.getOrInsert(name, []);
    if (others.push(run) === FAN_IN) due.push(others.splice(0));
  }
  return due;
}

/** The name prefixes of all files that an index references, except for the data files of joined runs. */
export function referencedOwners({ bases, runs }: ArchiveIndex): string[] {
  return [...bases, ...runs].map(({ owner }) => owner);
}
