import type { Bucket, BucketObject, BucketTerms, StoreFailure } from '../../../base/ports/index.ts';
import { isListedPrefix, isObjectKey, isStoreName, StoreError } from '../../../base/ports/index.ts';
import type { Backups } from '../backups.ts';
import { type StoreAccess, withStoreRetries } from '../folder.ts';

/** An export or an import has failed permanently. Clients see code and message, and only operators see the cause. */
export class TransferError extends Error {
  override readonly name = 'TransferError';
  readonly code: string;

  constructor(code: string, message: string, cause?: Error) {
    super(message, { cause });
    this.code = code;
  }
}

/** The code for a bucket that cannot keep the terms of a request. */
export const NOT_IN_S3 = 'S3NotImplemented';

/** If no buckets are configured, each subfolder of this folder of the backup store is a bucket. */
const BUCKETS = 'buckets';
const READ_BYTES = 4 * 1024 * 1024;
/** An import of DynamoDB has the same limit. */
const OBJECTS_MAX = 50_000;
/** The keys are one document, which is written and read in one step. */
const KEYS_LENGTH_MAX = 16 * 1024 * 1024;

/** The bucket that a request names. No key leads outside it (P10). Methods reject with {@link TransferError}, or `StoreError` if they may succeed later. */
export class NamedBucket {
  readonly name: string;
  readonly #place: Bucket;
  readonly #root: string;
  readonly #terms: BucketTerms | undefined;
  readonly #clock: StoreAccess['clock'];

  private constructor(
    name: string,
    place: Bucket,
    root: string,
    clock: StoreAccess['clock'],
    terms: BucketTerms | undefined,
  ) {
    this.#terms = terms;
    this.name = name;
    this.#place = place;
    this.#root = root;
    this.#clock = clock;
  }

  /** Returns the error if the configuration of this node has no such bucket, or only one that cannot keep the terms. */
  static find(
    { catalogue, transferPorts }: Backups,
    name: string,
    terms?: BucketTerms,
  ): NamedBucket | TransferError {
    const { store, clock } = catalogue.access;
    const configured = transferPorts?.buckets;
    const place = configured ? configured.get(name) : store;
    if (!place || !isStoreName(name) || name.includes('/'))
      return refusalError('no-bucket', name, '');
    if (terms && !place.location.startsWith('s3://'))
      return new TransferError(
        NOT_IN_S3,
        `The bucket ${name} is a directory, which has no owner and does not encrypt: leave out S3BucketOwner, S3SseAlgorithm and S3SseKmsKeyId`,
      );
    return new NamedBucket(name, place, configured ? '' : `${BUCKETS}/${name}/`, clock, terms);
  }

  /** Whether the bucket has a location of its own. Otherwise it is a folder of the backup store, and is there if the store is. */
  get isConfigured(): boolean {
    return this.#root === '';
  }

  /** Whether it has a directory of its own, which each node may have mounted or not. */
  get isMount(): boolean {
    return this.isConfigured && this.#place.hasFolder !== undefined;
  }

  /** Rejects with `StoreError` if a bucket that is known to have had data has none, as when it is not mounted (P21). */
  async checkMounted(): Promise<void> {
    if (!this.isMount) return;
    // An empty directory would have had nothing to refuse.
    const found = await this.count('', 1).catch((error: unknown) => {
      if (!(error instanceof TransferError)) throw error;
    });
    if (found?.objects === 0)
      throw new StoreError(`the bucket ${this.name} is empty: it is not mounted, or was emptied`);
  }

  put(key: string, bytes: Uint8Array): Promise<void> {
    return this.#call(key, isObjectKey(key), () =>
      this.#place.put(this.#root + key, bytes, this.#terms),
    );
  }

  /** The objects in the order of their keys, or only the first `countMax` that are found. */
  objects(prefix: string, countMax?: number): Promise<BucketObject[]> {
    return this.#call(prefix, isListedPrefix(prefix), async () => {
      const found: BucketObject[] = [];
      let length = 0;
      for await (const object of this.#place.objects(this.#root + prefix, this.#terms)) {
        found.push({ ...object, key: object.key.slice(this.#root.length) });
        length += object.key.length;
        if (found.length === countMax) break;
        if (countMax === undefined && (found.length > OBJECTS_MAX || length > KEYS_LENGTH_MAX))
          throw new TransferError(
            'LimitExceeded',
            `An import can have ${OBJECTS_MAX} objects, whose keys have 16 MiB together`,
          );
      }
      return found.sort((a, b) => (a.key < b.key ? -1 : 1));
    });
  }

  /** Counts the objects that are not empty, up to `countMax`. `version` is that of the first object of any size. */
  count(
    prefix: string,
    countMax: number,
  ): Promise<{ readonly objects: number; readonly version: string | undefined }> {
    return this.#call(prefix, isListedPrefix(prefix), async () => {
      let objects = 0;
      let version: string | undefined;
      for await (const object of this.#place.objects(this.#root + prefix, this.#terms)) {
        version ??= object.version;
        if (object.bytes > 0 && ++objects === countMax) break;
      }
      return { objects, version };
    });
  }

  /** Rejects if the bucket is a missing directory, or a folder in S3 without any object. */
  async checkExists(): Promise<void> {
    if (this.isConfigured && this.#place.location.startsWith('s3://')) return;
    if (await this.#call('', true, async () => this.#place.hasFolder?.(this.#root.slice(0, -1))))
      return;
    if ((await this.objects('', 1)).length === 0) throw refusalError('no-bucket', this.name, '');
  }

  /** Each piece is a call of its own, so that no connection stays open while the reader pauses. */
  async *bytesOf(object: BucketObject): AsyncGenerator<Uint8Array, void> {
    const placed = { ...object, key: this.#root + object.key };
    for (let offset = 0; offset < object.bytes; offset += READ_BYTES) {
      const length = Math.min(READ_BYTES, object.bytes - offset);
      // The key comes from the bucket's own listing, and the bucket rejects any key that it cannot read safely.
      const read = () => this.#place.read(placed, offset, length, this.#terms);
      yield await this.#call(object.key, true, () =>
        read().catch(async (error: unknown) => {
          if (!(this.isMount && error instanceof StoreError && error.refusal === 'changed'))
            throw error;
          await this.checkMounted();
          // The bucket may have been mounted just now.
          return read();
        }),
      );
    }
  }

  async #call<T>(key: string, isValid: boolean, call: () => Promise<T>): Promise<T> {
    if (!isValid) throw refusalError('denied', this.name, key);
    try {
      return await withStoreRetries(this.#clock, call);
    } catch (error) {
      if (!(error instanceof StoreError && error.refusal)) throw error;
      throw refusalError(error.refusal, this.name, key, error);
    }
  }
}

function refusalError(
  refusal: StoreFailure,
  bucket: string,
  key: string,
  cause?: StoreError,
): TransferError {
  const object = JSON.stringify(`${bucket}/${key}`);
  switch (refusal) {
    case 'no-bucket':
      return new TransferError(
        'S3NoSuchBucket',
        `The specified bucket does not exist: ${bucket}`,
        cause,
      );
    case 'denied':
      return new TransferError(
        'S3AccessDenied',
        `Access to ${object} is denied${cause?.s3Code ? `: ${cause.s3Code}` : ''}`,
        cause,
      );
    case 'changed':
      return new TransferError('S3ObjectChanged', `${object} has changed while it was read`, cause);
  }
}
