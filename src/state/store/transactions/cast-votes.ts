import { ByteReader, ByteWriter, equalBytes } from '../../../base/bytes/index.ts';
import type { Reader } from '../../../storage/engine/index.ts';
import {
  decodeAction,
  ITEM_STEPS_MAX,
  jsonLengthOf,
  STEPS,
  type StoragePlace,
  type WriteEffect,
  type WriteOutcome,
} from '../../item/index.ts';
import {
  type Attempt,
  countedBytes,
  type ItemId,
  TOO_LARGE,
  TRANSACTION_BYTES_MAX,
} from '../attempt.ts';
import type { GroupState } from '../group-state.ts';
import { itemToken, partsOfTokenOutcome, type TransactionCall } from '../ledger/request-token.ts';
import { outcomeIn, REFUSED, readVote, type Vote, voteOf, writeVote } from '../ledger/vote.ts';
import type { PlacedToken } from '../retries/retry-generation.ts';
import type { RetryToken } from '../retries/retry-token.ts';
import type { CommittedItem } from './commit.ts';

/** The votes with which the client gets a final response although its attempt does not commit. */
const ENDING_CALLS: ReadonlySet<Vote['kind']> = new Set([
  'failed',
  'conflict',
  'replayed',
  'mismatch',
]);

/** An item that is to be prepared and has no record yet. */
export interface Candidate extends CommittedItem {
  readonly id: ItemId;
  /** The storage key, and the encoded action. */
  readonly key: Uint8Array;
  readonly action: Uint8Array;
  /** Set once the action is evaluated. */
  outcome?: WriteOutcome;
}

/**
 * Evaluates the actions until their work exceeds the budget of one item, since an entry is applied in one turn (S7). Returns false if some
 * are left by then. This changes nothing in the group.
 */
export function evaluateTogether(items: readonly Candidate[], group: GroupState): boolean {
  const meter = { steps: 0 };
  for (const item of items) {
    if (meter.steps > ITEM_STEPS_MAX) return false;
    const { change } = item;
    const action = decodeAction(item.action);
    item.outcome = change.evaluate(action, group, meter);
    // A short update can make a large item out of a small one.
    if (action.kind === 'update' && change.effect?.kind === 'put') {
      meter.steps += STEPS.encoded * jsonLengthOf(change.effect.item);
    }
  }
  return true;
}

/**
 * Finds the vote of each item by itself. A vote that cancels the client's call is remembered for the call, so that no other attempt
 * of the call commits after the client has seen the cancellation (T7).
 */
export function castVotes(
  items: readonly Candidate[],
  { attempt, call }: { readonly attempt: Attempt; readonly call: TransactionCall | undefined },
  group: GroupState,
  state: Reader,
): Vote[] {
  const { tokens, retries, retried, extra } = group;
  const ids: PlacedToken[] = [];
  for (const { token, place } of items) if (token) ids.push(placedToken(token.id, place));
  const outcomes = tokens.againAll(ids, false, state, extra);
  const calls = call
    ? items.map(({ key, place }) => placedToken(itemToken(call.token, key), place))
    : [];
  const denials = call?.isUnnamed
    ? retries.findAll(calls, state)
    : retries.againAll(calls, call?.isFirst, state, extra);
  const areRetried = retried.hasEach(calls, state);
  const room = { bytes: remainingBytes(attempt, group) };
  const votes = items.map((item, i) => {
    const [committed, denial, token] = [outcomes[i], denials[i], calls[i]?.token];
    if (committed) return repeatedVote(item, committed, group);
    if (denial) return readVote(new ByteReader(denial));
    if (areRetried[i]) return voteOf('superseded');
    const vote = obstacle(item, group) ?? evaluateVote(item, room, group);
    if (token && (vote.kind === 'failed' || vote.kind === 'conflict')) {
      const outcome = writeVote(new ByteWriter(32), vote).view();
      retries.remember(
        { token, table: item.place.table, hash: item.place.hash, outcome },
        extra,
        call?.isFirst,
      );
    }
    return vote;
  });
  for (const [i, { token, place }] of items.entries()) {
    const endsCall = ENDING_CALLS.has((votes[i] as Vote).kind);
    if (token?.retry && endsCall && !areRetried[i]) retried.add(token.retry, place, extra);
  }
  return votes;
}

function placedToken(token: RetryToken, { table, hash }: StoragePlace): PlacedToken {
  return { token, table, hash };
}

/** A request that has taken effect before costs as much as a read of the items that it wrote or deleted, so that the vote has the size. */
function repeatedVote(
  { token, change }: Candidate,
  committed: Uint8Array,
  group: GroupState,
): Vote {
  const { fingerprint, itemBytes: size } = partsOfTokenOutcome(committed);
  if (!token || !equalBytes(token.fingerprint, fingerprint)) return voteOf('mismatch');
  if (size !== undefined)
    return voteOf('replayed', {
      kind: 'written',
      attributes: undefined,
      sizeBefore: size,
      sizeAfter: size,
    });
  const read = change.evaluate({ kind: 'get' }, group);
  return voteOf('replayed', read.kind === 'written' ? { ...read, attributes: undefined } : read);
}

function obstacle({ shard, key, token }: Candidate, { ledger }: GroupState): Vote | undefined {
  if (shard.state !== 'serving' || shard.settings.isDraining) return voteOf('no-table');
  const lock = ledger.holder(key)?.lock;
  if (!lock) return undefined;
  // An attempt with the same token may still commit, so that the call cannot be cancelled.
  const isOwn = token && lock.token && equalBytes(token.id, lock.token.id);
  return voteOf(isOwn ? 'in-progress' : 'conflict');
}

function evaluateVote(item: Candidate, room: { bytes: number }, group: GroupState): Vote {
  if (room.bytes < 0) return REFUSED;
  const outcome = item.outcome ?? item.change.evaluate(decodeAction(item.action), group);
  room.bytes -= keptBytes(outcome, item.change.effect);
  if (room.bytes < 0) return voteOf('failed', TOO_LARGE);
  return voteOf(outcome.kind === 'written' ? 'prepared' : 'failed', outcome);
}

/** The size of the item that a record keeps, to store or to return it. */
function keptBytes(outcome: WriteOutcome, effect: WriteEffect | undefined): number {
  if (effect?.kind === 'put') return countedBytes(effect.item.size, jsonLengthOf(effect.item));
  if (outcome.kind === 'invalid') return 0;
  const json = outcome.kind === 'written' ? outcome.attributes : outcome.item;
  return json ? countedBytes(outcome.sizeBefore, json.length) : 0;
}

/** The room that earlier commands of the attempt have left in this group, in bytes. */
function remainingBytes(attempt: Attempt, { ledger }: GroupState): number {
  let bytes = TRANSACTION_BYTES_MAX;
  for (const position of attempt.places.keys()) {
    const record = ledger.find(attempt, position);
    if (record?.vote.outcome.length)
      bytes -= keptBytes(outcomeIn(record.vote), record.lock?.effect);
  }
  // Records that came with a shard may take more than there is.
  return Math.max(0, bytes);
}
