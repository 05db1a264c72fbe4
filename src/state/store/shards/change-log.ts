import { InvariantError } from '../../../base/invariant/index.ts';
import type { Write } from '../../../storage/engine/index.ts';
import { changeKey } from '../keys.ts';

/**
 * The readers of a shard's changes, each with the sequence up to which it needs none of them any more. Undefined: there is no such
 * reader. Changes are logged while there is a reader.
 */
export interface ChangeReaders {
  /** The group that fetches the shard (C3). */
  move: number | undefined;
}

/** A shard as the log sees it. */
export interface LoggedShard {
  readonly id: number;
  /** The number of the newest change. */
  readonly sequence: number;
  readonly items: number;
  readonly readers: ChangeReaders;
}

/** The length at which the log of a shard is truncated: the larger one of `min` and `perItem` for each of its items. */
export interface ChangeLogLimits {
  readonly min: number;
  readonly perItem: number;
}

/**
 * A group that does not fetch what it asked for must not fill the disk of the group that serves (S4). Before a log reaches this length, the
 * items could have been copied several times.
 */
const LIMITS: ChangeLogLimits = { min: 1_000_000, perItem: 4 };
/** The oldest changes are dropped, two for each new one, so that a log also gets shorter after its shard has lost items. */
const DROPPED_AT_ONCE = 2;

type Listener = (sequence: number, key: Uint8Array) => void;

/** Logs which items of a shard change. The log depends on the state alone, so that it is the same on every replica. */
export class ChangeLog {
  readonly #limits: ChangeLogLimits;
  /** By the ids of their shards. */
  readonly #listeners = new Map<number, Set<Listener>>();

  constructor(limits = LIMITS) {
    this.#limits = limits;
  }

  lengthMax({ items }: Pick<LoggedShard, 'items'>): number {
    return Math.max(this.#limits.min, this.#limits.perItem * items);
  }

  /** Calls `listener` with each change of the shard that this replica applies, until the result is called. */
  listen(shard: number, listener: Listener): () => void {
    const listeners = this.#listeners.getOrInsert(shard, new Set());
    listeners.add(listener);
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#listeners.delete(shard);
    };
  }

  /** Adds the writes that log the newest change of the shard. `key` is the storage key of the item that changed. */
  add(shard: LoggedShard, key: Uint8Array, writes: Write[]): void {
    const { id, sequence, readers } = shard;
    const listeners = this.#listeners.get(id);
    if (listeners) for (const listener of listeners) listener(sequence, key);
    const { move } = readers;
    if (move === undefined) return;
    if (sequence <= move) {
      throw new InvariantError(`change ${sequence} of shard ${id} comes after change ${move}`);
    }
    writes.push({ key: changeKey(id, sequence), value: key });
    const lengthMax = this.lengthMax(shard);
    const dropped = Math.min(DROPPED_AT_ONCE, Math.max(0, sequence - move - lengthMax));
    for (let i = 1; i <= dropped; i++) {
      writes.push({ key: changeKey(id, move + i), value: undefined });
    }
    readers.move = move + dropped;
  }
}
