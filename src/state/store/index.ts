/**
 * The replicated database of one data group: the state machine that the entries of its log drive, and its request protocol.
 *
 * In: encoded commands (`encodeCommand`), one for each log entry, in which the leader sets the group's session time; reads and pages,
 * which the host orders by a read index first if they must be linearizable.
 * Out: for each command the writes to the group's state and an encoded result, and nothing else. `apply` is synchronous and touches only
 * the `Reader` that it is given.
 * Assumed: replicas apply the same entries in the same order, exactly once each. The writes of one entry are applied together before the
 * next one is evaluated, and `cacheWrites` joins them whenever the state is kept.
 * Promised: the same results and writes on every replica (S1, S2, S5). A command that took effect gives its first response again, to the
 * router by its session and to the client by its retry token. An item whose checksum fails is never served (E4).
 *
 * Begin with `data-machine.ts`. `commands/` has one file for each kind of command, `queries/` one for each kind of read, and
 * `sections/` one for each kind of state that moves with a shard. `transactions/` has the locks and votes of transactions, `expiry/`
 * the index of the items that have a time to live, `journal/` the records of streams, archives and feeds, `backups/` the cuts of
 * backups, `regions/` the timestamps and tombstones of global tables, and `vectors/` the search of vector indexes. `shards/` has the
 * records of shards, `indexes/` the secondary indexes, `retries/` the deduplication of repeated commands, and `compact/` the
 * dictionaries of compact items.
 */

