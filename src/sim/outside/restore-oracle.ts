import { utf8Text } from '../../base/bytes/index.ts';
import {
  archiveFolder,
  BackupAdministration,
  type BackupListing,
  BackupRefusal,
  Catalogue,
  folderOf,
  isRestorableTo,
  itemsFrom,
  type Manifest,
  type NamedHead,
  type StoreAccess,
  unlessDamaged,
  verifyArchive,
  verifyBackup,
} from '../../cluster/backups/index.ts';
import { lookupOf, type RestoreSource, storeIdOf } from '../../state/controller/index.ts';
import { ALL_HASHES } from '../../state/item/index.ts';
import { itemsText, type LedgerItem } from '../backups/ledger.ts';
import { isDone, type Requests, requestOf } from '../clients/requests.ts';
import { InvariantError } from '../invariants/raft-invariants.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import { type ReferenceWriter, scan, TABLES, type TableName } from './reference-writer.ts';

export const SCHEDULE = { everyMs: 20_000, keep: 2 };
/** The time that the cluster has to recover from an external fault. It waits a minute before it follows a jump of its clocks. */
const RECOVERY_MS = 150_000;
const RECENT_MS = 5_000;
const TIMES_CHECKED = 6;
const RESTORE_MS = 60_000;

/**
 * The oracle for backups (P17 to P20): whatever is offered as restorable restores exactly, unless the cluster reports it as damaged.
 * After an external fault, the present is offered again, and the schedule continues. Faults are thrown as `InvariantError`.
 */
export class RestoreOracle {
  /** The archives and backups of clones, whose writes the truth lacks. */
  readonly foreign = new Set<string>();
  readonly #world: World;
  readonly #requests: Requests;
  readonly #truth: ReferenceWriter;
  readonly #random: SimRandom;
  readonly #access: StoreAccess;
  readonly #count: (what: string) => void;
  #restores = 0;

  constructor(
    world: World,
    requests: Requests,
    truth: ReferenceWriter,
    random: SimRandom,
    count: (what: string) => void,
    store: StoreAccess['store'],
  ) {
    this.#world = world;
    this.#requests = requests;
    this.#truth = truth;
    this.#random = random;
    this.#count = count;
    // Reads of the store without faults are not repeated after pauses.
    const clock = { after: (_: number, callback: () => void) => world.time.after(0, callback) };
    this.#access = { store, clock, random };
  }

