import type { BackupSchedule, ClusterMap, Table, TableId } from '../controller/index.ts';
import { lookupOf, mastersInUse } from '../controller/index.ts';
import type { Backups } from './backups.ts';
import { BackupRefusal, restoredSpec } from './backups.ts';
import { Folder } from './folder.ts';
import type { ArchivedTable, ClusterSettings, HeadSettings } from './format.ts';
import { archiveFolder } from './format.ts';
import type { KeysOfSource } from './restored-policy.ts';
import { isSameKey, NO_KEY, rebound, renamed } from './restored-policy.ts';
import type { TableSnapshot } from './snapshots.ts';
import { latestStamp, snapshotInArchive, snapshotInBackup, tablesAt } from './snapshots.ts';

/** One instant in the store. The stamp of an archive is in microseconds since the Unix epoch. */
export type ClusterSource =
  | { readonly backup: string }
  | { readonly archive: string; readonly head: string; readonly stamp: number };

export interface PlanRequest {
  /** An id or a name. Either this or `time` is set. */
  readonly backup?: string | undefined;
  readonly time?: 'latest' | number | undefined;
  readonly archive?: string | undefined;
  readonly tables?: readonly string[] | undefined;
  readonly suffix: string;
  readonly withKeys: boolean;
}

export interface RestorePlan {
  readonly source: ClusterSource;
  /** The instant, in milliseconds since the Unix epoch. */
  readonly time: number;
  readonly tables: readonly string[];
  /** The tables that cannot be restored, and those that keep the others from a later instant, in one line each. */
  readonly omissions: readonly string[];
  readonly schedule: BackupSchedule | undefined;
}

/** Tables whose archives end within so many milliseconds count as equally recent. */
const BEHIND_MS_MAX = 60_000;

interface OpenSource extends KeysOfSource {
  readonly time: number;
  readonly tables: readonly string[];
  readonly omissions: readonly string[];
  readonly settings: ClusterSettings | undefined;
  snapshot(table: string): Promise<TableSnapshot | undefined>;
}

/**
 * The steps of `flotilla restore`, which brings back tables with all their settings, and keys. Each step is short and may be repeated, so
 * that the command keeps nothing but the source.
 */
export class ClusterRestore {
  readonly #backups: Backups;
  readonly #masterKeys: () => readonly string[];
  #last: { readonly name: string; readonly open: OpenSource } | undefined;

  /** `masterKeys` gives the ids of those that the node has. */
  constructor(backups: Backups, masterKeys: () => readonly string[]) {
    this.#backups = backups;
    this.#masterKeys = masterKeys;
  }

  /** Finds the source, and checks everything that can be known before anything is changed. */
  async plan(request: PlanRequest): Promise<RestorePlan> {
    const map = await this.#backups.map();
    const source =
      request.backup === undefined
        ? await this.#inArchive(request, map)
        : await this.#inBackup(request.backup);
    const { time, tables: all, omissions, settings } = await this.#open(source);
    const { tables = all } = request;
    const missing = tables.filter((table) => !all.includes(table));
    if (missing.length > 0)
      throw new BackupRefusal(
        'no-table',
        `there is nothing to restore at that instant for: ${missing.join(', ')}`,
      );
    for (const table of tables) existing(map, table, request.suffix, source, time);
    if (request.withKeys) this.#checkMasters(settings);
    return {
      source,
      time,
      tables,
      omissions: request.tables ? [] : omissions,
      schedule: settings?.schedule,
    };
  }

