import { hexU32, mix128, state128 } from '../../base/bytes/index.ts';
import type { BackupStore, Bucket, Clock, FileCodec } from '../../base/ports/index.ts';
import { MissingKeyError, StoreError, wait } from '../../base/ports/index.ts';
import { type ItemFormats, MemoryStore } from '../../cluster/backups/index.ts';
import { SimRandom } from '../random.ts';
import { simFormats } from './sim-formats.ts';

/**
 * How the store behaves.
 * - `slow`: calls take up to seconds. `flaky`: some fail, and a write that fails may have taken effect.
 * - `full`: writes fail. `away`: all calls fail, some only after a time.
 * - `garbling`: some reads are wrong, and some listings are incomplete. `forgetful`: some writes are acknowledged and lost or truncated.
 */
export type StoreMood = 'well' | 'slow' | 'flaky' | 'full' | 'away' | 'garbling' | 'forgetful';

/**
 * What one node cannot reach, while the others can.
 * - `store`: all its calls fail. `bucket`: it cannot list or read the objects of users. `rights`: it is refused those.
 * - `answers`: none of its calls is answered. `bucket-answers`: those for the objects of users are not. `writes`: its mounts are read-only.
 * - `key`: it lacks the master key with which the files of the store are encrypted.
 */
export type StoreLack =
  'store' | 'bucket' | 'rights' | 'answers' | 'bucket-answers' | 'writes' | 'key';

/** A real store gives up on a call after this long. */
const CALL_MS_MAX = 60_000;

/** The checksum is not SHA-256 and nothing is compressed, which the simulator cannot do without Node.js and does not need. */
const CODEC: FileCodec = {
  compress: async (bytes) => bytes.slice(),
  decompress: async (bytes) => bytes,
  async sha256(bytes) {
    const hash = state128();
    mix128(hash, bytes);
    return Array.from(hash, hexU32).join('');
  },
};

export const SIM_TOOLS = { codec: CODEC, formats: simFormats(CODEC) };

/** The backup store of one or more worlds. Its calls take virtual time. */
export class SimStore {
  mood: StoreMood = 'well';
  /** By the names of nodes. */
  readonly lacks = new Map<string, StoreLack>();
  /** The nodes that have an empty directory of their own in place of the store, or of the buckets that are configured. */
  readonly unmounted = { store: new Set<string>(), buckets: new Set<string>() };
  /** Whether a write was refused, since a mount was read-only. */
  hasRefused = false;
  /** Whether a write was acknowledged and not kept, or a read was wrong. Backups may fail from then on. */
  hasLied = false;
  /** Called with each file that a node reads or writes. `written` is the name of the latter. */
  onFile: ((node: string, bytes: Uint8Array, written?: string) => void) | undefined;
  /** The underlying store, without faults or latency. */
  readonly plain = new MemoryStore(CODEC);
  readonly formats: ItemFormats = SIM_TOOLS.formats;
  readonly #random: SimRandom;
  readonly #buckets: readonly string[] | undefined;
  readonly #mountPoints = new Map<string, MemoryStore>();

  /** `buckets` stands for `--buckets` with directories. Their objects are kept in `plain`, under the same names as without that flag. */
  constructor(seed: number, buckets?: readonly string[]) {
    this.#buckets = buckets;
    this.#random = new SimRandom(seed, 'backup store');
  }

  /** What a node has written to its mount points. A mount hides these files, and they reappear when it is gone. */
  mountPointOf(node: string): MemoryStore {
    return this.#mountPoints.getOrInsertComputed(node, () => new MemoryStore(CODEC));
  }

