import { ByteReader, MalformedError, readU32, writeU32 } from '../../../base/bytes/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import type { StoragePlace } from '../../item/index.ts';
import { BLOCKS_MAX, BlockStream } from '../block-stream.ts';
import type { RetryKeys } from '../keys.ts';
import { RETRY_TOKEN_BYTES, type RetryToken } from './retry-token.ts';

const SLOTS_MIN = 64;
/** The size of an entry in memory: two words of an index that is one third to two thirds full. */
const ENTRY_MEMORY_BYTES = 16;

/** The length of token and hash. */
const ENTRY_BYTES_MIN = RETRY_TOKEN_BYTES + 8;
/** Longer outcomes are kept apart from the tokens, because a restart reads all tokens. */
const INLINE_MAX = 32;
/** Responses up to this size take about as much space as the log entries of their writes, so that only a share of the disk bounds them. */
export const ORDINARY_RESPONSE_BYTES = 4096;

/** The size of a table's outcomes that are kept apart, and the part of it by which they exceed {@link ORDINARY_RESPONSE_BYTES}. */
export interface OutcomeSizes {
  retainedBytes: number;
  excessBytes: number;
}

/** The place is that of the item: see sessions.ts. */
export interface PlacedToken extends StoragePlace {
  readonly token: RetryToken;
}

export interface RetryEntry extends PlacedToken {
  readonly outcome: Uint8Array;
}

/** The ends of the two rows of blocks. The state has them in the record of the generation. */
export interface GenerationEnds {
  readonly number: number;
  /** The number of entries. */
  readonly count: number;
  readonly tokensClosed: number;
  readonly tokensOpen: number;
  readonly outcomesClosed: number;
  readonly outcomesOpen: number;
}

/**
 * The responses of some seconds by retry token. Memory has a hash table of their places, and the state has the entries:
 *
 *     an entry:  token, 16 bytes · hash of the partition key, u64 · table id, varint · length of the outcome, varint
 *                · the outcome up to 32 bytes, or its place among the outcomes, u32
 *
 * Entries are only added, so that every replica has the same blocks.
 */
export class RetryGeneration {
  readonly number: number;
  readonly #tokens: BlockStream;
  readonly #outcomes: BlockStream;
  #count = 0;
  #storedBytes = 0;
  readonly #outcomeSizes = new Map<number, OutcomeSizes>();
  /** Pairs: the token's first four bytes, and the entry's place plus one, 0 when the slot is empty. Linear probing. */
  #slots: Uint32Array<ArrayBuffer>;

  /** `blockBytes`: see block-stream.ts. `expected`: number of entries for which the table has room from the start. */
  constructor(number: number, keys: RetryKeys, blockBytes: number, expected = 0) {
    this.number = number;
    this.#tokens = new BlockStream((block) => keys.tokens(number, block), blockBytes);
    this.#outcomes = new BlockStream((block) => keys.outcomes(number, block), blockBytes);
    let slots = SLOTS_MIN;
    while (2 * slots < 3 * expected) slots *= 2;
    this.#slots = new Uint32Array(2 * slots);
  }

  /** Throws MalformedError when the state is incomplete. */
  static restore(
    ends: GenerationEnds,
    keys: RetryKeys,
    blockBytes: number,
    state: Pick<Reader, 'get'>,
  ): RetryGeneration {
    const generation = new RetryGeneration(ends.number, keys, blockBytes, ends.count);
    const tokens = generation.#tokens;
    const outcomes = generation.#outcomes;
    for (let i = 0; i <= ends.tokensClosed; i++) {
      const block = read(state, tokens.keyOf(i));
      generation.#indexBlock(i, block);
      if (i < ends.tokensClosed) continue;
      if (block.length !== ends.tokensOpen) throw notWhole(tokens.keyOf(i), block.length);
      tokens.restore(i, block);
    }
    if (ends.outcomesOpen > 0) {
      const block = read(state, outcomes.keyOf(ends.outcomesClosed));
      if (block.length !== ends.outcomesOpen) {
        throw notWhole(outcomes.keyOf(ends.outcomesClosed), block.length);
      }
      outcomes.restore(ends.outcomesClosed, block);
    }
    if (generation.#count !== ends.count) {
      throw new MalformedError(`${generation.#count} of ${ends.count} retries of ${ends.number}`);
    }
    return generation;
  }

  get count(): number {
    return this.#count;
  }

  /** The size in memory. It depends on the entries alone. */
  get bytes(): number {
    const { openLength } = this.#tokens;
    return ENTRY_MEMORY_BYTES * this.#count + openLength + this.#outcomes.openLength;
  }

  /** The size in the engine. */
  get storedBytes(): number {
    return this.#storedBytes;
  }

  outcomesOf(table: number): Readonly<OutcomeSizes> | undefined {
    return this.#outcomeSizes.get(table);
  }

