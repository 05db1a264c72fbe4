import {
  ByteReader,
  ByteWriter,
  equalBytes,
  MalformedError,
  readU32,
  toHex,
} from '../../../base/bytes/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import type { FeatureLevel } from '../../../base/levels/index.ts';
import {
  FIRST_TRANSIT_MS,
  REQUEST_TIMEOUT_MS,
  ROW_GRANT_MS,
  TRANSIT_MS,
} from '../../../base/timing/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import type { StoragePlace } from '../../item/index.ts';
import { FIRST_LEVEL, hasRule } from '../../rules/index.ts';
import { BLOCK_BYTES } from '../block-stream.ts';
import { RETRY_KEYS, type RetryKeys } from '../keys.ts';
import {
  type GenerationEnds,
  type OutcomeSizes,
  type PlacedToken,
  type RetryEntry,
  RetryGeneration,
} from './retry-generation.ts';
import { RETRY_TOKEN_BYTES, type RetryToken } from './retry-token.ts';

/**
 * How long responses are remembered. The rules depend on the level of the group, and times are milliseconds of session time.
 *
 * Level 2 allows for slow SDKs: boto3 waits a minute for a response, .NET a hundred seconds, and both pause for up to half a minute before
 * they try again. That covers one such wait. A call whose next attempts do not arrive either needs a shorter timeout (docs/clients.md).
 */
interface Rules {
  /** A response is remembered for at least this long after its command took effect, or after the last attempt that got it again. */
  readonly windowMs: number;
  /**
   * Responses expire a generation at a time, and a generation spans `units` times {@link UNIT_MS}. A response may therefore stay
   * that much longer.
   */
  readonly units: number;
  /** Above this size in memory, responses are evicted earlier, though never within `windowMinMs`. */
  readonly bytesMax: number;
  readonly windowMinMs: number;
  /** A generation of this size in memory ends early, so that `bytesMax` removes only a part of all responses at a time. */
  readonly generationBytesMax?: number;
}

const AT_FIRST_LEVEL: Rules = {
  windowMs: 60_000,
  units: 1,
  bytesMax: Number.POSITIVE_INFINITY,
  windowMinMs: 60_000,
};
const RULES: Rules = {
  windowMs: 150_000,
  units: 3,
  // This is half of the room for all remembered responses. The other half is for routers.
  bytesMax: 32 * 1024 * 1024,
  windowMinMs: 60_000,
};
invariant(TRANSIT_MS < RULES.windowMinMs, 'a response must outlast the transit of a retry');
invariant(
  FIRST_TRANSIT_MS < RULES.windowMinMs,
  'the response of a retry must outlast the first attempt',
);
invariant(
  ROW_GRANT_MS + REQUEST_TIMEOUT_MS < RULES.windowMinMs,
  'a response must outlast all attempts at a row of a bulk put',
);

/** One kind of remembered responses: where they are, and for how long. */
export interface RetryKind {
  readonly keys: RetryKeys;
  readonly rules: Rules;
}

const SINGLE_WRITES: RetryKind = { keys: RETRY_KEYS, rules: RULES };

/** A retry that comes later than this does not get the first response. */
export const RETRY_WINDOW_MS = RULES.windowMs;
/** The number of a generation is the session time of its beginning in this unit. */
export const UNIT_MS = 10_000;

/**
 * From level 2 on, the last bit of a remembered token says which attempt left the response: 1 for the first one. If a later attempt left it,
 * the first one may still be in progress and must not take effect after it.
 */
const LEFT_BY_FIRST = 1;
const WITHOUT_KIND = 0xff & ~LEFT_BY_FIRST;

const FORMAT = 1;

interface FoundEntry {
  readonly entry: RetryEntry;
  readonly generation: RetryGeneration;
}

