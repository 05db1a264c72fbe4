import {
  globalIndexesOf,
  localIndexesOf,
  type ShardId,
  type ShardRecord,
  type Table,
} from '../controller/index.ts';
import { supports } from '../levels/index.ts';
import { type Buggify, type Clock, type PaceLimits, paceOf, wait } from '../ports/index.ts';
import {
  type DataCommand,
  encodeCommand,
  isIncomplete,
  type PurgeShardCommand,
  type Shard,
} from '../store/index.ts';
import type { LedGroup } from './local-node.ts';

const MIB = 1024 * 1024;
/**
 * One entry of the log deletes so much, or counts it for a split. Applying it takes some
 * milliseconds. Bytes count, too, because large items are large reads.
 */
const STEP_BYTES = MIB / 4;
const STEP_KEYS = 500;
/** Each item costs as much as so many bytes, in addition to its size. */
const ITEM_BYTES = 100;
/** Deleting is not faster than copying, because no client waits for it and all share the disk. */
const PURGE: PaceLimits = {
  perSecond: 16 * MIB,
  share: 0.25,
  slowestPerSecond: MIB,
};
/**
 * Faster than deleting, because a shard goes on growing until its items are counted for the split.
 */
const RESHAPE: PaceLimits = {
  perSecond: 64 * MIB,
  share: 0.25,
  slowestPerSecond: 4 * MIB,
};

/**
 * The delay of a late purge in the simulator, in milliseconds. In production, a large shard takes
 * minutes.
 */
const LATE_MS = 15_000;

/** Whether the group has the settings of the table for the shard. */
export function isConfigured(group: LedGroup, table: Table, shard: ShardId): boolean {
  const settings = group.shard(shard)?.settings;
  if (!settings || settings.localIndexes.length !== localIndexesOf(table).length) return false;
  const ids = (indexes: readonly { readonly id: number }[]) => indexes.map(({ id }) => id).join();
  return ids(settings.globalIndexes) === ids(globalIndexesOf(table));
}

interface ShardEpoch {
  readonly shard: ShardId;
  readonly epoch: number;
}

/**
 * Work on a whole shard that takes many entries of its group's log. Each entry continues where the
 * one before it ended.
 */
export class ShardSteps {
  readonly #clock: Clock;
  readonly #buggify: Buggify;

  constructor({ clock, buggify }: { readonly clock: Clock; readonly buggify: Buggify }) {
    this.#clock = clock;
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
      localIndexes: localIndexesOf(table),
      globalIndexes: globalIndexesOf(table),
    };
    const command = { kind: 'configure-shard', shard, epoch, settings } as const;
    return (await group.propose(encodeCommand(command))) && isConfigured(group, table, shard);
  }

  /**
   * Splits or merges a shard. Resolves with true when the group no longer holds it under this
   * epoch, and with false if a command was lost or refused.
   */
  reshape(
    group: LedGroup,
    shard: ShardEpoch,
    command: (keys: number) => DataCommand,
  ): Promise<boolean> {
    return this.#take(group, shard, RESHAPE, command);
  }

  /** Counts the items of a shard that the group has reclaimed. Resolves with true when that is done. */
  recount(group: LedGroup, shard: ShardEpoch): Promise<boolean> {
    const command = (keys: number) => ({ kind: 'recount-shard', ...shard, keys }) as const;
    return this.#take(group, shard, RESHAPE, command, ({ state }) => state === 'reclaiming');
  }

  /**
   * Deletes the items of a shard, then the shard itself. `config` is the number of the map that the
   * decision is based on.
   */
  async purge(group: LedGroup, shard: ShardId, epoch: number, config: number): Promise<boolean> {
    return this.#purge(group, { kind: 'purge-shard', shard, epoch, config });
  }

  /** Deletes a shard of a table that is being deleted, unless its move has gone too far to be given up. */
  async empty(
    group: LedGroup,
    { id: shard, epoch, movingTo }: ShardRecord,
    config: number,
  ): Promise<boolean> {
    const sparesFenced = movingTo === 0 ? undefined : true;
    return this.#purge(group, { kind: 'purge-shard', shard, epoch, config, sparesFenced });
  }

  /** Deletes a copy of a shard that is not complete. */
  async discard(group: LedGroup, shard: ShardId, epoch: number, config: number): Promise<boolean> {
    const isCopy = supports(group.level, 'indexes') ? true : undefined;
    return this.#purge(group, { kind: 'purge-shard', shard, epoch, config, isCopy }, isIncomplete);
  }

  async #purge(
    group: LedGroup,
    command: Omit<PurgeShardCommand, 'keys'>,
    isDue?: (shard: Readonly<Shard>) => boolean,
  ): Promise<boolean> {
    if (this.#buggify('jobs: a late purge')) await wait(this.#clock, LATE_MS);
    const commandOf = (keys: number) => ({ ...command, keys });
    const isDone = await this.#take(group, command, PURGE, commandOf, isDue);
    return isDone && !group.shard(command.shard);
  }

  async #take(
    group: LedGroup,
    { shard: id, epoch }: ShardEpoch,
    limits: PaceLimits,
    command: (keys: number) => DataCommand,
    isDue: (shard: Readonly<Shard>) => boolean = () => true,
  ): Promise<boolean> {
    const held = () => {
      const shard = group.shard(id);
      return shard?.epoch === epoch && isDue(shard) ? shard : undefined;
    };
    const pace = paceOf(this.#clock, limits);
    for (let shard = held(); shard; shard = held()) {
      const itemBytes = ITEM_BYTES + shard.bytes / Math.max(shard.items, 1);
      const keys = this.#keys(itemBytes);
      if (!(await group.propose(encodeCommand(command(keys))))) return false;
      if (held()) await pace(keys * itemBytes);
    }
    return true;
  }

  #keys(itemBytes: number): number {
    if (this.#buggify('jobs: a small step')) return 1;
    return Math.min(Math.max(Math.floor(STEP_BYTES / itemBytes), 1), STEP_KEYS);
  }
}
