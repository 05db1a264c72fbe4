import type { ArchivedTable, ArchiveIndex, Head, HeadSettings, Run } from '../../backup/index.ts';
import {
  archiveFolder,
  DAY_MS,
  DamagedError,
  definitionOf,
  Folder,
  headsFolder,
  isRestorableTo,
  needsBase,
  ownerOf,
  ownerOfCopy,
  putBase,
  RECOVERY_DAYS_MAX,
  RunWriter,
  randomHex,
  settingsOf,
  windowsOf,
  withLoss,
  withoutExpired,
} from '../../backup/index.ts';
import { Turns } from '../../budgets/index.ts';
import type {
  ArchivePointer,
  BackupState,
  ClusterMap,
  Command,
  FileRef,
  Table,
  TableArchive,
  TableCopy,
} from '../../controller/index.ts';
import { backupsOf, isCopied } from '../../controller/index.ts';
import type { ArchiveReport } from '../../monitor/index.ts';
import type { JobContext } from '../job-context.ts';
import type { GroupSurvey } from './group-survey.ts';
import type { Drained } from './journal-drain.ts';
import { drainJournals } from './journal-drain.ts';

/** So many tables are read and uploaded at a time. */
const TABLES_MAX = 4;

/** The archives as of a head that the controller has committed. */
export interface ArchiveSnapshot {
  readonly name: string;
  /** Undefined before the first round. */
  readonly head: Head | undefined;
  readonly settings: string;
  /** By the ids of the archives. */
  readonly indexes: ReadonlyMap<number, ArchiveIndex>;
}

/** The result of a merge: the run that replaces others, or the one that has turned out to be damaged. */
export type MergeResult = { readonly archive: number } & (
  | { readonly inputs: readonly Run[]; readonly output: Run }
  | { readonly damaged: Run }
);

export interface RoundInput {
  readonly before: ArchiveSnapshot;
  readonly map: ClusterMap;
  readonly survey: GroupSurvey;
  readonly merges: readonly MergeResult[];
  /** The time of day, and one that is safe for deleting. 0 if there is none. */
  readonly now: number;
  readonly confirmed: number;
  /** The beginning of the names of new files. They are no garbage until the round has ended. */
  readonly newOwner: (kind: string) => string;
}

type Advance = Command<'archive-advanced'>;

/** One round of the archives: it uploads what has changed in each table, and then the next head. It changes nothing else. */
export class ArchiveRound {
  readonly begun: Advance['begun'][number][] = [];
  readonly ended: number[] = [];
  readonly restorable: number[] = [];
  readonly drained: number[] = [];
  readonly positions: Drained['positions'][number][] = [];
  readonly reports: ArchiveReport[] = [];
  /** The names of the tables that have lost changes. */
  readonly gaps: string[] = [];
  readonly #context: JobContext;
  readonly #input: RoundInput;
  readonly #folder: Folder;
  readonly #indexes = new Map<number, ArchiveIndex>();
  #listed: Promise<ReadonlySet<string>> | undefined;

  constructor(context: JobContext, input: RoundInput) {
    this.#context = context;
    this.#input = input;
    this.#folder = new Folder(context.backups.catalogue.access, archiveFolder(input.before.name));
  }