/**
 * Remembers the responses of the last minutes by retry token. A request that an SDK sends again, through any router, therefore changes
 * nothing and gets its first response (S1).
 *
 * New responses go into the newest generation until its time is over. A generation is forgotten as a whole when its last response is
 * past the window. This depends on the time in the entries alone, so that it happens at the same entry on every replica (G20).
 *
 * The responses are in the engine, in blocks that are written when they are full. Memory has an index and the blocks that are not full, which
 * `cacheWrites` writes. It compares them with what the engine has, so that nothing special is needed after a failed flush, after a
 * snapshot, or with the state of another replica.
 */
export class IdempotencyStore {
  readonly #blockBytes: number;
  readonly #kind: RetryKind;
  /** Oldest first. */
  #generations: RetryGeneration[] = [];
  /** The sum of their sizes, which each write asks for. */
  #bytes = 0;
  #time = 0;
  #level = FIRST_LEVEL;

  /** `blockBytes` is the size of the blocks in the state (block-stream.ts). It must be the same on every replica. */
  constructor(blockBytes = BLOCK_BYTES, kind = SINGLE_WRITES) {
    this.#kind = kind;
    this.#blockBytes = blockBytes;
  }

  /** The size of all responses in memory. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The size of all responses in the engine. */
  get storedBytes(): number {
    let bytes = 0;
    for (const generation of this.#generations) bytes += generation.storedBytes;
    return bytes;
  }

  outcomesOf(table: number): OutcomeSizes {
    const sum = { retainedBytes: 0, excessBytes: 0 };
    for (const generation of this.#generations) {
      const sizes = generation.outcomesOf(table);
      sum.retainedBytes += sizes?.retainedBytes ?? 0;
      sum.excessBytes += sizes?.excessBytes ?? 0;
    }
    return sum;
  }

  /** The size in the engine of the responses that are past the window at this session time. */
  expiredBytes(time: number): number {
    const expired = this.#generations.filter(
      (one) => this.#ageMs(one, time) >= this.#rules.windowMs,
    );
    return expired.reduce((sum, { storedBytes }) => sum + storedBytes, 0);
  }

  /** The time since the generation took its last response, at the earliest. */
  #ageMs({ number }: RetryGeneration, time: number): number {
    return time - (number + this.#rules.units) * UNIT_MS;
  }

  get isEmpty(): boolean {
    return this.#generations.length === 0;
  }