  /** Creates the keys whose names are free. Resolves with what the operator has to know. */
  async keys(source: ClusterSource): Promise<string[]> {
    const { settings } = await this.#open(source);
    this.#checkMasters(settings);
    const { keys: present = [] } = await this.#backups.map();
    const notes: string[] = [];
    let restored = 0;
    for (const key of settings?.keys ?? []) {
      const { id: _, revision: __, ...kept } = key;
      const old = present.find(({ name }) => name === key.name);
      const outcome = old
        ? undefined
        : await this.#backups.command({
            kind: 'put-key',
            request: this.#backups.token(),
            key: kept,
            replaces: undefined,
          });
      if (outcome?.kind === 'done') restored++;
      else if (outcome?.kind === 'refused')
        notes.push(`the key ${key.name} is left out: ${outcome.reason}`);
      else if (old && !isSameKey(old, key))
        notes.push(`the key ${key.name} is left out: another key has its name`);
    }
    return restored > 0
      ? [`${restored} ${restored === 1 ? 'key' : 'keys'} restored`, ...notes]
      : notes;
  }

  /** Begins the restore of one table. */
  async table(
    source: ClusterSource,
    name: string,
    suffix: string,
    withTtl: boolean,
  ): Promise<{ readonly id: TableId; readonly notes: string[] }> {
    const open = await this.#open(source);
    const { time, snapshot: snapshotOf } = open;
    const map = await this.#backups.map();
    const old = existing(map, name, suffix, source, time);
    if (old)
      return {
        id: old.id,
        notes: [`table ${old.spec.name} has been restored from there before, and stays as it is`],
      };
    const snapshot = await snapshotOf(name);
    if (!snapshot)
      throw new BackupRefusal(
        'no-table',
        `there is nothing to restore at that instant for: ${name}`,
      );
    const { definition } = snapshot;
    const { tags, deletionProtection, policy, stream, timeToLive } = definition.spec;
    const spec = {
      ...restoredSpec(definition, name + suffix),
      tags,
      deletionProtection,
      ...(policy && { policy: rebound(renamed(policy, name, name + suffix), open, map) }),
    };
    const expiryAttribute = withTtl ? timeToLive?.attribute : undefined;
    const { id } = await this.#backups.restore(snapshot, spec, {
      stream,
      expiryAttribute,
      recoveryDays: definition.recoveryDays,
    });
    const notes = (spec.policy?.keys ?? []).flatMap((key) =>
      key.id === NO_KEY
        ? `the policy of table ${spec.name} allows ${key.name} nothing until it is put again, since the cluster lacks the key that had this name`
        : [],
    );
    if (timeToLive && !withTtl)
      notes.push(`table ${spec.name} had time to live on ${timeToLive.attribute}, which stays off`);
    return { id, notes };
  }

  #checkMasters(settings: ClusterSettings | undefined): void {
    const lacked = mastersInUse(settings?.keys ?? [], this.#backups.now()).filter(
      (id) => !this.#masterKeys().includes(id),
    );
    if (lacked.length > 0)
      throw new BackupRefusal(
        'invalid',
        `the access keys need the master key ${lacked.join(' and ')}: start the nodes with it, or give --no-keys`,
      );
  }

  async #inBackup(name: string): Promise<ClusterSource> {
    const manifest = await this.#backups.catalogue.named(name);
    if (!manifest) throw new BackupRefusal('no-backup', `the store has no complete backup ${name}`);
    return { backup: manifest.id };
  }

  /** A new cluster has an archive of its own once it has restored a table. Its own counts only if it can serve the request. */
  async #inArchive(
    { archive, time = 'latest', tables: names }: PlanRequest,
    map: ClusterMap,
  ): Promise<ClusterSource> {
    const { catalogue } = this.#backups;
    const own = map.backups?.archive;
    const sourceIn = async (name: string) => {
      const head = await (name === own?.name ? catalogue.head(own) : catalogue.newestHead(name));
      const tables = head?.tables.filter((table) => names?.includes(table.name) ?? true) ?? [];

      const stamp = time === 'latest' ? latestStamp(tables) : 1000 * time;
      return head && stamp !== undefined && tablesAt(tables, stamp).length > 0
        ? { archive: name, head: head.file, stamp }
        : undefined;
    };
    const inOwn = archive === undefined && own ? await sourceIn(own.name) : undefined;
    if (inOwn) return inOwn;
    const found: ClusterSource[] = [];
    for (const name of archive === undefined ? await catalogue.archives() : [archive])
      found.push(...[(await sourceIn(name)) ?? []].flat());
    const [only] = found;
    if (only && found.length === 1) return only;
    throw new BackupRefusal(
      'no-backup',
      `${only ? 'several archives have that time: choose one with --archive' : 'no archive has such a table at that time'}; flotilla backup list shows what they have`,
    );
  }

  async #open(source: ClusterSource): Promise<OpenSource> {
    const name = JSON.stringify(source);
    if (this.#last?.name === name) return this.#last.open;
    const open = await ('backup' in source
      ? this.#openBackup(source.backup)
      : this.#openArchive(source));
    this.#last = { name, open };
    return open;
  }

  async #openBackup(id: string): Promise<OpenSource> {
    const { catalogue } = this.#backups;
    const manifest = await catalogue.manifest(id);
    if (!manifest) throw new BackupRefusal('no-backup', `the store has no complete backup ${id}`);
    const header = await catalogue.header(manifest);
    const snapshot = async (table: string) => snapshotInBackup(manifest, header, table);
    return {
      time: manifest.time,
      tables: manifest.tables.map(({ name }) => name),
      omissions: [],
      settings: header.cluster,
      clusterId: manifest.clusterId,
      keyIds: header.keyIds,
      snapshot,
    };
  }

  async #openArchive({
    archive,
    head: file,
    stamp,
  }: Exclude<ClusterSource, { backup: string }>): Promise<OpenSource> {
    const { catalogue } = this.#backups;
    const head = await catalogue.head({ name: archive, head: file });
    const settings = await new Folder(
      catalogue.access,
      archiveFolder(archive),
    ).getDocument<HeadSettings>(head.settings);
    const tables = new Map(tablesAt(head.tables, stamp).map((table) => [table.name, table]));
    const time = Math.floor(stamp / 1000);
    const existed = ({ createdAt, deletedAt = time }: ArchivedTable) =>
      createdAt <= time && time <= deletedAt;
    const omissions = [
      ...heldBack(head.tables, stamp),
      ...head.tables
        .filter((table) => existed(table) && !tables.has(table.name))
        .map(({ name }) => `table ${name} is left out: its archive does not have that time`),
      ...settings.unarchived
        .filter((name) => !tables.has(name))
        .map((name) => `table ${name} is left out: it has no point-in-time recovery`),
    ];
    const snapshot = async (name: string) => {
      const table = tables.get(name);
      return table && snapshotInArchive(catalogue.access, archive, table, stamp);
    };
    return {
      time,
      tables: [...tables.keys()],
      omissions,
      settings,
      clusterId: head.clusterId,
      keyIds: settings.keys,
      snapshot,
    };
  }
}

