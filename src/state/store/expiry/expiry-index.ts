import type { Reader, Write } from '../../../storage/engine/index.ts';
import { storagePlace } from '../../item/index.ts';
import { firstPairIn } from '../pairs.ts';
import type { ShardSettings } from '../shards/settings.ts';
import type { Layouts } from '../stored-value.ts';
import { changeEntry, entriesFromSetting, entryIn } from './entries.ts';

/** The members of a shard that this file uses. */
export interface ExpiringShard {
  readonly table: number;
  readonly settings: ShardSettings;
}

/** A replica's in-memory schedule for the entries of one setting. */
export interface ExpirySchedule {
  readonly id: number;
  readonly table: number;
  /** The leader has nothing to do before this second. It may be too early, but never too late. */
  readonly next: number;
  /** The number of changes of items that this replica has applied, and the number of items that have expired. */
  readonly changes: number;
  readonly expired: number;
}

export type ExpiryView = Pick<ExpiryIndex, 'schedules' | 'schedule' | 'take' | 'wake'>;

/**
 * Keeps the entries of the expiry index (entries.ts) as items change, and knows for each setting when the next item is due, so that an idle
 * leader reads nothing. The schedules are not part of the replicated state, and no command depends on them.
 */
export class ExpiryIndex {
  readonly #schedules = new Map<number, { -readonly [K in keyof ExpirySchedule]: number }>();
  readonly #layouts: Layouts;

  constructor(layouts: Layouts) {
    this.#layouts = layouts;
  }

  /** The schedules of the settings that shards have, and of earlier settings that still have entries. */
  schedules(): Iterable<ExpirySchedule> {
    return this.#schedules.values();
  }

  schedule(id: number): ExpirySchedule | undefined {
    return this.#schedules.get(id);
  }

  restore(state: Reader, shards: Iterable<ExpiringShard>): void {
    this.#schedules.clear();
    for (const shard of shards) this.review(shard);
    for (let id = 0; ; id++) {
      const pair = firstPairIn(state, { ...entriesFromSetting(id), keysOnly: true });
      if (!pair) return;
      const entry = entryIn(pair.key);
      id = entry.id;
      this.wake({ id, table: storagePlace(entry.key).table }, 0);
    }
  }

  /** Adds the writes for an item of the shard that changes from one stored value to another. */
  change(
    { table, settings: { expiry } }: ExpiringShard,
    key: Uint8Array,
    before: Uint8Array | undefined,
    after: Uint8Array | undefined,
    writes: Write[],
  ): void {
    if (!expiry) return;
    const second =
      changeEntry(expiry, key, before, after, this.#layouts, writes) ?? Number.POSITIVE_INFINITY;
    this.#lowered(expiry.id, table, second).changes++;
  }

  /** The shard has new settings, or items without entries. */
  review({ table, settings: { expiry } }: ExpiringShard): void {
    if (expiry) this.#lowered(expiry.id, table, 0);
  }

  countExpired(id: number): void {
    const schedule = this.#schedules.get(id);
    if (schedule) schedule.expired++;
  }

  /** No shard has the setting any more, and its entries are gone. */
  forget(id: number): void {
    this.#schedules.delete(id);
  }

  /** The leader begins a pass. Returns the second at which it has to begin. At its end it must call {@link wake} for what is left. */
  take(id: number): number {
    const schedule = this.#schedules.get(id);
    const next = schedule?.next ?? 0;
    if (schedule) schedule.next = Number.POSITIVE_INFINITY;
    return next;
  }

  /** Schedules the leader to scan the setting's entries from this second on, once that second arrives. */
  wake({ id, table }: Pick<ExpirySchedule, 'id' | 'table'>, second: number): void {
    this.#lowered(id, table, second);
  }

  #lowered(id: number, table: number, second: number) {
    const schedule = this.#schedules.getOrInsertComputed(id, () => ({
      id,
      table,
      next: second,
      changes: 0,
      expired: 0,
    }));
    schedule.next = Math.min(schedule.next, second);
    return schedule;
  }
}

/** Whether none of a table's shards has this setting. */
export function isRetired(id: number, shards: Iterable<ExpiringShard>): boolean {
  return Iterator.from(shards).every(({ settings }) => settings.expiry?.id !== id);
}
