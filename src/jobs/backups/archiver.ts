import type { ArchiveIndex } from '../../backup/index.ts';
import {
  archiveFolder,
  DamagedError,
  Folder,
  headsFolder,
  idOf,
  isDoneIn,
  ownerOf,
  ownerOfCopy,
  ownersOf,
  randomHex,
  sourcesIn,
} from '../../backup/index.ts';
import { Turns } from '../../budgets/index.ts';
import type { ArchivePointer, ClusterMap, GroupId, Table } from '../../controller/index.ts';
import { archivingGroups, backupsOf, isCopied } from '../../controller/index.ts';
import type { ArchiveReport } from '../../monitor/index.ts';
import type { ArchivedPosition, ArchiveState } from '../../store/index.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';
import type { ArchiveSnapshot } from './archive-round.ts';
import { ArchiveRound, isExpired } from './archive-round.ts';
import { Garbage } from './garbage.ts';
import { GroupSurvey } from './group-survey.ts';
import { RunMerger } from './run-merger.ts';

/** After a round that has left a table behind, as while a shard moves, the next one comes after this part of the interval. */
const RETRY_SHARE = 1 / 5;
const LOOK_MS = 1_000;
/** So many rounds may follow each other at once while tables wait for their first bases, with this pause between them. */
const QUICK_ROUNDS = 10;
const QUICK_MS = 40;
const READS_MAX = 8;

type Committed = ArchiveSnapshot & { readonly pointer: ArchivePointer | undefined };

/**
 * On the controller's leader: keeps the archives of the tables that have point-in-time recovery (P5, P6). Each round seals the groups, moves
 * their records to the store, writes a head, and has the controller commit it. Only then do the groups learn that they may trim. Between
 * rounds, small runs are merged and unused files are deleted.
 */
export class Archiver {
  readonly #node: LocalNode;
  readonly #context: JobContext;
  readonly #garbage: Garbage;
  readonly #merger: RunMerger;
  #committed: Committed | undefined;
  /** What the groups have yet to learn. If it is lost, records are archived twice. */
  readonly #archived = new Map<GroupId, ArchivedPosition[]>();
  #highestStamp = 0;
  #roundAt = 0;
  #quickRounds = 0;
  #hasRetried = false;
  #wake: (() => void) | undefined;
  /** The owners of the files that the round in progress is writing. */
  #owners: string[] = [];

  constructor(node: LocalNode, context: JobContext) {
    this.#node = node;
    this.#context = context;
    this.#garbage = new Garbage(context.clock, context.thresholds.garbageMs);
    this.#merger = new RunMerger(node, context);
  }

