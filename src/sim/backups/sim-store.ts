import { hexU32, mix128, state128 } from '../../base/bytes/index.ts';
import type { BackupStore, Clock, FileCodec } from '../../base/ports/index.ts';
import { StoreError, wait } from '../../base/ports/index.ts';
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
 */
export type StoreLack = 'store' | 'bucket' | 'rights';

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

/** The backup store of one or more worlds. Its calls take virtual time. */
export class SimStore {
  mood: StoreMood = 'well';
  /** By the names of nodes. */
  readonly lacks = new Map<string, StoreLack>();
  /** Whether a write was acknowledged and not kept, or a read was wrong. Backups may fail from then on. */
  hasLied = false;
  /** The underlying store, without faults or latency. */
  readonly plain = new MemoryStore(CODEC);
  readonly formats: ItemFormats = simFormats(CODEC);
  readonly #random: SimRandom;

  constructor(seed: number) {
    this.#random = new SimRandom(seed, 'backup store');
  }

  /** The store as a process with this clock sees it. A process that has exited gets no response, but its last write may take effect. */
  on(clock: Pick<Clock, 'after'>, node = ''): BackupStore {
    const random = this.#random;
    const { plain } = this;
    const delay = () =>
      wait(clock, this.mood === 'slow' ? random.between(50, 1_500) : random.between(0.2, 3));
    const call = async <T>(isWrite: boolean, effect: () => Promise<T>): Promise<T> => {
      await delay();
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
      call(false, () => {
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
        call(true, async () => {
          const kept = lies('forgetful', 10) ? damaged(bytes) : bytes;
          if (kept) await plain.put(name, kept);
        }),
      get: (name) =>
        call(false, async () => {
          const bytes = await plain.get(name);
          return bytes && lies('garbling', 4) ? damaged(bytes) : bytes;
        }),
      delete: (name) => call(false, () => plain.delete(name)),
      // The files of users have no checksums, so that no lie about them could be noticed.
      read: (object, offset, length) => inBucket(() => plain.read(object, offset, length)),
      async *objects(prefix) {
        await inBucket(async () => {});
        yield* plain.objects(prefix);
      },
      async *list(folder) {
        await call(false, async () => {});
        for await (const name of plain.list(folder)) if (!lies('garbling', 10)) yield name;
      },
    };
  }
}