  async run(): Promise<ArchiveSnapshot & { readonly pointer: ArchivePointer }> {
    const { before, map, now, newOwner } = this.#input;
    const { access } = this.#context.backups.catalogue;
    const known = new Map(before.head?.tables.map((entry) => [entry.id, entry]));
    const turns = new Turns(TABLES_MAX);
    const tasks: Promise<ArchivedTable | undefined>[] = [];
    for (const table of map.tables) {
      const { archive } = table;
      if (!archive) continue;
      const entry = known.get(archive.id);
      known.delete(archive.id);
      tasks.push(turns.run(() => this.#advance(table, archive, entry)));
    }
    const live = new Set(map.tables.map(({ archive }) => archive?.id));
    const gone = backupsOf(map).deleted.filter(({ id }) => !live.has(id));
    for (const { id } of gone) if (!known.has(id)) this.drained.push(id);
    for (const entry of known.values())
      tasks.push(
        turns.run(() =>
          this.#afterDeletion(
            entry,
            gone.find(({ id }) => id === entry.id),
          ),
        ),
      );
    // No upload may outlast the round, after which its files count as garbage.
    await Promise.allSettled(tasks);
    const tables = (await Promise.all(tasks)).flatMap((entry) => entry ?? []);

    const unarchived = map.tables
      .filter(
        ({ archive, indexOf, status }) => !archive && indexOf === undefined && status === 'ACTIVE',
      )
      .map(({ spec }) => spec.name);
    const contents: HeadSettings = { ...settingsOf(map), unarchived };
    const settings = JSON.stringify(contents);
    const file =
      before.head && settings === before.settings
        ? before.head.settings
        : await this.#folder.putDocument(newOwner('settings'), contents);
    const head = {
      clusterId: map.clusterId,
      number: (before.head?.number ?? 0) + 1,
      time: now,
      settings: file,
      tables,
    };
    const pointer = {
      name: before.name,
      head: `${String(head.number).padStart(12, '0')}-${randomHex(access.random, 4)}`,
    };
    await new Folder(access, headsFolder(before.name)).putRoot(pointer.head, head);
    return { name: before.name, head, settings, indexes: this.#indexes, pointer };
  }

  async #advance(
    table: Table,
    archive: TableArchive,
    entry: ArchivedTable | undefined,
  ): Promise<ArchivedTable> {
    const { before, survey, now } = this.#input;
    const definition = definitionOf(table);
    const old = before.indexes.get(archive.id) ?? {
      table: definition,
      bases: [],
      runs: [],
      lostUpTo: 0,
    };
    const isSame = JSON.stringify(old.table) === JSON.stringify(definition);
    let sealed = entry?.sealed ?? 0;
    let { index, silent } = await this.#withChanges(
      archive.id,
      isSame ? old : { ...old, table: definition },
      sealed,
    );
    const resolved =
      silent === undefined ? survey.resolved(table, archive) : `group ${silent} does not answer`;
    const obstacle =
      typeof resolved === 'string'
        ? resolved
        : resolved.stamp <= sealed
          ? `shard ${resolved.lowest} waits for a transaction`
          : null;
    if (typeof resolved !== 'string') sealed = Math.max(sealed, resolved.stamp);

    let pending = sealed;
    const copy = table.copies?.find((one) => one.kind === 'base');
    if (copy?.kind === 'base') {
      const isUseless = copy.folder !== this.#folder.path || copy.after < index.lostUpTo;
      if (isUseless || isCopied(copy.parts)) this.ended.push(copy.id);
      else pending = copy.after;
      if (!isUseless && isCopied(copy.parts)) index = await this.#withBase(index, copy);
    } else if (
      table.status === 'ACTIVE' &&
      sealed > 0 &&
      sealed >= index.lostUpTo &&
      needsBase(index, sealed, this.#context.thresholds)
    ) {
      this.begun.push({ archive: archive.id, folder: this.#folder.path, after: sealed });
    }

    const { uuid, createdAt, spec } = table;
    const names = { id: archive.id, name: spec.name, uuid, createdAt };
    const next = await this.#entryOf(names, index, {
      sealed,
      pending,
      known: entry?.index,
      periodEnd: this.#input.confirmed,
    });
    const isRestorable = isRestorableTo(next, sealed);
    if (isRestorable && !archive.isRestorable) this.restorable.push(archive.id);
    if (table.status === 'ACTIVE')
      this.reports.push({
        table: spec.name,
        completeAt: sealed > 0 ? Math.floor(sealed / 1000) : now,
        isRestorable,
        obstacle,
      });
    return next;
  }

  /** The archive of a table that is gone stays for 35 days. One that was switched off has no `deletion`, and ends at once. */
  async #afterDeletion(
    entry: ArchivedTable,
    deletion: BackupState['deleted'][number] | undefined,
  ): Promise<ArchivedTable | undefined> {
    const { before, survey, confirmed } = this.#input;
    const old = before.indexes.get(entry.id);
    if (!old || (!deletion && (entry.deletedAt === undefined || isExpired(entry, confirmed))))
      return undefined;
    if (!deletion) {
      this.#indexes.set(entry.id, old);
      return entry;
    }
    const { index, silent = survey.silentAmong(deletion.groups) } = await this.#withChanges(
      entry.id,
      old,
      entry.sealed,
    );
    const isFinal = silent === undefined;
    // Nothing changes any more, so that the archive is complete up to any stamp.
    const stamps = [
      1000 * deletion.time,
      ...index.runs.map(({ lastStamp }) => lastStamp),
      ...index.bases.map(({ from }) => from),
    ];
    const sealed = isFinal ? stamps.reduce((a, b) => Math.max(a, b), entry.sealed) : entry.sealed;
    const next = await this.#entryOf(entry, index, {
      sealed,
      pending: sealed,
      known: entry.index,
      periodEnd: Math.min(confirmed, deletion.time),
    });
    if (!isFinal) return next;
    this.drained.push(entry.id);
    return { ...next, deletedAt: deletion.time };
  }

  /** The index with the records of the journals, and with the results of merges. */
  async #withChanges(archive: number, old: ArchiveIndex, sealed: number) {
    const { survey, merges, newOwner } = this.#input;
    const newWriter = () =>
      new RunWriter(this.#folder, newOwner('run'), this.#context.thresholds.backupFileBytes);
    const { runs, positions, lostUpTo, silent } = await drainJournals(
      this.#context,
      survey.segmentsOf(archive),
      newWriter,
    );
    for (const position of positions) this.positions.push(position);
    let index = runs.length > 0 ? { ...old, runs: [...old.runs, ...runs] } : old;
    if (lostUpTo > 0) index = withLoss(index, sealed, lostUpTo);
    for (const merge of merges)
      if (merge.archive === archive) index = withMerge(index, merge, sealed);
    if (index.lostUpTo > old.lostUpTo) this.gaps.push(old.table.spec.name);
    return { index, silent };
  }

  /** A copy whose files are not all there is given up, so that the next round begins another. */
  async #withBase(
    index: ArchiveIndex,
    copy: TableCopy & { readonly kind: 'base' },
  ): Promise<ArchiveIndex> {
    const owner = ownerOfCopy(copy);
    this.#listed ??= this.#namesOfBases();
    try {
      const base = await putBase(this.#folder, owner, copy.parts, await this.#listed);
      const from = copy.parts.reduce((highest, { stamp }) => Math.max(highest, stamp), copy.after);
      return { ...index, bases: [...index.bases, { ...base, owner, after: copy.after, from }] };
    } catch (error) {
      if (!(error instanceof DamagedError)) throw error;
      this.#context.runner.failed(error);
      return index;
    }
  }

  async #namesOfBases(): Promise<ReadonlySet<string>> {
    const owners = new Set(
      this.#input.map.tables.flatMap(({ copies = [] }) => copies.map(ownerOfCopy)),
    );
    const names = new Set<string>();
    for await (const name of this.#folder.names()) if (owners.has(ownerOf(name))) names.add(name);
    return names;
  }

  /** Drops what is older than the recovery period, and uploads the index if it has changed. */
  async #entryOf(
    { id, name, uuid, createdAt }: Pick<ArchivedTable, 'id' | 'name' | 'uuid' | 'createdAt'>,
    changed: ArchiveIndex,
    {
      sealed,
      pending,
      known,
      periodEnd,
    }: {
      readonly sealed: number;
      readonly pending: number;
      readonly known: FileRef | undefined;
      readonly periodEnd: number;
    },
  ): Promise<ArchivedTable> {
    const { before, newOwner } = this.#input;
    const earliest =
      1000 * Math.max(0, periodEnd - (changed.table.recoveryDays ?? RECOVERY_DAYS_MAX) * DAY_MS);
    const index = withoutExpired(changed, earliest, sealed, pending);
    const file =
      known && index === before.indexes.get(id)
        ? known
        : await this.#folder.putDocument(newOwner('index'), index);
    this.#indexes.set(id, index);
    const bytes = index.bases.at(-1)?.bytes ?? 0;
    return {
      id,
      name,
      uuid,
      createdAt,
      index: file,
      sealed,
      windows: windowsOf(index, sealed, earliest),
      bytes,
    };
  }
}

/** A merge has no effect if one of its runs has left the index meanwhile. */
function withMerge(index: ArchiveIndex, merge: MergeResult, sealed: number): ArchiveIndex {
  const gone = 'output' in merge ? merge.inputs : [merge.damaged];
  const runs = index.runs.filter((run) => !gone.includes(run));
  if (runs.length + gone.length !== index.runs.length) return index;
  if ('output' in merge) return { ...index, runs: [...runs, merge.output] };
  const { firstStamp, lastStamp } = merge.damaged;
  return withLoss({ ...index, runs }, Math.min(sealed, firstStamp - 1), lastStamp);
}

/** Whether the archive of a deleted table has been kept for long enough. */
export function isExpired({ deletedAt }: ArchivedTable, now: number): boolean {
  return deletedAt !== undefined && now > deletedAt + RECOVERY_DAYS_MAX * DAY_MS;
}