  /** Asks the API for a table as of a true time. It may refuse, or fail on a damaged file, but must not bring another state. */
  async restoreTo(time: number): Promise<void> {
    const SourceTableName = this.#random.pick(TABLES);
    const TargetTableName = `restored-${++this.#restores}`;
    const parameters = {
      SourceTableName,
      TargetTableName,
      RestoreDateTime: Math.floor(time) / 1000,
    };
    const ending = await this.#requests.send(
      { ...requestOf('RestoreTableToPointInTime', parameters), attemptsMax: 1 },
      this.#random,
    );
    if (!isDone(ending)) return this.#count('a restore was refused');
    const statusOf = () => lookupOf(this.#world.map?.tables ?? []).named(TargetTableName)?.status;
    const until = this.#world.time.now + RESTORE_MS;
    do await this.#requests.sleep(200);
    while (statusOf() === 'CREATING' && this.#world.time.now < until);
    if (statusOf() !== 'ACTIVE') return this.#count('a restore failed');
    const { Items } = await scan(this.#requests, TargetTableName, this.#random);
    const items = itemsText(Items);
    this.#expect({ [SourceTableName]: items }, time, 'the API');
    await this.#requests.call('DeleteTable', { TableName: TargetTableName }, this.#random);
  }

  /** Waits until the cluster has dealt with what has happened until now, and checks all that it offers then. */
  async recovered(): Promise<void> {
    const { time } = this.#world;
    const since = time.wall;
    for (;;) {
      const left = await this.#unrecovered(since);
      if (left === undefined) break;
      if (time.wall > since + RECOVERY_MS)
        throw new InvariantError(`${left}, long after the mishap`);
      await this.#requests.sleep(2_000);
    }
    const listing = await this.#listing();
    for (const archive of listing?.archives ?? [])
      if (!this.foreign.has(archive.id)) await this.#checkArchive(archive);
    for (const manifest of await this.#ownBackups()) {
      const items = await this.#itemsOfBackup(manifest);
      if (items && !this.#truth.had(items, 0, time.wall))
        throw new InvariantError(
          `[P2] the backup ${manifest.id} has ${JSON.stringify(items)}, which never was`,
        );
    }
  }

  async #unrecovered(since: number): Promise<string | undefined> {
    const { map, machines, time } = this.#world;
    const pointer = map?.backups?.archive;
    const head = pointer && (await new Catalogue(this.#access).head(pointer).catch(unlessDamaged));
    const hasPresent = ({ windows }: NamedHead['tables'][number]) => {
      const end = (windows.at(-1)?.[1] ?? 0) / 1000;
      return end > since && Math.abs(time.wall - end) < RECENT_MS;
    };
    if (
      !head ||
      !TABLES.every((name) => head.tables.some((one) => one.name === name && hasPresent(one)))
    )
      return '[P17] the present cannot be restored';
    const reported = machines.flatMap(({ node }) => node?.monitor.vitals().damagedBackups ?? []);
    const [problem] = (await verifyArchive(this.#access, head)).problems;
    if (problem) return `[P20] the archive is offered, although ${problem}`;
    let isRenewed = false;
    for (const manifest of await this.#ownBackups()) {
      const [damage] = (await verifyBackup(this.#access, manifest)).problems;
      if (damage && !reported.some(({ id }) => id === manifest.id))
        return `[P20] a backup is offered, although ${damage}`;
      const items = await this.#itemsOfBackup(manifest);
      isRenewed ||=
        items !== undefined && this.#truth.had(items, since, time.wall) && manifest.time > since;
    }
    return isRenewed ? undefined : '[P17] the schedule has taken no backup';
  }

  async #ownBackups(): Promise<Manifest[]> {
    const { map } = this.#world;
    const { manifests } = await new Catalogue(this.#access).backups();
    return manifests.filter(
      ({ id, clusterId }) => map && clusterId === storeIdOf(map) && !this.foreign.has(id),
    );
  }

  /** The output of `flotilla backup list`. */
  async #listing(): Promise<BackupListing | undefined> {
    const { backups } = this.#random.pick(this.#world.machines);
    // The administration of this build cannot drive the nodes of an older one, which offer only what their API does.
    if (!backups || !('isAhead' in backups)) return undefined;
    return new BackupAdministration(backups, () => []).list().catch((error: unknown) => {
      if (error instanceof BackupRefusal) return undefined;
      throw error;
    });
  }

  async #checkArchive({ id, tables: listed }: BackupListing['archives'][number]): Promise<void> {
    const head = await new Catalogue(this.#access).newestHead(id).catch(unlessDamaged);
    for (const [from, until] of listed.flatMap(({ windows }) => windows)) {
      const drawn = Array.from({ length: TIMES_CHECKED }, () =>
        Math.floor(this.#random.between(from, until)),
      );
      for (const time of [from, until, ...drawn.filter((one) => one >= from)]) {
        const stamp = Math.round(1000 * time);
        const tables = head?.tables.filter((table) => isRestorableTo(table, stamp)) ?? [];
        const folder = archiveFolder(id);
        const items = await this.#itemsOf(
          tables.map(({ name, index }) => [name, { folder, index, stamp }]),
        );
        if (items) this.#expect(items, time, `the archive ${id}`);
      }
    }
  }

  #itemsOfBackup(manifest: Manifest) {
    const folder = folderOf(manifest);
    return this.#itemsOf(manifest.tables.map(({ name, parts: base }) => [name, { folder, base }]));
  }

  /** Undefined: a file is damaged. */
  async #itemsOf(
    sources: readonly (readonly [string, RestoreSource])[],
  ): Promise<Partial<Record<TableName, string>> | undefined> {
    const found: Partial<Record<TableName, string>> = {};
    try {
      for (const [name, source] of sources) {
        const table = TABLES.find((one) => one === name);
        if (!table) continue;
        const items: LedgerItem[] = [];
        for await (const records of itemsFrom(this.#access, source, ALL_HASHES))
          for (const { item } of records) items.push(JSON.parse(utf8Text(item)) as LedgerItem);
        found[table] = itemsText(items);
      }
      return found;
    } catch (error) {
      return unlessDamaged(error);
    }
  }

  #expect(items: Partial<Record<TableName, string>>, time: number, source: string): void {
    this.#count('a time was restored');
    if (!this.#truth.had(items, time))
      throw new InvariantError(
        `[P17] ${source} gives ${JSON.stringify(items)} for the time ${time}, at which the tables had ${this.#truth.at(time)}`,
      );
  }
}
