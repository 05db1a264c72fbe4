import { compareBytes, concatBytes, copyBytes, toHex } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import { AT_ONCE, DiskError } from '../../base/ports/index.ts';
import type { CacheModel } from './cache-model.ts';
import { type Cursor, DelegatingCursor, LentRecord } from './cursor.ts';
import {
  type Commit,
  type CopyStep,
  type Deleted,
  type Engine,
  type EngineCopy,
  type EngineDamage,
  EngineDamagedError,
  type EngineSnapshot,
  type Range,
  type Reader,
  type ReplacedReader,
  type Span,
  type Wanted,
  type WantedRange,
  type Write,
} from './engine.ts';
import { DIGEST_PREFIX_BYTES, MAX_KEY_BYTES } from './limits.ts';
import { unpacked } from './packed.ts';
import { lendPoisonable, poisonLentBuffer } from './poisoned-buffers.ts';
import { Tree } from './tree.ts';

type Stage = 'visible' | 'durable';

export interface MemoryEngineOptions {
  /**
   * Runs `step` later, never within the call. A simulator can delay it with its clock. Commits keep their order whatever the delays
   * are. The default is a microtask. A step that stores `puts` values may be told for how long it has waited for the disk.
   */
  readonly schedule?: (stage: Stage, step: (syncMs?: number) => void, puts?: number) => void;
  /** A commit is refused with `full` if all keys and values together would have more bytes than this. */
  readonly capacityBytes?: number;
}

const LAST_KEY = Uint8Array.of(255, 255, 255, 255);

interface Version {
  readonly tree: Tree;
  readonly bytes: number;
}

interface PendingCommit {
  /** Returns the writes. It is called when the commit becomes visible. */
  readonly writes: () => readonly Write[];
  version: Version | undefined;
  puts?: number;
  /** Resolves the promise of the stage that the commit waits for. */
  resolve: () => void;
  reject: (error: unknown) => void;
}

/**
 * The engine in memory, with the limits and faults of LMDB (E6). Commits become visible and durable late, `crash` goes back to the
 * last durable one, snapshots do not change, keys have a maximum length, and the disk can be full.
 */
export class MemoryEngine implements Engine {
  readonly maxKeyBytes = MAX_KEY_BYTES;
  readonly poisonsBuffers = true;
  /** Called before each commit. If it returns an error code, the commit fails with it. */
  fault: (() => 'full' | 'failed' | undefined) | undefined;
  capacityBytes: number;
  /** While this is set, the engine is larger than its memory. A crash removes it. */
  cache: CacheModel | undefined;
  onDamage: ((damage: EngineDamage) => void) | undefined;
  onFailure: ((error: DiskError) => void) | undefined;
  onScrubbed: ((records: number) => void) | undefined;
  isGarbage: (key: Uint8Array) => boolean = () => false;
  scrubPace = AT_ONCE;
  readonly scrub = undefined;
  readonly usage = undefined;
  syncMs = 0;
  #failure: DiskError | undefined;
  readonly #damagedKeys = new Map<string, Uint8Array>();
  #lostKeys: readonly Uint8Array[] = [];
  readonly #options: MemoryEngineOptions;
  readonly #schedule: NonNullable<MemoryEngineOptions['schedule']>;
  #visible: Version;
  #durable: Version;
  /** The commits that are not visible yet, and those that are visible but not durable. The oldest is first. */
  #invisible: PendingCommit[] = [];
  #undurable: PendingCommit[] = [];
  #whenIdle: (() => void)[] = [];
  #state: 'open' | 'closed' | 'dead' = 'open';

  constructor(options: MemoryEngineOptions = {}) {
    this.#options = options;
    this.#schedule = options.schedule ?? inMicrotask;
    this.capacityBytes = options.capacityBytes ?? Number.POSITIVE_INFINITY;
    this.#visible = { tree: Tree.EMPTY, bytes: 0 };
    this.#durable = this.#visible;
  }

  freeSpace(): Promise<number> {
    return Promise.resolve(Math.max(0, this.capacityBytes - this.bytes));
  }

  /** The size of the visible keys and values, in bytes. */
  get bytes(): number {
    return this.#visible.bytes;
  }