  /** The number of responses. */
  get count(): number {
    let count = 0;
    for (const generation of this.#generations) count += generation.count;
    return count;
  }

  /** The newest outcome that is remembered under exactly this token, as a copy. */
  find(token: RetryToken, state: Reader): Uint8Array | undefined {
    return this.#find(token, state, 0xff)?.entry.outcome;
  }

  /**
   * A copy of the stored outcome to replay for an attempt, or undefined if the attempt must be evaluated. A first attempt is always
   * evaluated, unless a later attempt has overtaken it.
   */
  again(
    token: RetryToken,
    isFirst: boolean | undefined,
    state: Reader,
    writes: Write[],
    place?: StoragePlace,
  ): Uint8Array | undefined {
    if (!hasRule(this.#level, 'first-attempts')) return this.find(token, state);
    return this.#renew(this.#find(token, state, WITHOUT_KIND, place), isFirst, writes);
  }

  /** Like `again`, for all tokens of one entry, from level 2 on. See {@link adopt} for why they come together. */
  againAll(
    tokens: readonly PlacedToken[],
    isFirst: boolean | undefined,
    state: Reader,
    writes: Write[],
  ): (Uint8Array | undefined)[] {
    const found = this.#findEach(tokens, state, WITHOUT_KIND);
    return found.map((one) => this.#renew(one, isFirst, writes));
  }

  /** Finds the outcomes for later attempts without extending the time for which they are kept. */
  findAll(tokens: readonly PlacedToken[], state: Reader): (Uint8Array | undefined)[] {
    return this.#findEach(tokens, state, WITHOUT_KIND).map((one) => one?.entry.outcome);
  }

  /** Like `findAll`, for one token. */
  protected peek(token: RetryToken, place: StoragePlace, state: Reader): Uint8Array | undefined {
    return this.#find(token, state, WITHOUT_KIND, place)?.entry.outcome;
  }

  /** Tokens that come together are mostly in the same few blocks, and each block is read once (E9). */
  #findEach(
    tokens: readonly PlacedToken[],
    state: Reader,
    last: number,
  ): (FoundEntry | undefined)[] {
    let blocks: Map<string, Uint8Array | undefined> | undefined;
    const once: Pick<Reader, 'get'> = {
      get: (key) => {
        const name = toHex(key);
        blocks ??= new Map();
        if (!blocks.has(name)) blocks.set(name, state.get(key));
        return blocks.get(name);
      },
    };
    return tokens.map((one) => this.#find(one.token, once, last, one));
  }

  #renew(
    found: FoundEntry | undefined,
    isFirst: boolean | undefined,
    writes: Write[],
  ): Uint8Array | undefined {
    if (!found) return undefined;
    const { entry, generation } = found;
    if (isFirst && isLeftByFirst(entry)) return undefined;
    // The response is kept for a whole window from now on.
    if (this.#isOver(generation)) this.#add(entry, writes);
    return entry.outcome;
  }

  /** `isFirst` says that the outcome is that of a first attempt. The bytes are copied. */
  remember(entry: RetryEntry, writes: Write[], isFirst: boolean | undefined): void {
    if (!hasRule(this.#level, 'first-attempts')) {
      this.#add(entry, writes);
      return;
    }
    const last = entry.token[RETRY_TOKEN_BYTES - 1] as number;
    this.#add(entry, writes, (last & WITHOUT_KIND) | (isFirst ? LEFT_BY_FIRST : 0));
  }

  /**
   * Adopts responses from another group, except those already stored here. Responses that arrive together must be passed in one
   * call.
   */
  adopt(entries: readonly RetryEntry[], state: Reader, writes: Write[]): void {
    // All are looked for first, because remembering one may close a block, which is not in the state before this entry is applied.
    const found = this.#findEach(entries, state, 0xff);
    for (const [i, entry] of entries.entries()) if (!found[i]) this.#add(entry, writes);
  }

  /** To be called before each entry, with its session time, which never goes back. Forgets the responses that are past the window. */
  advance(sessionTime: number, level: FeatureLevel, writes: Write[]): void {
    this.#time = sessionTime;
    this.#level = level;
    if (this.#generations.length === 0) return;
    const { windowMs, bytesMax, windowMinMs } = this.#rules;
    for (;;) {
      const oldest = this.#generations[0];
      if (!oldest) return;
      const ageMs = this.#ageMs(oldest, sessionTime);
      // A generation that still takes responses stays, or the next one would reuse its number and its keys.
      const isEvicted = ageMs >= windowMinMs && this.bytes > bytesMax && this.#isOver(oldest);
      if (ageMs < windowMs && !isEvicted) return;
      oldest.deleteBlocks(writes);
      this.#generations.shift();
      this.#bytes -= oldest.bytes;
    }
  }

  get #rules(): Rules {
    return hasRule(this.#level, 'first-attempts') ? this.#kind.rules : AT_FIRST_LEVEL;
  }

  #find(
    token: RetryToken,
    state: Pick<Reader, 'get'>,
    last: number,
    place?: StoragePlace,
  ): FoundEntry | undefined {
    // The caller was authorized for this table and partition (Z3). The token alone does not prove them, since its hash is not cryptographic.
    const within = hasRule(this.#level, 'scoped-retry-tokens') ? place : undefined;
    const tag = readU32(token, 0);
    for (let i = this.#generations.length - 1; i >= 0; i--) {
      const generation = this.#generations[i] as RetryGeneration;
      const entry = generation.find(token, tag, state, last, within);
      if (entry) return { entry, generation };
    }
    return undefined;
  }

  #add(entry: RetryEntry, writes: Write[], last?: number): void {
    let generation = this.#generations.at(-1);
    if (!generation || this.#isOver(generation)) {
      const number = Math.floor(this.#time / UNIT_MS);
      // The new generation is sized for as many responses as the previous one, because growing the index is slow.
      generation = new RetryGeneration(
        number,
        this.#kind.keys,
        this.#blockBytes,
        generation?.count,
      );
      this.#generations.push(generation);
    }
    const before = generation.bytes;
    generation.add(entry, writes, last);
    this.#bytes += generation.bytes - before;
  }

  /** Whether the generation takes no more responses. */
  #isOver(generation: RetryGeneration): boolean {
    const { units, generationBytesMax } = this.#rules;
    const isFull =
      generation.isFull ||
      (generationBytesMax !== undefined && generation.bytes >= generationBytesMax);
    return Math.floor(this.#time / UNIT_MS) >= generation.number + (isFull ? 1 : units);
  }

  /**
   * Yields all responses from a place on, oldest first, each with the place after it. A place is a generation and a position in it
   * (retry-generation.ts). The bytes are views. A response that is not wanted is undefined.
   */
  *entries(
    state: Reader,
    from = { generation: 0, position: 0 },
    wants: (place: StoragePlace) => boolean = () => true,
  ): Generator<{
    readonly entry: RetryEntry | undefined;
    readonly generation: number;
    readonly position: number;
  }> {
    for (const generation of this.#generations) {
      const { number } = generation;
      if (number < from.generation) continue;
      const start = number === from.generation ? from.position : 0;
      for (const { entry, end } of generation.entries(state, start, wants)) {
        yield { entry, generation: number, position: end };
      }
    }
  }

  restore(state: Reader): void {
    const { keys } = this.#kind;
    const kept = [...readKept(state, keys).values()];
    this.#generations = kept.map((ends) =>
      RetryGeneration.restore(ends, keys, this.#blockBytes, state),
    );
    this.#bytes = this.#generations.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The writes that bring the responses in `persisted` up to date. The values are views. */
  cacheWrites(persisted: Reader): Write[] {
    const writes: Write[] = [];
    const { keys } = this.#kind;
    const kept = readKept(persisted, keys);
    for (const generation of this.#generations) {
      generation.openBlocks(kept.get(generation.number), writes);
    }
    const record = this.#record();
    const before = persisted.get(keys.record);
    const isSame = before && record ? equalBytes(before, record) : before === record;
    if (!isSame) writes.push({ key: keys.record, value: record });
    return writes;
  }

  /** The record: format, u8 · number of generations · for each the members of {@link GenerationEnds} in their order, as varints. */
  #record(): Uint8Array | undefined {
    if (this.#generations.length === 0) return undefined;
    const writer = new ByteWriter(128).u8(FORMAT).varint(this.#generations.length);
    for (const { ends } of this.#generations) {
      writer
        .varint(ends.number)
        .varint(ends.count)
        .varint(ends.tokensClosed)
        .varint(ends.tokensOpen)
        .varint(ends.outcomesClosed)
        .varint(ends.outcomesOpen);
    }
    return writer.take();
  }
}

function isLeftByFirst({ token }: RetryEntry): boolean {
  return ((token[RETRY_TOKEN_BYTES - 1] as number) & LEFT_BY_FIRST) !== 0;
}

/** The generations that the state has, by number, in ascending order. */
function readKept(state: Reader, keys: RetryKeys): Map<number, GenerationEnds> {
  const kept = new Map<number, GenerationEnds>();
  const record = state.get(keys.record);
  if (!record) return kept;
  const reader = new ByteReader(record);
  const format = reader.u8();
  if (format !== FORMAT) throw new MalformedError(`retries of format ${format}`);
  for (let left = reader.varint(); left > 0; left--) {
    const ends = {
      number: reader.varint(),
      count: reader.varint(),
      tokensClosed: reader.varint(),
      tokensOpen: reader.varint(),
      outcomesClosed: reader.varint(),
      outcomesOpen: reader.varint(),
    };
    kept.set(ends.number, ends);
  }
  reader.end();
  return kept;
}