  /** Whether the generation is nearly as large as it can be. */
  get isFull(): boolean {
    return Math.max(this.#tokens.closed, this.#outcomes.closed) > BLOCKS_MAX / 2;
  }

  get ends(): GenerationEnds {
    return {
      number: this.number,
      count: this.#count,
      tokensClosed: this.#tokens.closed,
      tokensOpen: this.#tokens.openLength,
      outcomesClosed: this.#outcomes.closed,
      outcomesOpen: this.#outcomes.openLength,
    };
  }

  /**
   * The newest entry with the token, as a copy. `tag` has the token's first four bytes, and `last` is the mask of the bits that count in
   * the token's last byte. With a `place`, entries of other places do not count.
   */
  find(
    token: RetryToken,
    tag: number,
    state: Pick<Reader, 'get'>,
    last: number,
    place: StoragePlace | undefined,
  ): RetryEntry | undefined {
    const slots = this.#slots;
    const mask = slots.length - 2;
    let slot = (2 * tag) & mask;
    let newest = 0;
    let newestBlock: Uint8Array | undefined;
    for (;;) {
      const position = slots[slot + 1] as number;
      if (position === 0) break;
      if (slots[slot] === tag && position > newest) {
        // Four equal bytes nearly always mean the same token, so that only repeated requests read a block of the state.
        const block = this.#blockOf(this.#tokens, (position - 1) >>> 16, state);
        const at = (position - 1) & 0xffff;
        if (isAt(block, at, token, last) && (!place || hasPlace(block, at, place))) {
          newest = position;
          newestBlock = block;
        }
      }
      slot = (slot + 2) & mask;
    }
    if (!newestBlock) return undefined;
    const reader = new ByteReader(newestBlock, (newest - 1) & 0xffff);
    const placed = placedTokenOf(reader);
    return {
      ...placed,
      token: placed.token.slice(),
      outcome: this.#outcomeOf(reader, state).slice(),
    };
  }

  /** Adds the blocks that are full now to `writes`. `last` replaces the token's last byte. */
  add({ token, table, hash, outcome }: RetryEntry, writes: Write[], last?: number): void {
    const { length } = outcome;
    let place = 0;
    if (length > INLINE_MAX) {
      place = this.#outcomes.reserve(length, writes);
      this.#outcomes.buffer.set(outcome, this.#outcomes.openLength);
      this.#outcomes.advance(length);
    }
    const tail = length > INLINE_MAX ? 4 : length;
    const bytes = ENTRY_BYTES_MIN + varintBytes(table) + varintBytes(length) + tail;
    const position = this.#tokens.reserve(bytes, writes);
    const { buffer } = this.#tokens;
    let at = position & 0xffff;
    for (let i = 0; i < RETRY_TOKEN_BYTES; i++) buffer[at++] = token[i] as number;
    if (last !== undefined) buffer[at - 1] = last;
    writeU32(buffer, at, hash.high);
    writeU32(buffer, at + 4, hash.low);
    at = putVarint(buffer, at + 8, table);
    at = putVarint(buffer, at, length);
    if (length > INLINE_MAX) writeU32(buffer, at, place);
    else for (let i = 0; i < length; i++) buffer[at + i] = outcome[i] as number;
    this.#tokens.advance(bytes);
    this.#index(readU32(token, 0), position);
    this.#storedBytes += bytes;
    if (length > INLINE_MAX) this.#countOutcome(table, length);
  }

  #countOutcome(table: number, length: number): void {
    this.#storedBytes += length;
    const sizes = this.#outcomeSizes.getOrInsertComputed(table, () => ({
      retainedBytes: 0,
      excessBytes: 0,
    }));
    sizes.retainedBytes += length;
    sizes.excessBytes += Math.max(0, length - ORDINARY_RESPONSE_BYTES);
  }

  /** Adds writes for the blocks that are not full, unless the state has them already. `kept` tells what it has. The values are views. */
  openBlocks(kept: GenerationEnds | undefined, writes: Write[]): void {
    const { tokensClosed, tokensOpen, outcomesClosed, outcomesOpen } = this.ends;
    if (kept?.tokensClosed !== tokensClosed || kept.tokensOpen !== tokensOpen) {
      writes.push({ key: this.#tokens.keyOf(tokensClosed), value: this.#tokens.open });
    }
    if (outcomesOpen === 0) return;
    if (kept?.outcomesClosed !== outcomesClosed || kept.outcomesOpen !== outcomesOpen) {
      writes.push({ key: this.#outcomes.keyOf(outcomesClosed), value: this.#outcomes.open });
    }
  }

  /** Adds writes that delete all blocks, also those that may be in the state. */
  deleteBlocks(writes: Write[]): void {
    for (const stream of [this.#tokens, this.#outcomes]) {
      for (let i = 0; i <= stream.closed; i++) {
        writes.push({ key: stream.keyOf(i), value: undefined });
      }
    }
  }

  /**
   * Yields the entries in the order in which they were added, from a position on. A position is 0 or the `end` of an entry, and is the same
   * on every replica. The bytes are views. An entry that is not wanted is undefined, and its outcome, which may be large, is not read (E9).
   */
  *entries(
    state: Pick<Reader, 'get'>,
    from: number,
    wants: (place: StoragePlace) => boolean,
  ): Generator<{ readonly entry: RetryEntry | undefined; readonly end: number }> {
    for (let i = from >>> 16; i <= this.#tokens.closed; i++) {
      const block = this.#blockOf(this.#tokens, i, state);
      const reader = new ByteReader(block, i === from >>> 16 ? from & 0xffff : 0);
      while (reader.remaining > 0) {
        const placed = placedTokenOf(reader);
        let entry: RetryEntry | undefined;
        if (wants(placed)) entry = { ...placed, outcome: this.#outcomeOf(reader, state) };
        else skipOutcome(reader);
        yield { entry, end: i * 0x1_0000 + reader.position };
      }
    }
  }

  /** Reads the rest of an entry after its table id. The bytes are a view. */
  #outcomeOf(reader: ByteReader, state: Pick<Reader, 'get'>): Uint8Array {
    const length = reader.varint();
    if (length <= INLINE_MAX) return reader.raw(length);
    const place = reader.u32();
    const block = this.#blockOf(this.#outcomes, place >>> 16, state);
    const at = place & 0xffff;
    if (at + length > block.length)
      throw notWhole(this.#outcomes.keyOf(place >>> 16), block.length);
    return block.subarray(at, at + length);
  }

  #blockOf(stream: BlockStream, block: number, state: Pick<Reader, 'get'>): Uint8Array {
    return block === stream.closed ? stream.open : read(state, stream.keyOf(block));
  }

  #indexBlock(number: number, block: Uint8Array): void {
    for (let start = 0; start < block.length; ) {
      let at = start + ENTRY_BYTES_MIN;
      // Table and length are varints: the last byte of each has no high bit.
      while ((block[at] as number) >= 0x80) at++;
      at++;
      let length = 0;
      let scale = 1;
      for (; (block[at] as number) >= 0x80; at++) {
        length += ((block[at] as number) & 0x7f) * scale;
        scale *= 0x80;
      }
      length += (block[at] as number) * scale;
      const end = at + 1 + (length > INLINE_MAX ? 4 : length);
      // Not a number when the block ends within the entry.
      if (!(end <= block.length)) throw notWhole(this.#tokens.keyOf(number), block.length);
      this.#index(readU32(block, start), number * 0x1_0000 + start);
      this.#storedBytes += end - start;
      if (length > INLINE_MAX) {
        this.#countOutcome(new ByteReader(block, start + ENTRY_BYTES_MIN).varint(), length);
      }
      start = end;
    }
  }

  #index(tag: number, position: number): void {
    this.#count++;
    if (3 * this.#count > this.#slots.length) this.#grow();
    place(this.#slots, tag, position + 1);
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Uint32Array(2 * old.length);
    for (let i = 0; i < old.length; i += 2) {
      const position = old[i + 1] as number;
      if (position !== 0) place(this.#slots, old[i] as number, position);
    }
  }
}

/** Reads an entry up to its outcome. The token is a view. */
function placedTokenOf(reader: ByteReader): PlacedToken {
  const token = reader.raw(RETRY_TOKEN_BYTES);
  const hash = { high: reader.u32(), low: reader.u32() };
  return { token, hash, table: reader.varint() };
}

function skipOutcome(reader: ByteReader): void {
  const length = reader.varint();
  reader.raw(length <= INLINE_MAX ? length : 4);
}

function place(slots: Uint32Array, tag: number, position: number): void {
  const mask = slots.length - 2;
  let slot = (2 * tag) & mask;
  while (slots[slot + 1] !== 0) slot = (slot + 2) & mask;
  slots[slot] = tag;
  slots[slot + 1] = position;
}

function read(state: Pick<Reader, 'get'>, key: Uint8Array): Uint8Array {
  const block = state.get(key);
  if (!block) throw notWhole(key, 0);
  return block;
}

function notWhole(key: Uint8Array, length: number): MalformedError {
  return new MalformedError(`retries: the block at ${key.join(' ')} has ${length} bytes`);
}

function isAt(block: Uint8Array, at: number, token: RetryToken, last: number): boolean {
  const end = RETRY_TOKEN_BYTES - 1;
  for (let i = 0; i < end; i++) if (block[at + i] !== token[i]) return false;
  return (((block[at + end] as number) ^ (token[end] as number)) & last) === 0;
}

/** Writes a varint as `ByteWriter` does. */
function putVarint(target: Uint8Array, start: number, value: number): number {
  let at = start;
  let rest = value;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) target[at++] = (rest % 0x80) | 0x80;
  target[at++] = rest;
  return at;
}

function varintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes++;
  return bytes;
}

function hasPlace(block: Uint8Array, at: number, { hash, table }: StoragePlace): boolean {
  const reader = new ByteReader(block, at + RETRY_TOKEN_BYTES);
  return reader.u32() === hash.high && reader.u32() === hash.low && reader.varint() === table;
}