  run(changed?: readonly Table[]): void {
    const { map, leadsController, monitor } = this.#node;
    if (!map.backups) return;
    if (!leadsController) {
      this.#committed = undefined;
      this.#garbage.forget();
      monitor.backups.archives = [];
      return;
    }
    if (changed?.some(awaitsFirstRound)) {
      this.#quickRounds = QUICK_ROUNDS;
      this.#roundAt = 0;
      this.#wake?.();
    }
    const { runner } = this.#context;
    if (this.#hasWork()) runner.begin('rounds', () => this.#rounds());
    if (!changed && this.#committed?.head && this.#garbage.isDue)
      runner.begin('garbage', () => this.#sweep());
  }

  #hasWork(): boolean {
    const { map, clusterClock } = this.#node;
    const { deleted, archive } = backupsOf(map);
    if (deleted.length > 0 || map.tables.some((table) => table.archive)) return true;
    if (!this.#committed?.head) return archive !== undefined;
    const now = clusterClock.confirmed() ?? 0;
    return this.#committed.head.tables.some(
      (table) => table.deletedAt === undefined || isExpired(table, now),
    );
  }

  async #rounds(): Promise<void> {
    const { clock, thresholds, runner } = this.#context;
    const { backups: monitor } = this.#node.monitor;
    while (this.#node.leadsController && this.#hasWork()) {
      const began = clock.monotonic();
      if (began < this.#roundAt) {
        await this.#sleep(Math.min(this.#roundAt - began, LOOK_MS));
        continue;
      }
      this.#roundAt = began + thresholds.archiveMs;
      const reports = await this.#round().catch((error: unknown) => {
        this.#reportFailure(error instanceof Error ? error.message : String(error));
        this.#roundAt = 0;
        throw error;
      });
      if (reports) monitor.archives = reports;
      else this.#reportFailure('the controller does not answer');
      const isBehind = !reports || reports.some(({ obstacle }) => obstacle !== null);
      this.#hasRetried = isBehind && !this.#hasRetried;
      if (this.#hasRetried)
        this.#roundAt = Math.min(this.#roundAt, began + RETRY_SHARE * thresholds.archiveMs);
      if (this.#quickRounds-- > 0 && reports?.some(({ isRestorable }) => !isRestorable))
        this.#roundAt = 0;
      await runner.pause(QUICK_MS);
    }
  }

  /** Ends early if a table begins to wait. */
  async #sleep(ms: number): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      this.#context.clock.after(ms, resolve);
    });
    await this.#context.runner.pause(0);
  }

  /** The archives stay as far as they were known to be. Those that this leader has never advanced count from now. */
  #reportFailure(obstacle: string): void {
    const { map, monitor, clusterClock } = this.#node;
    const known = new Map(monitor.backups.archives.map((report) => [report.table, report]));
    monitor.backups.archives = map.tables.flatMap(({ archive, spec: { name: table } }) =>
      archive
        ? {
            table,
            completeAt: clusterClock.now(),
            isRestorable: archive.isRestorable,
            ...known.get(table),
            obstacle,
          }
        : [],
    );
  }

  /** Resolves with undefined if nothing is known to be committed. */
  async #round(): Promise<readonly ArchiveReport[] | undefined> {
    const { client, controller, backups, warn } = this.#context;
    const { clusterClock, monitor } = this.#node;
    const map = await client.refreshMap();
    if (!map) return undefined;
    const from = map.backups?.archive;
    const before = await this.#loaded(from);
    if (!this.#hasWork()) return [];
    const survey = await this.#survey(map);
    const merges = this.#merger.results;
    this.#owners = [];
    const newOwner = (kind: string) => {
      const owner = `${kind}-${randomHex(client.random, 8)}`;
      this.#owners.push(owner);
      return owner;
    };
    const round = new ArchiveRound(this.#context, {
      before,
      map,
      survey,
      merges,
      now: clusterClock.now(),
      confirmed: clusterClock.confirmed() ?? 0,
      newOwner,
    });
    const next = await round.run();
    if (!this.#node.leadsController) return undefined;
    const { begun, ended, restorable, drained } = round;
    const outcome = await controller.command({
      kind: 'archive-advanced',
      request: backups.token(),
      from,
      to: next.pointer,
      begun,
      ended,
      restorable,
      drained,
    });
    if (outcome?.kind !== 'done') return undefined;

    this.#committed = next;
    for (const { group, ...position } of round.positions) {
      const others = this.#archived.get(group) ?? [];
      this.#archived.set(group, others);
      others.push(position);
    }
    monitor.backups.gaps += round.gaps.length;
    for (const table of round.gaps)
      warn(
        `the archive of table ${table} has lost changes: it cannot be restored to the time until its next base is copied`,
      );
    this.#merger.committed(next, merges);
    return round.reports;
  }

  /** Reads the archives from the store, unless this node has committed their head itself. */
  async #loaded(pointer: ArchivePointer | undefined): Promise<Committed> {
    const known = this.#committed;
    if (known && known.pointer?.name === pointer?.name && known.pointer?.head === pointer?.head)
      return known;
    const { backups, client, warn } = this.#context;
    const { catalogue } = backups;
    const name = idOf(this.#node.clusterClock.now(), client.random.uint32());
    let loaded: Committed = { name, pointer, head: undefined, settings: '', indexes: new Map() };
    try {
      if (pointer) {
        const head = await catalogue.head(pointer);
        const folder = new Folder(catalogue.access, archiveFolder(pointer.name));
        const turns = new Turns(READS_MAX);
        const indexes = head.tables.map(
          async ({ id, index }) =>
            [id, await turns.run(() => folder.getDocument<ArchiveIndex>(index))] as const,
        );
        loaded = {
          name: pointer.name,
          pointer,
          head,
          settings: '',
          indexes: new Map(await Promise.all(indexes)),
        };
      }
    } catch (error) {
      if (!(error instanceof DamagedError)) throw error;
      // The store may be another one now, or may come back. Nothing of the old archive is touched again.
      this.#node.monitor.backups.gaps++;
      warn(`point-in-time recovery begins anew in the archive ${name}, since ${error.message}`);
    }
    this.#committed = loaded;
    return loaded;
  }

  /** Seals each group, and asks it afterwards. The stamp is not below that of any group, so that a restore to the latest time misses nothing. */
  async #survey(map: ClusterMap): Promise<GroupSurvey> {
    const { client } = this.#context;
    const stamp = Math.max(1000 * this.#node.clusterClock.now(), this.#highestStamp + 1);
    const states = new Map<GroupId, ArchiveState>();
    const ask = async (group: GroupId) => {
      const archived = this.#archived.get(group) ?? [];
      if (!(await isDoneIn(client, group, { kind: 'seal-journal', stamp, archived }))) return;
      this.#archived.delete(group);
      const reply = await client.askLeader({ kind: 'archive-state', group });
      if (reply?.kind === 'archive-state') states.set(group, reply);
    };
    await Promise.all(Array.from(archivingGroups(map), ask));
    const survey = new GroupSurvey(states);
    this.#highestStamp = Math.max(stamp, survey.highestStamp);
    return survey;
  }

  /** Deletes the other heads, and the files that neither the committed head nor a restore or an export in progress needs. */
  async #sweep(): Promise<void> {
    const { backups } = this.#context;
    const name = this.#committed?.name ?? '';
    const [heads, files] = [headsFolder(name), archiveFolder(name)].map(
      (path) => new Folder(backups.catalogue.access, path),
    ) as [Folder, Folder];
    const oldHeads = await heads.sortedNames();
    const map = await backups.map();
    const { head, indexes, pointer } = this.#committed ?? {};
    if (!head || !indexes || pointer?.name !== name || pointer.head !== map.backups?.archive?.head)
      return;
    const used = new Set([
      ...[head.settings, ...head.tables.map(({ index }) => index)].map((file) =>
        ownerOf(file.name),
      ),
      ...[...indexes.values()].flatMap(ownersOf),
      ...map.tables.flatMap(({ copies = [] }) => copies.map(ownerOfCopy)),
      ...this.#owners,
      ...this.#merger.owners,
    ]);
    for (const owner of await ownersInUse(files, map)) used.add(owner);
    // A head that was never committed may sort after the committed one, and must not outlive its files.
    const unused = oldHeads
      .filter((one) => one !== pointer.head)
      .map((one) => `${heads.path}/${one}`);
    for await (const file of files.names())
      if (!used.has(ownerOf(file))) unused.push(`${files.path}/${file}`);
    for (const path of this.#garbage.ripe(unused)) {
      if (!this.#node.leadsController) return;
      await backups.catalogue.access.store.delete(path);
    }
  }
}

/** The owners of the files that restores and exports are reading. These may have begun with any earlier head. */
async function ownersInUse(files: Folder, map: ClusterMap): Promise<string[]> {
  const owners: string[][] = [];
  for (const source of sourcesIn(map, files.path)) {
    if (!('index' in source)) continue;
    const index = await files.getDocument<ArchiveIndex>(source.index);
    owners.push([ownerOf(source.index.name), ...ownersOf(index)]);
  }
  return owners.flat();
}

/** Whether a round would bring the table's first window nearer. */
function awaitsFirstRound({ archive, copies = [], status }: Table): boolean {
  return (
    archive?.isRestorable === false &&
    status === 'ACTIVE' &&
    copies.every(({ kind, parts }) => kind !== 'base' || isCopied(parts))
  );
}
