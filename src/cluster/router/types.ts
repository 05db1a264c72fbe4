import type { Hash64 } from '../../base/bytes/index.ts';
import type { Trace } from '../../base/monitor/index.ts';
import type {
  CallReceipt,
  GlobalIndexSpec,
  IndexThroughput,
  Insights,
  KeyAttribute,
  NamedKey,
  PeerDeletion,
  SegmentLookup,
  SegmentRecord,
  Stream,
  Table,
  TableCall,
  TableId,
  TablePolicy,
  TableSettings,
  TableSpec,
  Tag,
} from '../../state/controller/index.ts';
import type {
  Action,
  ItemKey,
  PageOperation,
  PageOutcome,
  StoredItem,
  WriteOperation,
  WriteOutcome,
} from '../../state/item/index.ts';
import type {
  ClientAttempt,
  GroupReply,
  Hit,
  JournalRecord,
  RequestToken,
  SearchOperation,
  TransactionCall,
} from '../../state/store/index.ts';

/**
 * The reason why a request has no response. The client may send it again, except for `no-table`.
 * - `unavailable`: there was no response before the deadline. A write may have taken effect or not.
 * - `overloaded`: the request was refused early, and nothing was done (S4).
 * - `over-provisioned`, `over-maximum`: the table has used up its provisioned throughput, or the
 *   maximum that it has on demand, and nothing was done. Only with `--enforce-throughput`.
 * - `conflict`: a transaction has kept the item locked for too long, and nothing was done.
 * - `no-table`: the table does not exist, or was deleted.
 * - `too-large`: the request cannot be sent to another node, and nothing was done.
 */
export interface Failure {
  readonly kind:
    | 'unavailable'
    | 'overloaded'
    | 'over-provisioned'
    | 'over-maximum'
    | 'conflict'
    | 'no-table'
    | 'too-large';
  readonly message: string;
}

export interface Found {
  readonly kind: 'found';
  /** Undefined if there is no such item. */
  readonly item: StoredItem | undefined;
}

export interface Page extends PageOutcome {
  readonly kind: 'page';
}

export interface Hits {
  readonly kind: 'hits';
  /** Sorted with the best hit first. */
  readonly hits: readonly Hit[];
}

export type CreateTableOutcome =
  { readonly kind: 'created'; readonly table: Table } | { readonly kind: 'exists' } | Failure;

export type AlterTableOutcome =
  | { readonly kind: 'altered'; readonly table: Table }
  /** The table or one of its indexes is being created or deleted. */
  | { readonly kind: 'busy'; readonly table: Table }
  | Failure;

export type TagTableOutcome =
  { readonly kind: 'done' } | { readonly kind: 'refused'; readonly reason: string } | Failure;

export type DeleteTableOutcome =
  | { readonly kind: 'deleting'; readonly table: Table }
  /** The table is still being created, or is already being deleted. */
  | { readonly kind: 'busy'; readonly table: Table }
  | { readonly kind: 'protected'; readonly table: Table }
  | Failure;

export type TableStatistics = Extract<GroupReply, { kind: 'statistics' }>;

export interface ItemAddress {
  readonly table: Table;
  readonly key: ItemKey;
}

/** A put or a delete without a condition, which returns nothing. */
export interface BatchWrite extends ItemAddress {
  readonly operation: WriteOperation;
  /** Its position in the client's request, below 256. */
  readonly position: number;
}

export interface ItemAction extends ItemAddress {
  readonly action: Action;
}

/** Identifies a transaction across retries (T7). */
export interface TransactionIdentity {
  /** At most one request with this token is committed. Must be set if `call` is. */
  readonly token: RequestToken | undefined;
  /** Once a request of this call was cancelled, all others of the call are, too. */
  readonly call: TransactionCall | undefined;
  /** The name of the caller's key. Its token does not hinder other callers on other items (Z3). */
  readonly caller?: string | undefined;
}

export type Written = Extract<WriteOutcome, { kind: 'written' }>;

export type CancellationReason = Exclude<WriteOutcome, Written> | { readonly kind: 'conflict' };

