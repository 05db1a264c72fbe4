import { StoreError } from '../../base/ports/index.ts';
import { mastersInUse } from '../../state/controller/index.ts';
import { type Backups, isBackupFailure } from './backups.ts';
import type { NamedHead } from './catalogue.ts';
import { ClusterRestore, type OpenSource } from './cluster-restore.ts';
import { Folder, type StoreAccess } from './folder.ts';
import { type ArchiveIndex, CATALOGUE, type Manifest } from './format.ts';
import { baseFor, partsOf } from './merge.ts';
import { type ClusterSource, endsOf } from './restore-source.ts';
import { filesOf } from './runs.ts';
import { latestOffered, MILLISECOND, type TableSnapshot } from './snapshots.ts';

// Plans `flotilla backup drill`, which restores everything that an operator would need after losing a cluster (P16).

export interface DrilledTable {
  readonly clusterId: string;
  readonly name: string;
  /** "backup ID" or "archive ID". */
  readonly from: string;
  readonly time: number;
  snapshot(): Promise<TableSnapshot | undefined>;
}

export interface DrillPlan {
  readonly tables: DrilledTable[];
  /** One line for each part that is already known to be unrestorable. */
  readonly problems: string[];
}

export interface DrillRequest {
  readonly cluster?: string | undefined;
  readonly tables?: readonly string[] | undefined;
  /** The ids of the available master keys. If there are any, they must decrypt the access keys. */
  readonly masterKeys: readonly string[];
}

/** For each cluster: the latest time of its newest archive, and the newest backup of each table, back to the last backup of the whole cluster. */
export async function planDrill(backups: Backups, request: DrillRequest): Promise<DrillPlan> {
  const planner = new Planner(backups, request);
  await planner.run();
  return planner.plan;
}

class Planner {
  readonly plan: DrillPlan = { tables: [], problems: [] };
  readonly #backups: Backups;
  readonly #restore: ClusterRestore;
  readonly #request: DrillRequest;

  constructor(backups: Backups, request: DrillRequest) {
    this.#backups = backups;
    this.#restore = new ClusterRestore(backups, () => request.masterKeys);
    this.#request = request;
  }

  async run(): Promise<void> {
    const { catalogue } = this.#backups;
    const { problems, tables } = this.plan;
    const isChosen = ({ clusterId }: Manifest | NamedHead) =>
      clusterId === (this.#request.cluster ?? clusterId);
    const { manifests, damaged, locked } = await catalogue.backups();
    const complete = new Set<string>();
    let oldest = '';
    for (const manifest of manifests.filter(isChosen).reverse()) {
      if (complete.has(manifest.clusterId)) continue;
      oldest = manifest.id;
      await this.#attempt(async () => {
        if (await this.#addBackup(manifest)) complete.add(manifest.clusterId);
      });
    }
    // An older manifest that cannot be read is a matter for `backup verify`.
    for (const { file, message } of [...damaged, ...locked])
      if (file > `${CATALOGUE}/${oldest}`) problems.push(message);

    const heads: NamedHead[] = [];
    for (const name of await catalogue.archives()) {
      await this.#attempt(async () => {
        const head = await catalogue.newestHead(name);
        if (head && isChosen(head)) heads.push(head);
      });
    }
    // An archive that has ended may have been dated by a clock that was ahead.
    const ends = endsOf(heads, true);
    const open = heads.filter(({ archive }) => !ends.has(archive)).sort((a, b) => a.time - b.time);
    const newest = new Map(open.map((head) => [head.clusterId, head]));
    for (const head of newest.values()) await this.#attempt(() => this.#addArchive(head));

    for (const name of this.#request.tables ?? [])
      if (!tables.some((table) => table.name === name))
        problems.push(`table ${name} is in none of the newest backups and archives`);
    if (tables.length + problems.length === 0)
      problems.push(`${catalogue.access.store.location} has no table to restore`);
  }

  /** Resolves with true if it is a backup of the whole cluster. */
  async #addBackup({ id, clusterId }: Manifest): Promise<boolean> {
    const contents = await this.#open({ backup: id }, `backup ${id}`);
    const isNew = (name: string) => this.#isWanted(name) && !this.#has(clusterId, name);
    for (const { name, reason } of contents.omitted(true))
      if (isNew(name)) this.plan.problems.push(`backup ${id} lacks table ${name}: ${reason}`);
    this.#add(clusterId, `backup ${id}`, contents, contents.tables.filter(isNew));
    return contents.settings !== undefined;
  }

  async #addArchive(head: NamedHead): Promise<void> {
    const { archive, clusterId, file, skipped = [] } = head;
    const { problems } = this.plan;
    const from = `archive ${archive}`;
    problems.push(...skipped);
    const live = head.tables.filter(
      ({ name, deletedAt }) => deletedAt === undefined && this.#isWanted(name),
    );
    // Without a window the timestamp does not matter: all tables are left out.
    const stamp = latestOffered(head, live, MILLISECOND) ?? 1;
    const contents = await this.#open({ archive, head: file, stamp }, from);
    if (!this.#request.tables) problems.push(...contents.heldBack);
    for (const { name, reason, isUnarchived, isCheckpoints } of contents.omitted(true)) {
      if (isCheckpoints || !this.#isWanted(name) || (isUnarchived && this.#has(clusterId, name)))
        continue;
      problems.push(
        `${from} lacks table ${name}: ${reason}${isUnarchived ? ', and the newest backups lack it, too' : ''}`,
      );
    }
    this.#add(
      clusterId,
      from,
      contents,
      contents.tables.filter((name) => this.#isWanted(name)),
    );
  }

  async #open(source: ClusterSource, from: string): Promise<OpenSource> {
    const contents = await this.#restore.open(source);
    const { masterKeys } = this.#request;
    const needed =
      masterKeys.length > 0 ? mastersInUse(contents.settings?.keys ?? [], this.#backups.now()) : [];
    for (const id of needed.filter((one) => !masterKeys.includes(one)))
      this.plan.problems.push(
        `the access keys in the ${from} need the master key ${id}, which must not be retired`,
      );
    return contents;
  }

  #add(
    clusterId: string,
    from: string,
    { time, snapshot }: OpenSource,
    names: readonly string[],
  ): void {
    for (const name of names)
      this.plan.tables.push({ clusterId, name, from, time, snapshot: () => snapshot(name) });
  }

  #isWanted(name: string): boolean {
    return this.#request.tables?.includes(name) ?? true;
  }

  #has(clusterId: string, name: string): boolean {
    return this.plan.tables.some((table) => table.clusterId === clusterId && table.name === name);
  }

  async #attempt(step: () => Promise<void>): Promise<void> {
    try {
      await step();
    } catch (error) {
      // A store that fails says nothing about the backups.
      if (!isBackupFailure(error) || error instanceof StoreError) throw error;
      this.plan.problems.push(error.message);
    }
  }
}

/**
 * Compares the recorded item count of a snapshot's base with its file lists, against which every read verifies the files. Resolves
 * with undefined if they agree.
 */
export async function recordedFault(
  access: StoreAccess,
  { source, items }: TableSnapshot,
): Promise<string | undefined> {
  const folder = new Folder(access, source.folder);
  const parts =
    'index' in source
      ? baseFor(await folder.getDocument<ArchiveIndex>(source.index), source.stamp)?.parts
      : 'base' in source && source.base;
  let records = 0;
  for (const { files } of parts ? await partsOf(folder, parts) : [])
    for (const file of await filesOf(folder, files)) records += file.records;
  return records === items
    ? undefined
    : `${items} items are recorded, and the files have ${records}`;
}