export {
  type Attempt,
  type AttemptId,
  compareAges,
  isSameAttempt,
  TOO_LARGE,
  TRANSACTION_BYTES_MAX,
} from './attempt.ts';
export type { BackupMark } from './backups/mark.ts';
export { DEFERRED, RECOVERED } from './commands/apply-changes.ts';
export type { AcknowledgedPosition } from './commands/close-timestamp.ts';
export type { CutShardsCommand, CutTable } from './commands/cut-shards.ts';
export {
  applicable,
  decodeCommand,
  encodeCommand,
  isBulk,
  setIndexesAtOnce,
  setSessionTime,
  usesReserve,
  withWallTime,
} from './commands/envelope.ts';
export type { DataCommand } from './commands/kinds.ts';
export { lacksExpiryEntries } from './commands/list-expiry.ts';
export type { LoadItemsCommand } from './commands/load-items.ts';
export type { PrepareCommand, PreparedItem } from './commands/prepare.ts';
export type { PurgeShardCommand } from './commands/purge-shard.ts';
export { isRewritable } from './commands/rewrite-items.ts';
export type { SettleCommand, SettleStep } from './commands/settle.ts';
export type { WriteCommand } from './commands/write.ts';
export { BATCH_BYTES_MAX, type BatchMember } from './commands/write-batch.ts';
export type { WriteHead } from './commands/write-head.ts';
export { type Contents, contentsText, isSameContents } from './contents.ts';
export { DataMachine, type StateDigest } from './data-machine.ts';
export { dueSeconds, type ExpiryEntry } from './expiry/entries.ts';
export { type ExpirySchedule, type ExpiryView, isRetired } from './expiry/expiry-index.ts';
export type { MachineLimits } from './group-state.ts';
export type { FilledEntry, GlobalEntry } from './indexes/global-indexes.ts';
export { entriesOfItems } from './indexes/global-indexes.ts';
export type { OutboxView } from './indexes/index-outbox.ts';
export { ENTRIES_MAX, ENTRY_LIFE_MS } from './indexes/index-tombstones.ts';
export type { RestOfChange } from './indexes/pending-changes.ts';
export { BLOCK_SPAN_MS, type JournalView } from './journal/journal.ts';
export { type JournalRecord, readRecords } from './journal/record.ts';
export { consumerOf, feedIdOf, isBacklog, type Segment } from './journal/segment.ts';
export { isStorable, itemKey, RESTORED_RANGES, type SegmentId } from './keys.ts';
export type { LedgerView } from './ledger/ledger.ts';
export type { ItemRecord, LowWatermark, PreparedRecord } from './ledger/record.ts';
export {
  FINGERPRINT_BYTES,
  type RequestToken,
  TOKEN_WINDOW_MS,
  type TransactionCall,
} from './ledger/request-token.ts';
export {
  decisionOf,
  FORGOTTEN,
  markIn,
  outcomeIn,
  type Vote,
  voteOf,
} from './ledger/vote.ts';
export {
  type GroupReply,
  type GroupRequest,
  type OverloadReason,
  readGroupReply,
  readGroupRequest,
  writeGroupReply,
  writeGroupRequest,
} from './protocol.ts';
export type { ArchiveSegment, ArchiveState } from './queries/archive-state.ts';
export { type CopiedSlice, copiedItems, imagesFrom, savedImages } from './queries/copied-items.ts';
export {
  countUnexpirable,
  type DueRequest,
  dueEntries,
  type ExpiryPlace,
} from './queries/expired-items.ts';
export { expiryFaults } from './queries/expiry-faults.ts';
export type { FeedSegment, FeedState } from './queries/feed-state.ts';
export {
  currentEntries,
  hasPendingExcept,
  indexBehind,
  itemsBetween,
  itemsForIndex,
  type PendingEntries,
  pendingEntries,
  watchChanges,
} from './queries/index-entries.ts';
export { decodeRawItems, encodeRawItems } from './queries/item-slice.ts';
export { type QueryRequest, queryKindOf } from './queries/kinds.ts';
export { oldestRecords } from './queries/oldest-records.ts';
export { type Blocked, type Query, withPrefetch } from './queries/query.ts';
export type { PartRequest } from './queries/read-part.ts';
export { recordsAfter } from './queries/read-records.ts';
export {
  type TombstoneSlice,
  tombstonesFrom,
  type VersionSlice,
  versionsAfter,
} from './queries/replica-versions.ts';
export { markResidue } from './queries/residue.ts';
export { lowestShard } from './queries/resolved.ts';
export { type SearchRequest, scannedBytes } from './queries/search-vectors.ts';
export {
  contentsWith,
  countJsonItems,
  isUnserved,
  isVacant,
  itemsOf,
  localIndexFaults,
  recount,
} from './queries/shard-contents.ts';
export { splitExcessOf } from './queries/split-excess.ts';
export { type IndivisibleKey, SMALL_REST, splitPointOf } from './queries/split-point-finder.ts';
export { type FeedRecord, readFeedRecords } from './regions/feeds.ts';
export { collectableUpTo } from './regions/tombstones.ts';
export { compareVersions, isExpiry, itemJson, type ReplicatedChange } from './regions/versions.ts';
export {
  type CommandResult,
  decodeResult,
  encodeResult,
  isLockedResult,
  type MemberOutcome,
} from './result.ts';
export { RETRY_WINDOW_MS } from './retries/idempotency-store.ts';
export {
  type ClientAttempt,
  memberAttempt,
  RETRY_TOKEN_BYTES,
  tokenOf,
} from './retries/retry-token.ts';
export {
  DEADLINE_AHEAD_MAX_MS,
  LARGE_RESPONSE_BYTES,
  type SessionTag,
} from './retries/sessions.ts';
export { decodeShardPart, encodeShardPart } from './sections/shard-part.ts';
export { type ChangeWatch, KeyFilter } from './shards/change-watch.ts';
export { isSamePlace, type MoveCursor, START } from './shards/move-cursor.ts';
export {
  haveSameTaggedSettings,
  NO_SETTINGS,
  type StreamSettings,
  type TaggedSettings,
} from './shards/settings.ts';
export { type Counts, isIncomplete, lacksIndexSizes, type Shard } from './shards/shards.ts';
export type { RawItem } from './stored-value.ts';
export type { ItemVersion, ItemVersions, WantedItems } from './transactions/reads.ts';
export { VectorCache } from './vectors/cache.ts';
export { scoreOf } from './vectors/codes.ts';
export { type Hit, Ranking, SEARCH_BYTES_MAX } from './vectors/ranking.ts';
export { SEARCH_PART_MS, type SearchOperation, type SearchOutcome } from './vectors/search.ts';
export { WorkEstimator, type WrittenItem } from './write-cost.ts';