/** Nothing was done. The reasons are at the positions of their items. */
export interface Cancelled {
  readonly kind: 'cancelled';
  readonly reasons: readonly (CancellationReason | undefined)[];
  /** The size of each item, for the price: the larger one of before and after its action, or 0 if no vote has it. */
  readonly sizes?: readonly number[];
}

export type TransactionOutcome =
  | { readonly kind: 'committed'; readonly outcomes: readonly Written[] }
  /** An earlier request with the token was committed. `sizes` are those of the items now. */
  | { readonly kind: 'replayed'; readonly sizes: readonly number[] }
  /** An earlier request with the token was committed, but it had other parameters. */
  | { readonly kind: 'mismatch' }
  /** Another request with the token is in progress. */
  | { readonly kind: 'in-progress' }
  | Cancelled
  | Failure;

export type ReadTogetherOutcome =
  | { readonly kind: 'found'; readonly items: readonly (StoredItem | undefined)[] }
  /** The items are too large together. */
  | { readonly kind: 'invalid'; readonly message: string }
  | Cancelled
  | Failure;

export type SetPolicyOutcome =
  { readonly kind: 'done'; readonly revision: string } | { readonly kind: 'refused' } | Failure;

/**
 * Called, perhaps repeatedly, when a request has to wait for a group that does not respond. It causes no work meanwhile, and should not count
 * against the requests for other groups (Q1). With `awaitsRoom`, the group responds but has too many writes, so that further ones of the
 * table should wait before they begin (H6).
 */
export type OnBackoff = ((awaitsRoom?: boolean) => void) | undefined;

/** The client's request on whose behalf something is changed. */
export interface Origin {
  readonly onBackoff?: OnBackoff;
  readonly trace?: Trace | undefined;
  /** Whether its connection is older than a freeze of this node. No change begins for it then (S9). */
  readonly isFenced?: (() => boolean) | undefined;
  /** Whether nobody waits for the response any more. No change begins or is sent again then (S11). */
  readonly hasLeft?: (() => boolean) | undefined;
  /** Called when the controller has applied a command of the request. */
  readonly onApplied?: (() => void) | undefined;
  /** Set for operations on tables that have an invocation id (S8). */
  readonly tableCall?: AttemptOnTable | undefined;
}

/** The client's request that waits for a read or a change. */
export type Waiter = Pick<Origin, 'onBackoff' | 'trace'> | undefined;

export interface AttemptOnTable extends TableCall {
  /** Called if another attempt of the call has taken effect (S10). The command of this one then ends as if there had been no response. */
  readonly onReceipt: (receipt: CallReceipt) => void;
}

/** Positions count the records of a segment from 1 on. */
interface Positions {
  /** Whether the segment was closed before it was read, so that `last` is its end. */
  readonly isClosed: boolean;
  /** The records up to this position are deleted. */
  readonly trimmed: number;
  /** The position of the newest record, even if it is deleted. */
  readonly last: number;
}

export interface SegmentBounds extends Positions {
  readonly kind: 'position';
  /** The position of the newest record that is deleted, or older than the time that was asked for. */
  readonly before: number;
  /** Set if records of that time or later may have been deleted. */
  readonly hasGap?: true;
}

export interface RecordPage extends Positions {
  readonly kind: 'records';
  readonly records: readonly JournalRecord[];
}

/** The streams of all tables. Times are in whole milliseconds since the Unix epoch. */
export interface Streams {
  readonly segments: SegmentLookup;
  /** The cluster's time of day. */
  now(): number;
  /** The streams in the newest map that this node has seen, in the order of their ids. */
  known(): readonly Stream[];
  /** Like `known`, but the read is linearizable. */
  newest(): Promise<readonly Stream[] | Failure>;
  /** Undefined if the table is gone. */
  tableOf(stream: Stream): Table | undefined;
  /** The read is linearizable. See `records` for `isComplete`, which only matters if `last` is used as the current end. */
  bounds(
    stream: Stream,
    segment: SegmentRecord,
    place: { readonly time: number; readonly isComplete: boolean },
  ): Promise<SegmentBounds | Failure>;
  /**
   * Reads up to `limit` records or 1 MB after a position, or from the oldest one on. Records of an open segment may come from any replica
   * that has all writes which this node has acknowledged. An empty page is complete: every change of the segment's items that was acknowledged
   * before the call is before the position, or the segment is closed (Y6).
   */
  records(
    stream: Stream,
    segment: SegmentRecord,
    page: { readonly after: number | undefined; readonly limit: number },
    waiter?: Waiter,
  ): Promise<RecordPage | Failure>;
}