/** Names the tables whose archives end at the stamp, if others go on for much longer. `--time latest` then leaves changes of those out. */
function heldBack(tables: readonly ArchivedTable[], stamp: number): string[] {
  const ends = tables.flatMap(({ name, deletedAt, windows }) =>
    deletedAt === undefined ? { name, end: windows.at(-1)?.[1] ?? 0 } : [],
  );
  const behindMs = (ends.reduce((last, { end }) => Math.max(last, end), 0) - stamp) / 1000;
  return ends.flatMap(({ name, end }) =>
    end === stamp && behindMs > BEHIND_MS_MAX
      ? `the archive of table ${name} ends ${Math.round(behindMs / 1000)} s before that of others: with --tables, these can be restored to a later time`
      : [],
  );
}

/** The table that an earlier run of the same restore has created. Throws if the name is invalid, or another table has it. */
function existing(
  { tables }: ClusterMap,
  name: string,
  suffix: string,
  source: ClusterSource,
  time: number,
): Table | undefined {
  const target = name + suffix;
  if (!/^[a-zA-Z0-9_.-]{3,255}$/.test(target))
    throw new BackupRefusal('invalid', `${target} cannot be the name of a table`);
  const table = lookupOf(tables).named(target);
  const { tableName, backup, time: instant } = table?.origin ?? {};
  const isSame =
    tableName === name &&
    instant === time &&
    backup === ('backup' in source ? source.backup : undefined);
  if (!table || (isSame && table.status !== 'DELETING')) return table;
  // A new cluster that has restored a table has an archive of its own, which `--time` then takes by default.
  const mayGoOn = tableName === name && backup === undefined && 'archive' in source;
  throw new BackupRefusal(
    'exists',
    `table ${target} exists: ${mayGoOn ? 'to continue a restore from another archive, give --archive; otherwise ' : ''}delete it, or give --suffix or --tables`,
  );
}
