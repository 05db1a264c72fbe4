import { invariant } from '../../../base/invariant/index.ts';
import { type Kernel, ReferenceKernel, simdKernel } from './kernel.ts';

const ARENA_BYTES_MIN = 4 * 1024 * 1024;
/** Each arena reserves gigabytes of addresses, so that a large cache has larger arenas instead of more. */
const ARENAS_MAX = 512;
/** An arena with less free space counts as full. A compaction therefore moves at most 15 bytes for each byte that it gains. */
const FREE_SHARE = 1 / 16;

/** The codes of one block. Any later `store` may move them. */
export interface Allocation {
  arena: Arena;
  start: number;
  readonly length: number;
}

/** The memory of one kernel. Allocations are appended, and the gaps between them are closed when the end is reached. */
class Arena {
  readonly kernel: Kernel;
  /** In the order of their positions. */
  readonly allocations = new Set<Allocation>();
  usedBytes = 0;
  #end = 0;

  constructor(kernel: Kernel) {
    this.kernel = kernel;
  }

  canAppend(length: number): boolean {
    return this.#end + length <= this.kernel.codes.length;
  }

  append(allocation: Allocation, codes: Int8Array): void {
    if (!this.canAppend(codes.length)) this.#compact();
    this.kernel.codes.set(codes, this.#end);
    allocation.arena = this;
    allocation.start = this.#end;
    this.allocations.add(allocation);
    this.#end += codes.length;
    this.usedBytes += codes.length;
  }

  #compact(): void {
    this.#end = 0;
    for (const allocation of this.allocations) {
      const { start, length } = allocation;
      if (start > this.#end) this.kernel.codes.copyWithin(this.#end, start, start + length);
      allocation.start = this.#end;
      this.#end += length;
    }
  }
}

/** The view is valid until the next `store`. */
export function codesOf({ arena, start, length }: Allocation): Int8Array {
  return arena.kernel.codes.subarray(start, start + length);
}

/** The memory that codes of this length take, with their part of the free space. */
export function footprintOf(length: number): number {
  return Math.ceil(length / (1 - FREE_SHARE));
}

/**
 * Keeps codes where the kernel can scan them. A memory of WebAssembly never shrinks, so that there are many small ones, and those that are
 * no longer needed are left to the garbage collector. An arena is added only when the footprints of the codes fill all others.
 */
export class CodeMemory {
  readonly #arenaBytes: number;
  #arenas: Arena[] = [];

  constructor(bytesMax: number, arenaBytesMin = ARENA_BYTES_MIN) {
    this.#arenaBytes = Math.max(arenaBytesMin, Math.ceil(bytesMax / ARENAS_MAX));
  }

  /** The size of all arenas. */
  get bytes(): number {
    return this.#arenas.length * this.#arenaBytes;
  }

  store(codes: Int8Array): Allocation {
    invariant(codes.length <= FREE_SHARE * this.#arenaBytes, 'a block is too large for an arena');
    this.#shrink();
    const allocation = { arena: this.#arenaFor(codes.length), start: 0, length: codes.length };
    allocation.arena.append(allocation, codes);
    return allocation;
  }

  free(allocation: Allocation): void {
    const { arena } = allocation;
    invariant(arena.allocations.delete(allocation), 'codes were freed twice');
    arena.usedBytes -= allocation.length;
    // One empty arena stays, since a block that has changed is freed and stored again.
    if (arena.usedBytes === 0)
      this.#arenas = this.#arenas.filter((one) => one === arena || one.usedBytes > 0);
  }

  #arenaFor(length: number): Arena {
    const open = this.#arenas.find((arena) => arena.canAppend(length));
    if (open) return open;
    const emptiest = this.#emptiest();
    if (emptiest && footprintOf(emptiest.usedBytes) <= this.#arenaBytes) return emptiest;
    const added = new Arena(simdKernel(this.#arenaBytes) ?? new ReferenceKernel(this.#arenaBytes));
    this.#arenas.push(added);
    return added;
  }

  #emptiest(): Arena | undefined {
    let [emptiest] = this.#arenas;
    for (const arena of this.#arenas)
      if (arena.usedBytes < (emptiest?.usedBytes ?? 0)) emptiest = arena;
    return emptiest;
  }

  /** Gives up one sparse arena. New blocks may spend their budget on keys and filter values, and would never fill the gaps. */
  #shrink(): void {
    const used = this.#arenas.reduce((sum, { usedBytes }) => sum + usedBytes, 0);
    if (this.bytes - footprintOf(used) < 2 * this.#arenaBytes) return;
    const emptiest = this.#emptiest();
    this.#arenas = this.#arenas.filter((arena) => arena !== emptiest);
    for (const allocation of emptiest?.allocations ?? [])
      this.#arenaFor(allocation.length).append(allocation, codesOf(allocation));
  }
}