/** A key that a request has used. */
export interface UsedKey {
  /** The table whose shards have the key. A global index has its own. */
  readonly table: TableId;
  readonly attributes: readonly KeyAttribute[];
  readonly hash: Hash64;
  readonly isWrite: boolean;
}

/** Tells clients where the keys of a table are served. */
export interface Hints {
  /** Must be called when the request has ended. Returns the text of a hint, or undefined if the version of the client's route is right. */
  hintFor(key: UsedKey, version: string, mayUseAllKeys: () => boolean): string | undefined;
}

/** Creates, changes and describes tables. */
export interface Catalogue {
  createTable(spec: TableSpec, origin?: Origin): Promise<CreateTableOutcome>;
  /** Deletes only this table, even if another one has its name by now. */
  deleteTable(table: Table, origin?: Origin, byPeer?: PeerDeletion): Promise<DeleteTableOutcome>;
  /**
   * Changes settings of a table, and the throughput of global indexes by their names. `clear` names
   * the settings that the table no longer has.
   */
  alterTable(
    table: Table,
    set: Partial<TableSettings>,
    clear: readonly (keyof TableSettings)[],
    indexes?: Readonly<Record<string, IndexThroughput>>,
    origin?: Origin,
  ): Promise<AlterTableOutcome>;
  /** Adds a global index, which gets the items of the table step by step. */
  createIndex(table: Table, index: GlobalIndexSpec, origin?: Origin): Promise<AlterTableOutcome>;
  deleteIndex(table: Table, name: string, origin?: Origin): Promise<AlterTableOutcome>;
  /** Sets tags of a table and removes others by their keys. */
  tagTable(
    table: Table,
    set: readonly Tag[],
    remove: readonly string[],
    origin?: Origin,
  ): Promise<TagTableOutcome>;
  /** Sets or removes the policy of a table. It is refused if another revision than the present one is `expected`. */
  setPolicy(
    table: Table,
    policy: TablePolicy | undefined,
    expected: string | undefined,
    origin?: Origin,
  ): Promise<SetPolicyOutcome>;
  /** Like `setPolicy`, for a stream. */
  setStreamPolicy(
    stream: Stream,
    policy: TablePolicy | undefined,
    expected: string | undefined,
    origin?: Origin,
  ): Promise<SetPolicyOutcome>;
  /** Switches contributor insights on, or off without a mode. `table` may have the entries of a global index. */
  setInsights(
    table: TableId,
    mode: Insights['mode'] | undefined,
    origin?: Origin,
  ): Promise<{ readonly kind: 'done' } | Failure>;
  /** The tables, also those of global indexes, whose contributor insights are on. The read is linearizable. */
  tablesWithInsights(): Promise<readonly Table[] | Failure>;
  /** The access keys of the cluster. The read is linearizable. */
  listKeys(): Promise<readonly NamedKey[] | Failure>;
  /**
   * Resolves when the map of this node shows that a change of the table is complete, or after a few seconds. `changed` is the table as the
   * change has left it. The next request through this node then sees the final state.
   */
  settled(changed: Table): Promise<void>;
  /** Finds a table in any status. The read is linearizable. */
  describeTable(name: string): Promise<Table | Failure>;
  /**
   * Returns at most `limit` names after `after`, in ascending order of their bytes. The read is
   * linearizable.
   */
  listTables(after: string | undefined, limit: number): Promise<readonly string[] | Failure>;
  /**
   * Counts the items of a table, or the entries of a global index by the id of its table. With `localIndex`, it counts the entries of the
   * local index at this position. A shard that has not counted these yet gives its items instead (I8).
   */
  tableStatistics(
    table: Pick<Table, 'id'>,
    localIndex?: number,
  ): Promise<TableStatistics | Failure>;
}

