import { ByteReader, ByteWriter, startsWith, utf8, utf8Text } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import type { Reader, Write } from '../../storage/engine/index.ts';
import { hasRule } from '../rules/index.ts';
import {
  type ConfigurationChanges,
  configurationChanges,
  configurationOf,
  withConfigurationChanges,
} from './configuration.ts';
import type { ClusterMap, ConfigNumber, Configuration } from './types.ts';

/** The number of older configurations that are kept at least, and the maximum size of all of them in bytes. */
export const HISTORY_LENGTH = 1_000;
export const HISTORY_BYTES = 16 * 2 ** 20;

/** A complete record follows when the changes since the last one are longer than that one, and longer than this. */
const CHANGES_BYTES_MIN = 64 * 1024;

const KEYS = { from: Uint8Array.of(0x03), to: Uint8Array.of(0x04) };
const EMPTY: Configuration = { number: 0, groups: [], shards: [] };
/** Records with changes begin with this. */
const SINCE = utf8('{"since":');

interface HistoryEntry {
  readonly bytes: number;
  readonly isComplete: boolean;
}

function keyOf(number: ConfigNumber): Uint8Array {
  return new ByteWriter(5).u8(0x03).u32(number).take();
}

/**
 * The newest configurations. Each has a record in the controller's state: the whole configuration, or what has changed since the one before.
 * Only their numbers and sizes are in memory, since they are rarely needed and each lists every shard.
 */
export class History {
  /** In ascending order of the numbers. The first one is complete. */
  readonly #kept = new Map<ConfigNumber, HistoryEntry>();
  /** The retained numbers in runs: each complete record with the changes after it. */
  #runs: ConfigNumber[][] = [];
  #bytes = 0;
  #newest: ConfigNumber = 0;
  /** The size of the last complete record, and that of the changes after it. */
  #completeBytes = 0;
  #changesBytes = 0;

  restore(state: Reader): void {
    this.#kept.clear();
    this.#runs = [];
    this.#bytes = 0;
    this.#newest = 0;
    const cursor = state.range(KEYS);
    for (let pair = cursor.next(); pair; pair = cursor.next()) {
      const key = new ByteReader(pair.key);
      key.u8();
      const isComplete = !startsWith(pair.value, SINCE);
      this.#add(key.u32(), { bytes: pair.value.length, isComplete });
    }
    cursor.close();
  }

  /**
   * Must be called for every change of the map. Returns the writes that store the new configuration. There are none if the
   * configuration has not changed.
   */
  record(before: ClusterMap, after: ClusterMap): Write[] {
    const changes = configurationChanges(before, after, this.#newest);
    if (!changes) return [];
    const isComplete =
      !hasRule(after.level, 'map-deltas') ||
      this.#kept.size === 0 ||
      this.#changesBytes > Math.max(this.#completeBytes, CHANGES_BYTES_MIN);
    const value = utf8(JSON.stringify(isComplete ? configurationOf(after) : changes));
    this.#add(after.number, { bytes: value.length, isComplete });
    const forgotten = this.#forget().map((number) => ({ key: keyOf(number), value: undefined }));
    return [...forgotten, { key: keyOf(after.number), value }];
  }

  #add(number: ConfigNumber, kept: HistoryEntry): void {
    this.#kept.set(number, kept);
    this.#bytes += kept.bytes;
    this.#newest = number;
    if (kept.isComplete) this.#runs.push([]);
    this.#runs.at(-1)?.push(number);
    if (kept.isComplete) {
      this.#completeBytes = kept.bytes;
      this.#changesBytes = 0;
    } else this.#changesBytes += kept.bytes;
  }

  /** Forgets old configurations and returns their numbers. Changes are forgotten together with the complete record before them. */
  #forget(): ConfigNumber[] {
    const forgotten: ConfigNumber[] = [];
    for (let run = this.#runs[0]; run && this.#runs.length > 1; run = this.#runs[0]) {
      const isEnough = this.#kept.size - run.length >= HISTORY_LENGTH;
      if (!isEnough && this.#bytes <= HISTORY_BYTES) break;
      this.#runs.shift();
      for (const number of run) {
        this.#bytes -= this.#kept.get(number)?.bytes ?? 0;
        this.#kept.delete(number);
        forgotten.push(number);
      }
    }
    return forgotten;
  }

  /**
   * Returns the newest configuration at or before the number, or with -1 the newest of all. Before the first one, it returns the
   * empty configuration 0. If the configuration is not available, it returns the reason in one line.
   */
  find(number: ConfigNumber, state: Reader): Configuration | string {
    if (!Number.isSafeInteger(number) || number < -1) {
      return `${number} is no number of a configuration`;
    }
    if (number === 0) return EMPTY;
    const numbers = [...this.#kept.keys()];
    const oldest = numbers[0];
    if (oldest === undefined) return EMPTY;
    const found = number === -1 ? numbers.at(-1) : numbers.findLast((kept) => kept <= number);
    if (found === undefined) {
      return `configuration ${number} is forgotten: the oldest one that is kept is ${oldest}`;
    }
    const complete = numbers.findLast((one) => one <= found && this.#kept.get(one)?.isComplete);
    const needed = numbers.filter((one) => one > (complete as number) && one <= found);
    const changes = needed.map((one) => read<ConfigurationChanges>(one, state));
    return withConfigurationChanges(read<Configuration>(complete as number, state), changes);
  }
}

function read<Value>(number: ConfigNumber, state: Reader): Value {
  const value = state.get(keyOf(number));
  if (!value) throw new InvariantError(`configuration ${number} is not in the state`);
  return JSON.parse(utf8Text(value)) as Value;
}
