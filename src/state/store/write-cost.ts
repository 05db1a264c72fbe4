import { hash32 } from '../../base/bytes/index.ts';
import type { Reader } from '../../storage/engine/index.ts';
import {
  type Action,
  CompactItem,
  decodeAction,
  isBlind,
  jsonLengthOf,
  type StoredItem,
  storagePlace,
} from '../item/index.ts';
import type { DataCommand } from './commands/kinds.ts';
import { READ_BYTES_MAX } from './commands/prepare.ts';
import { itemKey } from './keys.ts';
import type { StreamSettings } from './shards/settings.ts';
import type { Shards } from './shards/shards.ts';
import { lengthAsJson } from './stored-value.ts';

/** One item that a command of a client writes or checks. */
export interface WrittenItem {
  readonly table: number;
  readonly key: Uint8Array;
  readonly action: Action;
  readonly localIndexes: number;
  readonly globalIndexes: number;
  /** Whether a stream, an archive or a feed gets a record of the change. */
  readonly isJournaled: boolean;
  /** The stream that gets one. */
  readonly stream: StreamSettings | undefined;
}

/** The work for any item, as a number of bytes that take as long. */
const ITEM_WORK = 1024;
/** Parsing an item and encoding it again takes this many times as long as copying it, before its indexes are examined. */
const EVALUATION_FACTOR = 2;
/** A smaller put cannot make the item that it replaces much more expensive. */
const GROWING_PUT_BYTES = 2048;

/** The items of a write, of a batch, of a transaction's `prepare`, or from another region. Other commands have none. */
export function writtenItems(command: DataCommand, shards: Pick<Shards, 'at'>): WrittenItem[] {
  if (command.kind === 'write') return [writtenItem(command.key, command.operation, shards)];
  if (command.kind === 'apply-changes')
    return command.changes.map(({ key, item }) => writtenItem(key, blindWrite(item), shards));
  if (command.kind === 'write-batch')
    return command.members.map(({ key, operation }) => writtenItem(key, operation, shards));
  if (command.kind !== 'prepare') return [];
  return command.items.map(({ key, action }) => writtenItem(key, decodeAction(action), shards));
}

function blindWrite(item: StoredItem | undefined): Action {
  const plain = {
    returnValues: 'NONE',
    condition: undefined,
    returnItemOnConditionFailure: false,
  } as const;
  return item ? { kind: 'put', item, ...plain } : { kind: 'delete', ...plain };
}

function writtenItem(key: Uint8Array, action: Action, shards: Pick<Shards, 'at'>): WrittenItem {
  const place = storagePlace(key);
  const settings = shards.at(place)?.settings;
  const localIndexes = settings?.localIndexes.length ?? 0;
  const globalIndexes = settings?.globalIndexes.length ?? 0;
  return {
    table: place.table,
    key,
    action,
    localIndexes,
    globalIndexes,
    stream: settings?.stream,
    isJournaled:
      settings?.stream !== undefined ||
      settings?.archive !== undefined ||
      settings?.replication !== undefined,
  };
}

/**
 * Predicts the work that commands will cause on every replica, in bytes that take as long to copy (Q1). A command of a hundred bytes
 * may update an item of 400 KB in 20 indexes, so the prediction reads the stored item, and accounts for what the commands in flight
 * may add to it. Only a leader uses this, and it has no influence on the state.
 */
export class WorkEstimator {
  /** The bytes that commands in flight may add to items, by hashes of their keys. A collision only makes a prediction too high. */
  readonly #growth = new Map<number, number>();

  estimate(items: readonly WrittenItem[], commandBytes: number, state: Reader): number {
    const share = commandBytes / Math.max(1, items.length);
    let work = commandBytes + ITEM_WORK * items.length;
    let readBytes = 0;
    for (const item of items) {
      const indexes = item.localIndexes + item.globalIndexes;
      const isParsed = indexes > 0 || !isBlind(item.action);
      if (!isParsed && !item.isJournaled) continue;
      const value = state.get(itemKey(item.key));
      const stored = value ? lengthAsJson(value) : 0;
      const ownBytes = ownBytesOf(item, share);
      const growth = this.#growth.size > 0 ? (this.#growth.get(slotOf(item)) ?? 0) : 0;
      if (item.isJournaled) work += stored + growth + ownBytes;
      if (isParsed)
        work += (EVALUATION_FACTOR + indexes) * (stored + growth + (indexes > 0 ? ownBytes : 0));
      readBytes += stored;
      // The command ends here, too, and its items come again one by one.
      if (readBytes > READ_BYTES_MAX) break;
    }
    return Math.ceil(work);
  }

  /** Must be called with 1 when a command is proposed, and with -1 when it has its result. */
  count(items: readonly WrittenItem[], commandBytes: number, sign: 1 | -1): void {
    for (const item of items) {
      const bytes = ownBytesOf(item, Math.ceil(commandBytes / items.length));
      const { kind } = item.action;
      if (kind !== 'update' && (kind !== 'put' || bytes < GROWING_PUT_BYTES)) continue;
      const slot = slotOf(item);
      const growth = (this.#growth.get(slot) ?? 0) + sign * bytes;
      if (growth === 0) this.#growth.delete(slot);
      else this.#growth.set(slot, growth);
    }
  }
}

/** The item's share of its command, or the JSON that a compact item stands for. */
function ownBytesOf({ action }: WrittenItem, share: number): number {
  const isCompact = action.kind === 'put' && action.item instanceof CompactItem;
  return isCompact ? Math.max(share, jsonLengthOf(action.item)) : share;
}

/** V8 keeps integers of 30 bits in a map without allocating them. */
function slotOf({ key }: WrittenItem): number {
  return hash32(key, 0) >>> 2;
}
