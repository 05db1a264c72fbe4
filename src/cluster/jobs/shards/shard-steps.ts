import { ITEM_COST_BYTES, Semaphore } from '../../../base/budgets/index.ts';
import { derived } from '../../../base/collections/index.ts';
import type { Buggify } from '../../../base/ports/index.ts';
import {
  type GroupId,
  globalIndexesOf,
  isDraining,
  localIndexesOf,
  replicationSettingsOf,
  type ShardEpoch,
  type ShardId,
  type ShardRecord,
  streamSettingsOf,
  type Table,
  type TableId,
} from '../../../state/controller/index.ts';
import {
  type DataCommand,
  encodeCommand,
  haveSameTaggedSettings,
  isIncomplete,
  isRewritable,
  lacksExpiryEntries,
  lacksIndexSizes,
  type PurgeShardCommand,
  type Shard,
  type TaggedSettings,
} from '../../../state/store/index.ts';
import type { JobContext } from '../job-context.ts';
import type { JobRunner } from '../job-runner.ts';
import type { LedGroup } from '../local-node.ts';

/** The shards of one table that are installed, configured or retired at a time. A node may have thousands, which must not share a turn. */
export const TASKS_PER_TABLE = 64;

const MIB = 1024 * 1024;
/**
 * The amount of data that one log entry deletes, or counts for a split. Applying it takes some
 * milliseconds. Bytes count, too, because large items are large reads.
 */
const STEP_BYTES = MIB / 4;
const STEP_KEYS = 500;
/** The maximum number of steps for large shards in flight in one group, however many shards are deleted at once. */
const STEPS_IN_FLIGHT = 2;

/**
 * The delay of a late purge in the simulator, in milliseconds. In production, a large shard takes
 * minutes.
 */
const LATE_MS = 15_000;
/** A transaction keeps its shards from being retired until it is closed (T9), and DeleteTable waits for that. These are the pauses between tries. */
const CLOSING_PAUSES_MS = [2, 8, 32, 64, 128];

/** The commands that go through the items of a shard, each with the condition under which a shard needs a further one. */
const SCANS = {
  /** Counts the items of a shard that the group has reclaimed. */
  'recount-shard': ({ state }: Readonly<Shard>) => state === 'reclaiming',
  /** Counts the entries of local indexes of a shard that had items before its group counted them (I8). */
  'count-indexes': lacksIndexSizes,
  /** Lists the items in the expiry index that a shard had before it got its time to live (X3). */
  'list-expiry': lacksExpiryEntries,
  /** Converts a shard's items from JSON to the compact form. */
  'rewrite-items': isRewritable,
};

function taggedSettingsOf(table: Table): TaggedSettings {
  return {
    expiry: table.spec.timeToLive,
    stream: streamSettingsOf(table),
    archive: table.archive?.id,
    replication: replicationSettingsOf(table),
    ...(isDraining(table) && { isDraining: true }),
    ...(table.replication?.retention && { retainedAfter: table.replication.retention.after }),
  };
}

/** The settings of a table as its shards are compared with them. */
interface WantedSettings {
  readonly tagged: TaggedSettings;
  readonly localIndexes: number;
  readonly globalIndexes: readonly { readonly id: number }[];
}

const wantedBy = derived((table: Table) => ({
  tagged: taggedSettingsOf(table),
  localIndexes: localIndexesOf(table).length,
  globalIndexes: globalIndexesOf(table),
}));

function isSame(a: WantedSettings, b: WantedSettings): boolean {
  return (
    a.localIndexes === b.localIndexes &&
    haveSameTaggedSettings(a.tagged, b.tagged) &&
    a.globalIndexes.length === b.globalIndexes.length &&
    a.globalIndexes.every(({ id }, at) => id === b.globalIndexes[at]?.id)
  );
}

/** Whether two versions of a table ask the same of their shards. */
export function haveSameSettings(a: Table, b: Table): boolean {
  return isSame(wantedBy(a), wantedBy(b));
}

/** Whether a new shard of the table has anything to learn. */
export function hasSettings(table: Table): boolean {
  return !isSame({ tagged: {}, localIndexes: 0, globalIndexes: [] }, wantedBy(table));
}

/** Whether the group has the settings of the table for the shard. */
export function isConfigured(group: LedGroup, table: Table, shard: ShardId): boolean {
  const settings = group.shard(shard)?.settings;
  if (!settings) return false;
  const { localIndexes, globalIndexes } = settings;
  return isSame(
    { tagged: settings, localIndexes: localIndexes.length, globalIndexes },
    wantedBy(table),
  );
}

/** Whether the group should count the entries of the shard's local indexes. */
export function isUncounted(group: LedGroup, id: ShardId): boolean {
  const shard = group.shard(id);
  return !!shard && lacksIndexSizes(shard);
}

/**
 * Work on a whole shard that takes many entries of its group's log. Each entry continues where the
 * one before it ended.
 */
export class ShardSteps {
  readonly #runner: JobRunner;
  readonly #buggify: Buggify;
  readonly #slots = new Map<GroupId, Semaphore>();