  /**
   * Simulates a crash of the node. Returns the engine that the next start finds. The oldest `survivors` of the commits in progress
   * have become durable. No promise of this engine settles any more, so that code of the dead node does not continue.
   */
  crash(survivors = 0): MemoryEngine {
    this.#state = 'dead';
    const next = new MemoryEngine(this.#options);
    next.capacityBytes = this.capacityBytes;
    for (const [hex, key] of this.#damagedKeys) next.#damagedKeys.set(hex, key);
    next.#lostKeys = this.#lostKeys;
    let version = this.#durable;
    const pending = [...this.#undurable, ...this.#invisible];
    for (const { writes } of pending.slice(0, survivors)) version = applyWrites(version, writes());
    next.#visible = version;
    next.#durable = version;
    return next;
  }

  /** Returns a new engine with the data that is durable now. */
  copy(): MemoryEngine {
    const copy = new MemoryEngine(this.#options);
    copy.#visible = this.#durable;
    copy.#durable = this.#durable;
    return copy;
  }

  /** Damages the record at this key. Reads that meet it throw, and the scrub finds it soon. */
  damage(key: Uint8Array): void {
    this.#damagedKeys.set(toHex(key), key.slice());
    this.#schedule('visible', () => {
      if (this.#state === 'open' && !this.isGarbage(key)) this.onDamage?.(damageAt(key));
    });
  }

  /** Drops the record at this key, as a damaged page would. Only a verified read notices, since the scrub has not reached it yet. */
  lose(key: Uint8Array): void {
    this.#lostKeys = [...this.#lostKeys, key.slice()];
    const without = (version: Version) => applyWrites(version, [{ key, value: undefined }]);
    this.#visible = without(this.#visible);
    this.#durable = without(this.#durable);
    for (const commit of this.#undurable) commit.version &&= without(commit.version);
  }

  /** From now on, every read and every commit fails, although nothing is damaged. The next start finds everything that was durable. */
  fail(): void {
    this.#failure ??= new DiskError('failed', 'memory: injected');
    this.onFailure?.(this.#failure);
  }

  /** Returns one of the first keys, for tests that damage a record. */
  someKey(number: number): Uint8Array | undefined {
    const keys: Uint8Array[] = [];
    const cursor = this.#visible.tree.range({ from: new Uint8Array(0), to: LAST_KEY });
    for (let pair = cursor.next(); pair && keys.length < 200; pair = cursor.next()) {
      keys.push(pair.key);
    }
    return keys[number % Math.max(1, keys.length)]?.slice();
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#check();
    this.#checkRecord(key);
    const value = this.#visible.tree.get(key);
    return value && copyBytes(value);
  }

  range(range: Range): Cursor {
    return this.snapshot().range(range);
  }

  snapshot(): EngineSnapshot {
    this.#check();
    const lostKeys = this.#lostKeys;
    return new MemorySnapshot(
      this.#visible.tree,
      () => this.#check(),
      (key) => this.#checkRecord(key),
      ({ from, to }) => {
        const lost = lostKeys.find(
          (key) => compareBytes(from, key) <= 0 && compareBytes(key, to) < 0,
        );
        if (lost) throw this.#damaged(lost);
      },
    );
  }

  get isCold(): boolean {
    return this.cache !== undefined;
  }

  fetch(wanted: Wanted, done: () => void): void {
    const end = () => {
      if (this.#state === 'open') done();
    };
    if (this.cache) this.cache.fetch(() => keysIn(this.#visible.tree, wanted), end);
    else this.#schedule('visible', end);
  }

  commit(writes: Iterable<Write>): Commit {
    this.#check();
    const commits = copyWrites(writes);
    return this.#commit(() => commits);
  }

  commitStored(keys: readonly Uint8Array[], span?: Span): Commit {
    this.#check();
    return this.#commit(() => {
      const joined = concatBytes(keys.map((key) => this.#stored(key)));
      return copyWrites(unpacked(joined.subarray(span?.from, span?.to)));
    });
  }

  async deleteFirst(range: WantedRange): Promise<Deleted> {
    this.#check();
    const writes: Write[] = [];
    let bytes = 0;
    const cursor = this.#visible.tree.range(range);
    while (writes.length < range.keys && bytes < range.bytes) {
      const pair = cursor.next();
      if (!pair) break;
      writes.push({ key: pair.key, value: undefined });
      bytes += pair.key.length + pair.value.length;
    }
    await this.commit(writes).durable;
    return { keys: writes.length, bytes, last: writes.at(-1)?.key };
  }

  copyObstacle(): undefined {
    return undefined;
  }

  copyRoom(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  /** There are no free pages here. Each step is an empty commit, so that it has the delays and faults of one. */
  beginCopy(): EngineCopy {
    const phases: CopyStep['phase'][] = ['copying', 'verifying'];
    return {
      step: async () => {
        await this.commit([]).durable;
        const phase = phases.shift() ?? 'verified';
        if (phase === 'verified' && this.#damagedKeys.size + this.#lostKeys.length > 0)
          throw new DiskError('failed', 'memory: the copy fails its verification');
        return { phase, share: 1, bytes: 0 };
      },
      replace: async () => this.commit([]).durable,
      end: () => Promise.resolve(),
    };
  }

  #stored(key: Uint8Array): Uint8Array {
    this.#checkRecord(key);
    const stored = this.#visible.tree.get(key);
    if (!stored) throw new InvariantError('there is nothing under the key of a stored commit');
    return stored;
  }

  #commit(writes: () => readonly Write[]): Commit {
    const commit: PendingCommit = {
      writes,
      version: undefined,
      resolve: () => {},
      reject: () => {},
    };
    const visible = this.#stage(commit, 'visible');
    const durable = visible.then(() => this.#stage(commit, 'durable'));
    // The caller may wait for only one of the two promises.
    visible.catch(() => {});
    durable.catch(() => {});
    return { visible, durable };
  }

  async close(): Promise<void> {
    while (this.#invisible.length + this.#undurable.length > 0) {
      await new Promise<void>((resolve) => this.#whenIdle.push(resolve));
    }
    if (this.#state === 'open') this.#state = 'closed';
  }

  #stage(commit: PendingCommit, stage: Stage): Promise<void> {
    const queue = stage === 'visible' ? this.#invisible : this.#undurable;
    queue.push(commit);
    return new Promise<void>((resolve, reject) => {
      commit.resolve = resolve;
      commit.reject = reject;
      const step = (syncMs = 0) => {
        if (this.#state === 'dead') return;
        this.syncMs = syncMs;
        // Whichever delay ends first, the oldest commit is next.
        const oldest = queue.shift() as PendingCommit;
        if (stage === 'visible') this.#makeVisible(oldest);
        else this.#makeDurable(oldest);
        this.#notifyIdle();
      };
      this.#schedule(stage, step, commit.puts);
    });
  }

  #makeVisible(commit: PendingCommit): void {
    let writes: readonly Write[];
    try {
      writes = commit.writes();
    } catch (error) {
      // The stored writes may be damaged.
      commit.reject(error);
      return;
    }
    const version = applyWrites(this.#visible, writes);
    if (this.#failure) {
      commit.reject(this.#failure);
      return;
    }
    const code = this.fault?.() ?? (version.bytes > this.capacityBytes ? 'full' : undefined);
    if (code) {
      commit.reject(new DiskError(code, `commit of ${writes.length} writes refused`));
      return;
    }
    if (this.cache) for (const { key } of writes) this.cache.keep(key);
    this.#visible = version;
    commit.version = version;
    commit.puts = writes.filter(({ value }) => value).length;
    commit.resolve();
  }

  #makeDurable(commit: PendingCommit): void {
    this.#durable = commit.version as Version;
    commit.resolve();
  }

  #notifyIdle(): void {
    if (this.#invisible.length + this.#undurable.length > 0) return;
    for (const resolve of this.#whenIdle.splice(0)) resolve();
  }

  #checkRecord(key: Uint8Array): void {
    this.cache?.read(key);
    if (this.#damagedKeys.size === 0 || !this.#damagedKeys.has(toHex(key))) return;
    throw this.isGarbage(key) ? new EngineDamagedError(damageAt(key)) : this.#damaged(key);
  }

  /** Reports damage. The caller throws the result. */
  #damaged(key: Uint8Array): EngineDamagedError {
    this.onDamage?.(damageAt(key));
    return new EngineDamagedError(damageAt(key));
  }

  #check(): void {
    poisonLentBuffer();
    if (this.#state === 'closed') throw new InvariantError('the engine is closed');
    if (this.#failure) throw this.#failure;
  }
}

class MemorySnapshot implements EngineSnapshot {
  #tree: Tree | undefined;
  readonly #check: () => void;
  readonly #checkRecord: (key: Uint8Array) => void;
  readonly #checkComplete: (range: Range) => void;

  constructor(
    tree: Tree,
    check: () => void,
    checkRecord: (key: Uint8Array) => void,
    checkComplete: (range: Range) => void,
  ) {
    this.#checkComplete = checkComplete;
    this.#tree = tree;
    this.#check = check;
    this.#checkRecord = checkRecord;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const tree = this.#opened();
    this.#checkRecord(key);
    const value = tree.get(key);
    return value && copyBytes(value);
  }

  range(range: Range): Cursor {
    const cursor = this.#opened().range(range);
    const record = new LentRecord();
    const lend = () => {
      this.#opened();
      const pair = cursor.next();
      if (pair && !range.keysOnly) this.#checkRecord(pair.key);
      return pair && lendPoisonable(record, pair.key, pair.value);
    };
    return new DelegatingCursor(lend, () => {
      poisonLentBuffer();
      cursor.close();
    });
  }

  verified(whole: Pick<Range, 'from' | 'to'>): Reader {
    return {
      get: (key) => this.get(key),
      range: (range) => {
        const cursor = this.range(range);
        const lend = () => {
          const record = cursor.lend();
          const to = record?.key().subarray(0, DIGEST_PREFIX_BYTES) ?? whole.to;
          this.#checkComplete({ from: whole.from, to });
          return record;
        };
        return new DelegatingCursor(lend, () => cursor.close());
      },
    };
  }

  /** A record that is lost here stays so in later snapshots, where a verified read notices. */
  replaced(): ReplacedReader {
    return { get: (key) => this.get(key), end: () => {} };
  }

  close(): void {
    this.#tree = undefined;
  }

  #opened(): Tree {
    this.#check();
    if (!this.#tree) throw new InvariantError('the snapshot is closed');
    return this.#tree;
  }
}

/** Like a cursor, a fetch reads one record more than is asked for. */
function* keysIn(tree: Tree, wanted: Wanted): Generator<Uint8Array> {
  if (wanted instanceof Uint8Array) {
    yield wanted;
    return;
  }
  let { keys, bytes } = wanted;
  const cursor = tree.range({ ...wanted, keysOnly: false });
  for (let pair = cursor.next(); pair; pair = cursor.next()) {
    yield pair.key;
    if (keys-- <= 0 || bytes <= 0) return;
    bytes -= pair.value.length;
  }
}

/** Copies the writes, since the caller may change the bytes after the call. */
function copyWrites(writes: Iterable<Write>): Write[] {
  const copies: Write[] = [];
  let previous: Uint8Array | undefined;
  for (const { key, value } of writes) {
    if (key.length === 0 || key.length > MAX_KEY_BYTES) {
      throw new RangeError(`a key has ${key.length} bytes; 1 to ${MAX_KEY_BYTES} are allowed`);
    }
    if (previous && compareBytes(previous, key) >= 0) {
      throw new InvariantError('writes of a commit must ascend by their keys');
    }
    previous = key.slice();
    copies.push({ key: previous, value: value?.slice() });
  }
  return copies;
}

function applyWrites({ tree, bytes }: Version, writes: readonly Write[]): Version {
  let total = bytes;
  const next = tree.edit((put) => {
    for (const { key, value } of writes) {
      // A key is written at most once in a commit, so the previous version has the value that is replaced.
      const old = tree.get(key);
      if (old) total -= key.length + old.length;
      if (value) total += key.length + value.length;
      if (old || value) put(key, value);
    }
  });
  return { tree: next, bytes: total };
}

function damageAt(key: Uint8Array): EngineDamage {
  return { file: 'memory', key, reason: 'it was damaged on purpose' };
}

function inMicrotask(_stage: string, step: () => void): void {
  void Promise.resolve().then(step);
}