  /** The configured buckets, as a process with this clock sees them. */
  bucketsOn(clock: Pick<Clock, 'after'>, node: string): ReadonlyMap<string, Bucket> | undefined {
    if (!this.#buckets) return undefined;
    const place = this.#mounted(clock, node, this.unmounted.buckets);
    const bucketAt = (root: string): Bucket => ({
      location: `simulated/${root}`,
      put: (key, bytes) => place.put(root + key, bytes),
      read: (object, ...range) => place.read({ ...object, key: root + object.key }, ...range),
      hasFolder: async (name) => name === '',
      async *objects(prefix) {
        for await (const object of place.objects(root + prefix))
          yield { ...object, key: object.key.slice(root.length) };
      },
    });
    return new Map(this.#buckets.map((name) => [name, bucketAt(`buckets/${name}/`)]));
  }

  /** The store as a process with this clock sees it. A process that has exited gets no response, but its last write may take effect. */
  on(clock: Pick<Clock, 'after'>, node = ''): BackupStore {
    return this.#mounted(clock, node, this.unmounted.store);
  }

  #mounted(clock: Pick<Clock, 'after'>, node: string, unmounted: ReadonlySet<string>): BackupStore {
    const random = this.#random;
    const files = () => (unmounted.has(node) ? this.mountPointOf(node) : this.plain);
    const failIfLacking = async (lack: StoreLack) => {
      if (this.lacks.get(node) !== lack) return;
      await wait(clock, CALL_MS_MAX);
      throw new StoreError(`no answer within ${CALL_MS_MAX / 1000} s`);
    };
    const changing = <T>(effect: () => Promise<T>) => {
      if (this.lacks.get(node) !== 'writes') return effect();
      this.hasRefused = true;
      throw new StoreError('the file system is read-only', 'denied');
    };
    const delay = () =>
      wait(clock, this.mood === 'slow' ? random.between(50, 1_500) : random.between(0.2, 3));
    const call = async <T>(isWrite: boolean, effect: () => Promise<T>): Promise<T> => {
      await delay();
      await failIfLacking('answers');
      const mood = this.lacks.get(node) === 'store' ? 'away' : this.mood;
      if (mood === 'away' && random.once(4)) await wait(clock, 3_000);
      if (mood === 'away' || (mood === 'full' && isWrite) || (mood === 'flaky' && random.once(6)))
        throw new StoreError(`the store is ${mood}`);
      const result = await effect();
      await delay();
      if (mood === 'flaky' && random.once(6))
        throw new StoreError('the answer of the store was lost');
      return result;
    };
    const inBucket = <T>(effect: () => Promise<T>) =>
      call(false, async () => {
        await failIfLacking('bucket-answers');
        const lack = this.lacks.get(node);
        if (lack === 'rights') throw new StoreError('403', 'denied', 'AccessDenied');
        if (lack === 'bucket') throw new StoreError('the bucket is away');
        return effect();
      });
    const lies = (mood: StoreMood, onceIn: number) => {
      const isLie = this.mood === mood && random.once(onceIn);
      this.hasLied ||= isLie;
      return isLie;
    };
    const damaged = (bytes: Uint8Array) => {
      const at = random.below(Math.max(1, bytes.length));
      return random.once(3)
        ? undefined
        : random.pick([
            bytes.subarray(0, at),
            bytes.map((byte, i) => (i === at ? byte ^ 1 : byte)),
          ]);
    };
    return {
      location: 'simulated',
      codec: CODEC,
      put: (name, bytes) =>
        call(true, () =>
          changing(async () => {
            const kept = lies('forgetful', 10) ? damaged(bytes) : bytes;
            if (kept) await files().put(name, kept);
            this.onFile?.(node, bytes, name);
          }),
        ),
      get: (name) =>
        call(false, async () => {
          const bytes = await files().get(name);
          if (bytes) this.onFile?.(node, bytes);
          if (bytes && this.lacks.get(node) === 'key') throw new MissingKeyError(name, 'simulated');
          return bytes && lies('garbling', 4) ? damaged(bytes) : bytes;
        }),
      delete: (name) => call(false, () => changing(() => files().delete(name))),
      // The files of users have no checksums, so that no lie about them could be noticed.
      read: (object, offset, length) => inBucket(() => files().read(object, offset, length)),
      async *objects(prefix) {
        await inBucket(async () => {});
        yield* files().objects(prefix);
      },
      async *list(folder) {
        await call(false, async () => {});
        for await (const name of files().list(folder)) if (!lies('garbling', 10)) yield name;
      },
    };
  }
}