/** The database as the API sees it: the operations on items, with the catalogue and the streams. It is the same on every node. */
export interface Database {
  readonly catalogue: Catalogue;
  readonly streams: Streams;
  /** Without it, clients get no routing hints. */
  readonly hints?: Hints | undefined;
  /** Resolves after other requests have had their turn. Long work calls it between its steps (E9). */
  nextTurn(): Promise<void>;
  /**
   * Finds an ACTIVE table. Returns it at once if the newest map that this node has seen has it.
   * Otherwise it asks the controller before it answers that there is none. `gone` is a table of
   * this name that is deleted or may have changed, so that a map which has it is not trusted.
   */
  findTable(name: string, gone?: TableId): Table | Promise<Table | Failure>;
  /**
   * Carries out a write exactly once, or resolves with `unavailable`, which means that it may have
   * taken effect or not (S1).
   *
   * With a retry token, the write is carried out once for all calls with this token, on any node,
   * and each call gets the first outcome. That holds as long as each call follows within
   * RETRY_WINDOW_MS of the one before. A call with `isFirst` is a new write, even if its token is
   * known. Once a call with `isRetry` has an outcome, no call with its token is a new write for a day (S8).
   */
  write(
    table: Table,
    key: ItemKey,
    operation: WriteOperation,
    retry?: ClientAttempt,
    origin?: Origin,
  ): Promise<WriteOutcome | Failure>;
  /**
   * Carries out up to 25 writes of different items, each like {@link write} with the `memberAttempt` of its position. Resolves with their
   * outcomes in their order. Their conditions and updates must be small, since they may share a command.
   */
  writeBatch(
    writes: readonly BatchWrite[],
    retry?: ClientAttempt,
    origin?: Origin,
  ): Promise<(WriteOutcome | Failure)[]>;
  /**
   * With `consistent`, the read is linearizable (D1). Otherwise it returns the state of any replica
   * that has all writes which this node has acknowledged (D2).
   */
  read(table: Table, key: ItemKey, consistent: boolean, waiter?: Waiter): Promise<Found | Failure>;
  /** Reads one page of a range of storage keys, which may span many shards. A read of a global index may wait first (D3). */
  page(
    table: Table,
    operation: PageOperation,
    consistent: boolean,
    waiter?: Waiter,
  ): Promise<Page | Failure>;
  /** Resolves with true when the global indexes have all writes that the table has acknowledged so far, or with false after some seconds. */
  awaitIndexes(table: Table): Promise<boolean>;
  /** Finds the best entries of a vector index, whose id `table` has. It waits like a page. The result is exact and complete. */
  search(table: Table, operation: SearchOperation, waiter?: Waiter): Promise<Hits | Failure>;
  /** Carries out all actions at one moment, or none (T2). There are 1 to 100 of them, each for another item. */
  transact(
    actions: readonly ItemAction[],
    identity: TransactionIdentity,
    origin?: Origin,
  ): Promise<TransactionOutcome>;
  /** Reads 1 to 100 different items at one moment (T5). */
  readTogether(items: readonly ItemAddress[], waiter?: Waiter): Promise<ReadTogetherOutcome>;

  /**
   * Takes capacity units of a table, a global index or a caller's account, which gets `rate` of them a second in the whole cluster. Resolves
   * with the number granted, which is all that were requested if the cluster does not count them now.
   */
  takeUnits(
    holder: UnitHolder,
    use: 'read' | 'write',
    rate: number,
    wanted: number,
  ): Promise<number>;
}

/** An account first pays what it `owed`, the units that it has used beyond those that it had taken. */
export type UnitHolder = Pick<Table, 'id'> | { readonly account: string; readonly owed: number };