  constructor({ runner, buggify }: Pick<JobContext, 'runner' | 'buggify'>) {
    this.#runner = runner;
    this.#buggify = buggify;
  }

  /**
   * Gives the shard the settings of its table, as of the map with this number. Resolves with false
   * if the group has not taken them yet. Nothing may be written to a new shard before.
   */
  async configure(
    group: LedGroup,
    table: Table,
    { shard, epoch }: ShardEpoch,
    config: number,
  ): Promise<boolean> {
    if (isConfigured(group, table, shard)) return true;
    const settings = {
      map: config,
      ...taggedSettingsOf(table),
      localIndexes: localIndexesOf(table),
      globalIndexes: globalIndexesOf(table),
    };
    const command = { kind: 'configure-shard', shard, epoch, settings } as const;
    return (await group.propose(encodeCommand(command))) && isConfigured(group, table, shard);
  }

  /** Goes through the items of a shard. Resolves with true when that is done. */
  scan(group: LedGroup, shard: ShardEpoch, kind: keyof typeof SCANS): Promise<boolean> {
    return this.repeat(group, shard, (keys) => ({ kind, ...shard, keys }), SCANS[kind]);
  }

  /**
   * Deletes the items of a shard, then the shard itself. `config` is the number of the map that the
   * decision is based on.
   */
  async purge(group: LedGroup, shard: ShardId, epoch: number, config: number): Promise<boolean> {
    return this.#purge(group, { kind: 'purge-shard', shard, epoch, config });
  }

  /**
   * Stops serving a shard of a table that is being deleted, unless its move has gone too far to be abandoned.
   */
  async retire(
    group: LedGroup,
    { id: shard, epoch, movingTo }: Pick<ShardRecord, 'id' | 'epoch' | 'movingTo'>,
    config: number,
  ): Promise<boolean> {
    const sparesFenced = movingTo === 0 ? undefined : true;
    const command = { kind: 'purge-shard', shard, epoch, config, sparesFenced } as const;
    const isServed = () => (group.shard(shard)?.state ?? 'purging') !== 'purging';
    if (isServed()) await this.#ifLate();
    for (let tries = 0; isServed(); tries++) {
      await group.propose(encodeCommand({ ...command, keys: 0 }));
      const pauseMs = CLOSING_PAUSES_MS[tries];
      if (group.shard(shard)?.state !== 'closing' || pauseMs === undefined) break;
      await this.#runner.pause(pauseMs);
    }
    return !isServed();
  }

  /** Deletes all shards that the group has of a deleted table, at once. It is refused until each of them is retired. */
  async drop(group: LedGroup, table: TableId, config: number): Promise<void> {
    await this.#ifLate();
    await group.propose(encodeCommand({ kind: 'drop-table', table, config }));
  }

  async #ifLate(): Promise<void> {
    if (this.#buggify('jobs: a late purge')) await this.#runner.pause(LATE_MS);
  }

  /** Deletes a copy of a shard that is not complete. */
  async discard(group: LedGroup, shard: ShardId, epoch: number, config: number): Promise<boolean> {
    return this.#purge(
      group,
      { kind: 'purge-shard', shard, epoch, config, isCopy: true },
      isIncomplete,
    );
  }

  async #purge(
    group: LedGroup,
    command: Omit<PurgeShardCommand, 'keys'>,
    isDue?: (shard: Readonly<Shard>) => boolean,
  ): Promise<boolean> {
    await this.#ifLate();
    const commandOf = (keys: number) => ({ ...command, keys });
    const isDone = await this.repeat(group, command, commandOf, isDue);
    return isDone && !group.shard(command.shard);
  }

  /**
   * Proposes `command` repeatedly while the group holds the shard under this epoch and `isDue` returns true. Resolves with true when either
   * condition ends, and with false if a command was lost or refused.
   */
  async repeat(
    group: LedGroup,
    { shard: id, epoch }: ShardEpoch,
    command: (keys: number) => DataCommand,
    isDue: (shard: Readonly<Shard>) => boolean = () => true,
  ): Promise<boolean> {
    const held = () => {
      const shard = group.shard(id);
      return shard?.epoch === epoch && isDue(shard) ? shard : undefined;
    };
    const slots = this.#slots.getOrInsertComputed(group.id, () => new Semaphore(STEPS_IN_FLIGHT));
    for (let shard = held(); shard; shard = held()) {
      const itemBytes = ITEM_COST_BYTES + shard.bytes / Math.max(shard.items, 1);
      const keys = this.#keys(itemBytes);
      const bytes = Math.min(keys, Math.max(shard.items, 0)) * itemBytes;
      const propose = () => group.propose(encodeCommand(command(keys)));
      if (!(await (bytes < STEP_BYTES / 16 ? propose() : slots.run(propose)))) return false;
      if (bytes > 0 || held()) await this.#runner.spend('bulk', bytes);
    }
    return true;
  }

  #keys(itemBytes: number): number {
    if (this.#buggify('jobs: a small step')) return 1;
    return Math.min(Math.max(Math.floor(STEP_BYTES / itemBytes), 1), STEP_KEYS);
  }
}
