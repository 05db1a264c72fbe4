import { compareBytes, toLatin1 } from '../../../base/bytes/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import type { Range, WorkCounter } from '../../../storage/engine/index.ts';
import type { Block, EncodedBlock } from './block.ts';
import { type Allocation, CodeMemory } from './code-memory.ts';

/**
 * A block that was used within this time stays, in milliseconds. That is longer than a search may take. Searches of an index that is
 * larger than the cache would otherwise replace each block just before they need it again.
 */
const KEPT_MS = 10_000;
/** Blocks that were searched within this time count as the working set. */
const ACTIVE_MS = 3_600_000;
/** A block with more changed entries is dropped. */
const CHANGES_MAX = 32;
const CHANGE_OVERHEAD_BYTES = 256;

export interface VectorCacheOptions {
  readonly bytesMax: number;
  readonly clock: Pick<Clock, 'monotonic'>;
  /** Scans of codes count here, since they read nothing from the engine (E9). */
  readonly work: Pick<WorkCounter, 'keys'>;
  readonly keptMs?: number | undefined;
}

/** A block in the cache. */
export interface CachedBlock {
  readonly block: Block;
  readonly codes: Allocation;
  readonly owner: ShardCodes;
  /** The keys in the block's range whose entries have changed since it was made, by their names. */
  changed: Map<string, Uint8Array> | undefined;
  bytes: number;
  usedAt: number;
}

/** The memory for the codes of all vector indexes on a node. It is not part of the replicated state, and no result depends on it. */
export class VectorCache {
  readonly clock: VectorCacheOptions['clock'];
  readonly work: VectorCacheOptions['work'];
  readonly bytesMax: number;
  readonly memory: CodeMemory;
  readonly #keptMs: number;
  /** The least recently used comes first. */
  readonly #held = new Set<CachedBlock>();
  #bytes = 0;

  constructor({ bytesMax, clock, work, keptMs = KEPT_MS }: VectorCacheOptions) {
    this.bytesMax = bytesMax;
    this.memory = new CodeMemory(bytesMax);
    this.clock = clock;
    this.work = work;
    this.#keptMs = keptMs;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Undefined while the cache is empty. */
  report(): { readonly activeBytes: number; readonly maxBytes: number } | undefined {
    if (this.#bytes === 0) return undefined;
    const since = this.clock.monotonic() - ACTIVE_MS;
    let activeBytes = this.#bytes;
    for (const held of this.#held) {
      if (held.usedAt > since) break;
      activeBytes -= held.bytes;
    }
    return { activeBytes, maxBytes: this.bytesMax };
  }

  /** Evicts idle blocks until `bytes` more bytes fit. Returns whether they do. */
  makeRoom(bytes: number): boolean {
    const idleSince = this.clock.monotonic() - this.#keptMs;
    for (const held of this.#held) {
      if (this.#bytes + bytes <= this.bytesMax || held.usedAt > idleSince) break;
      held.owner.drop(held);
    }
    return this.#bytes + bytes <= this.bytesMax;
  }

  use(held: CachedBlock, now: number): void {
    held.usedAt = now;
    this.#held.delete(held);
    this.#held.add(held);
  }

  /** Charges `bytes` more bytes to the block, if they fit without an eviction. */
  grow(held: CachedBlock, bytes: number): boolean {
    if (this.#bytes + bytes > this.bytesMax) return false;
    this.#bytes += bytes;
    held.bytes += bytes;
    return true;
  }

  release(held: CachedBlock): void {
    if (!this.#held.delete(held)) return;
    this.#bytes -= held.bytes;
    this.memory.free(held.codes);
  }
}

/** The cached blocks of one shard. Their ranges do not overlap, and there may be gaps between them. */
export class ShardCodes {
  readonly #cache: VectorCache;
  /** In the order of their ranges. */
  readonly #held: CachedBlock[] = [];
  /** The position that `from` has found last. */
  #last = 0;

  constructor(cache: VectorCache) {
    this.#cache = cache;
  }

  /** The block whose range has this key of the engine, or else the next one. */
  from(key: Uint8Array): CachedBlock | undefined {
    // A scan passes the end of the block before, which spares it the search.
    this.#last = this.#held[this.#last]?.block.to === key ? this.#last + 1 : this.#positionOf(key);
    return this.#held[this.#last];
  }

  /** The number of blocks that have keys of the range, or one more. */
  blocksIn({ from, to }: Range): number {
    return this.#positionOf(to) - this.#positionOf(from) + 1;
  }

  /** Keeps the block. Returns false if there is no room. No other block may have keys of its range. */
  add({ block, codes }: EncodedBlock): boolean {
    if (block.rows === 0) return true;
    const cache = this.#cache;
    if (!cache.makeRoom(block.bytes)) return false;
    const held: CachedBlock = {
      block,
      codes: cache.memory.store(codes),
      owner: this,
      changed: undefined,
      bytes: 0,
      usedAt: 0,
    };
    cache.grow(held, block.bytes);
    cache.use(held, cache.clock.monotonic());
    this.#held.splice(this.#positionOf(block.from), 0, held);
    return true;
  }

  /** Must be called whenever the entry with this key of the engine changes. The next search reads it. */
  noteChange(key: Uint8Array): void {
    const held = this.from(key);
    if (!held || compareBytes(key, held.block.from) < 0) return;
    held.changed ??= new Map();
    const name = toLatin1(key);
    if (held.changed.has(name)) return;
    const bytes = CHANGE_OVERHEAD_BYTES + 2 * key.length;
    if (held.changed.size < CHANGES_MAX && this.#cache.grow(held, bytes))
      held.changed.set(name, key.slice());
    else this.drop(held);
  }

  drop(held: CachedBlock): void {
    this.#held.splice(this.#positionOf(held.block.from), 1);
    this.#cache.release(held);
  }

  clear(): void {
    for (const held of this.#held.splice(0)) this.#cache.release(held);
  }

  /** The position of the first block that ends after the key. */
  #positionOf(key: Uint8Array): number {
    let [low, high] = [0, this.#held.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes((this.#held[middle] as CachedBlock).block.to, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

const NO_CACHE: VectorCacheOptions = {
  bytesMax: 0,
  clock: { monotonic: () => 0 },
  work: { keys: 0 },
};

/**
 * The cached codes of one replica, by the ids of the shards. While a shard is served, only `update-entries` changes its entries. A split, a
 * merge, a move or a snapshot replaces the shard, and its codes are forgotten.
 */
export class GroupCodes {
  readonly cache: VectorCache;
  readonly #shards = new Map<number, ShardCodes>();

  constructor(cache = new VectorCache(NO_CACHE)) {
    this.cache = cache;
  }

  codesOf(shard: number): ShardCodes {
    return this.#shards.getOrInsertComputed(shard, () => new ShardCodes(this.cache));
  }

  noteChange(shard: number, key: Uint8Array): void {
    this.#shards.get(shard)?.noteChange(key);
  }

  forget(shard: number): void {
    this.#shards.get(shard)?.clear();
    this.#shards.delete(shard);
  }

  clear(): void {
    for (const shard of this.#shards.keys()) this.forget(shard);
  }
}
