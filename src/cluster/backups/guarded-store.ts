import type {
  BackupStore,
  BucketObject,
  BucketTerms,
  Clock,
  FileCodec,
} from '../../base/ports/index.ts';
import { StoreError } from '../../base/ports/index.ts';
import type { ClusterMap } from '../../state/controller/index.ts';
import { isInUse, isOfOtherCluster, isPresent } from './store-presence.ts';

export const STORE_ABSENT =
  'the backup store lacks the files of this cluster: it is another one, is not mounted, or was emptied';

/** A check that has found the store also counts as the check before the calls of this many milliseconds. No mount comes and goes that fast. */
const RECENT_MS = 1_000;

/** Resolves with the reason why the store is not there, or with undefined if it is. */
type Check = () => Promise<string | undefined>;

/**
 * The one place that tells a store which is not there from one that has lost a file (P21). A missing file, a listing, a write and a deletion
 * count only if the store is present both before and after the call. Otherwise the call rejects with `StoreError`, as if the store were
 * unreachable. A file that is found needs no check, since its reader verifies it.
 */
export class GuardedStore implements BackupStore {
  readonly location: string;
  readonly codec: FileCodec;
  /** The store as it is, for the claim and the probes, from which its presence follows. */
  readonly unguarded: BackupStore;
  /** Why the last check has not found the store. */
  absence: string | undefined;
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #check: Check;
  /** Whether reads need no check, since there is no file that the cluster could miss. */
  readonly #isUnused: () => boolean;
  /** When the last check has ended, if it has found the store. */
  #foundAt: number | undefined;

  private constructor(
    store: BackupStore,
    clock: Pick<Clock, 'monotonic'>,
    check: Check,
    isUnused: () => boolean,
  ) {
    this.#isUnused = isUnused;
    this.location = store.location;
    this.codec = store.codec;
    this.unguarded = store;
    this.#clock = clock;
    this.#check = check;
  }

  /** The store of a node. A cluster that has never used it cannot miss a file there, and may read whatever it finds. */
  static ofNode(
    store: BackupStore,
    clock: Pick<Clock, 'monotonic'>,
    mapOf: () => ClusterMap,
  ): GuardedStore {
    const check = async () => ((await isPresent(store, mapOf())) ? undefined : STORE_ABSENT);
    return new GuardedStore(store, clock, check, () => !mapOf().backups);
  }

  /** The store in which a user of a node looks for something to restore. It may be that of another cluster, and may be read-only. */
  static ofSources(
    store: BackupStore,
    clock: Pick<Clock, 'monotonic'>,
    mapOf: () => ClusterMap,
  ): GuardedStore {
    const check = async () =>
      (await isPresent(store, mapOf())) || (await isOfOtherCluster(store, mapOf()))
        ? undefined
        : STORE_ABSENT;
    return new GuardedStore(store, clock, check, () => !mapOf().backups);
  }

  /** The store of a command that reads it without a cluster. */
  static ofReader(store: BackupStore, clock: Pick<Clock, 'monotonic'>): GuardedStore {
    const absence = `${store.location} has no backup and no archive: it is empty, or is not mounted`;
    const check = async () => ((await isInUse(store)) ? undefined : absence);
    return new GuardedStore(store, clock, check, () => false);
  }

  /** Rejects with `StoreError` unless the store is there now. */
  async confirm(isWrite = false): Promise<void> {
    if (!isWrite && this.#isUnused()) {
      this.absence = undefined;
      return;
    }
    const absence = await this.#check();
    this.absence = absence;
    this.#foundAt = absence === undefined ? this.#clock.monotonic() : undefined;
    if (absence !== undefined) throw new StoreError(absence);
  }

  put(name: string, bytes: Uint8Array, terms?: BucketTerms): Promise<void> {
    return this.#write(() => this.unguarded.put(name, bytes, terms));
  }

  delete(name: string): Promise<void> {
    return this.#write(() => this.unguarded.delete(name));
  }

  async get(name: string, bytesMax: number): Promise<Uint8Array | undefined> {
    const get = () => this.unguarded.get(name, bytesMax);
    return (await get()) ?? this.#guarded(false, get);
  }

  read(
    object: BucketObject,
    offset: number,
    length: number,
    terms?: BucketTerms,
  ): Promise<Uint8Array> {
    const read = () => this.unguarded.read(object, offset, length, terms);
    return read().catch((error: unknown) => {
      if (!(error instanceof StoreError && error.refusal === 'changed')) throw error;
      return this.#guarded(false, read);
    });
  }

  hasFolder(name: string): Promise<boolean> {
    return this.#guarded(false, async () => (await this.unguarded.hasFolder?.(name)) ?? false);
  }

  list(folder: string): AsyncIterable<string> {
    return this.#listed(() => this.unguarded.list(folder));
  }

  objects(prefix: string, terms?: BucketTerms): AsyncIterable<BucketObject> {
    return this.#listed(() => this.unguarded.objects(prefix, terms));
  }

  async *#listed<T>(list: () => AsyncIterable<T>): AsyncIterable<T> {
    await this.#confirmUnlessRecent(false);
    try {
      yield* list();
    } catch (error) {
      await this.#explain(error);
    }
    await this.confirm();
  }

  /** S3 charges for each request, and no write can miss its bucket unnoticed. It is enough that the last check has found the store there. */
  #write(call: () => Promise<void>): Promise<void> {
    const isChecked = this.location.startsWith('s3://') && this.#foundAt !== undefined;
    return isChecked ? call() : this.#guarded(true, call);
  }

  async #guarded<T>(isWrite: boolean, call: () => Promise<T>): Promise<T> {
    await this.#confirmUnlessRecent(isWrite);
    const result = await call().catch((error: unknown) => this.#explain(error));
    await this.confirm(isWrite);
    return result;
  }

  /** A refusal is final, so that it must not come from the mount point. */
  async #explain(error: unknown): Promise<never> {
    if (error instanceof StoreError && error.refusal && !error.s3Code) await this.confirm();
    throw error;
  }

  async #confirmUnlessRecent(isWrite: boolean): Promise<void> {
    const at = this.#foundAt;
    if (at === undefined || this.#clock.monotonic() - at >= RECENT_MS) await this.confirm(isWrite);
  }
}
