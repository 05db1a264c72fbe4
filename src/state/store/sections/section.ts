import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import type { Range, Reader, Write } from '../../../storage/engine/index.ts';
import type { StoragePlace } from '../../item/index.ts';
import type { LayoutDictionary } from '../compact/layout-dictionary.ts';
import type { Contents } from '../contents.ts';
import type { ExpiringShard, ExpiryIndex } from '../expiry/expiry-index.ts';
import type { Ledger } from '../ledger/ledger.ts';
import type { IdempotencyStore } from '../retries/idempotency-store.ts';
import type { Sessions } from '../retries/sessions.ts';
import type { IndexSizes } from '../shards/index-sizes.ts';

/**
 * One kind of state that a shard holds. Moves and purges treat all kinds alike, one section after the other in the order of the table in
 * `sections.ts` (K1). A new kind is a file in this folder, a line in that table, and its position in `shards/move-cursor.ts`.
 *
 * A `Place` says how far a section was read, and a `Piece` is its unit of transfer. Splits and merges have nothing to do, because
 * the state of every section is found by table and hash.
 */
export interface ShardSection<Place, Piece> {
  /** The section changes with every write, so that it is copied once the shard is fenced. */
  readonly isLast?: boolean;

  writePiece(writer: ByteWriter, piece: Piece): void;
  /** The bytes are views. */
  readPiece(reader: ByteReader): Piece;

  /** Puts pieces into the part from the place on, until everything was read or the part is full. */
  copy(source: CopySource, place: Place, part: PartRoom<Piece>): Copied<Place>;
  /** Applies the pieces of one part. Adds the writes that this needs. */
  take(pieces: readonly Piece[], target: TakeTarget): void;
  /** Adds the writes that delete what is there from the place on, and returns the next place. Without this method the state expires. */
  purge?(target: PurgeTarget, place: Place): Place;
}

/** The state that a group remembers for all of its shards. */
interface GroupMemory {
  readonly expiry: ExpiryIndex;
  readonly layouts: LayoutDictionary;
  readonly retries: IdempotencyStore;
  readonly retried: IdempotencyStore;
  readonly sessions: Sessions;
  readonly tokens: IdempotencyStore;
  readonly ledger: Ledger;
  readonly journal: { readonly stamp: number };
  /** Writes that follow those of the command. */
  readonly extra: Write[];
}

/** A shard whose changes are logged for the group that fetches it. */
export interface CopySource {
  readonly shard: { readonly id: number };
  readonly group: GroupMemory;
  readonly state: Reader;
  /** The engine's keys of the shard's items and of their saved images, from this storage key on and in their order. */
  readonly ranges: (first: Uint8Array) => readonly Range[];
  readonly covers: (place: StoragePlace) => boolean;
}

/** The room that is left in a part. All sections share it. */
export interface PartRoom<Piece> {
  readonly pieces: Piece[];
  readonly isFull: boolean;
  /** Whether a piece of this size may be added. A full part still takes a few small ones. */
  takes(bytes: number): boolean;
  /** To be called with the size of each piece. */
  count(bytes: number): void;
}

export interface Copied<Place> {
  readonly place: Place;
  /** There is no more for now. */
  readonly isDone: boolean;
}

export interface TakeTarget {
  /** Its contents count the items that the shard has. */
  readonly shard: Contents &
    ExpiringShard & {
      readonly indexSizes: IndexSizes | undefined;
      jsonFrom: Uint8Array | undefined;
    };
  readonly group: GroupMemory;
  /** The state before this entry. */
  readonly state: Reader;
  readonly writes: Write[];
}

export interface PurgeTarget {
  readonly shard: ExpiringShard & { readonly id: number };
  readonly state: Reader;
  readonly writes: Write[];
  readonly group: GroupMemory;
  /** Whether a place belongs to this shard alone. */
  readonly owns: (place: StoragePlace) => boolean;
  /** The number of writes at which the purge pauses. */
  readonly writesMax: number;
  /** The ranges of the engine's keys that belong to this shard alone, from this storage key on. */
  readonly ranges: (first: Uint8Array) => Iterable<Range>;
}
