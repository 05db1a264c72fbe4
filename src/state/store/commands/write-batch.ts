import { equalBytes, MalformedError, readU32 } from '../../../base/bytes/index.ts';
import { supports } from '../../../base/levels/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import {
  isBlind,
  readList,
  readWriteOperation,
  returnsItem,
  type StoragePlace,
  storagePlace,
  type WriteOperation,
  writeWriteOperation,
} from '../../item/index.ts';
import type { GroupState } from '../group-state.ts';
import { ItemChange } from '../item-change.ts';
import { isStorable } from '../keys.ts';
import { encodeBatchResult, encodeOutcome } from '../result.ts';
import { memberToken } from '../retries/retry-token.ts';
import type { Shard } from '../shards/shards.ts';
import { type CommandKind, refused } from './command-kind.ts';
import { readWriteHead, type WriteHead, writeWriteHead } from './write-head.ts';

/**
 * The maximum size of the items in a command. The command also ends once it has replaced items of this size. It is therefore never more
 * work than the write of one large item (E9).
 */
export const BATCH_BYTES_MAX = 64 * 1024;
const MEMBERS_MAX = 25;
/** The command also ends once its conditions have taken this many steps. */
const STEPS_MAX = 100_000;

export interface BatchMember {
  /** Its position in the client's request, from which its retry token follows. */
  readonly position: number;
  /** Storage key (item/key.ts). */
  readonly key: Uint8Array;
  /** It returns no attributes. Without `statement-batches`, it is a put or a delete without a condition. */
  readonly operation: WriteOperation;
}

/**
 * Puts, updates or deletes several items of one table, each of which takes effect by itself.
 *
 * For its session, the command is a write of its first member: it goes to that member's shard, and its one response moves with that
 * member (S1). The response says which members were left out, because they are locked or superseded (S8), belong to another shard by now, or came after too
 * many bytes. The router sends these again as single writes.
 *
 * For a client's retry, each outcome is remembered with its own item, since the next attempt may find the items in other shards.
 */
export interface WriteBatchCommand extends WriteHead {
  readonly kind: 'write-batch';
  readonly members: readonly BatchMember[];
  /** See `WriteCommand`. */
  readonly after?: number | undefined;
}

export const writeBatch: CommandKind<WriteBatchCommand> = {
  kind: 'write-batch',
  code: 62,
  usesReserve: ({ members }) => members.every(({ operation }) => operation.kind === 'delete'),

  write(writer, command) {
    writeWriteHead(writer, command);
    writer.varint(command.after ?? 0).varint(command.members.length);
    for (const { position, key, operation } of command.members) {
      writer.u8(position).bytes(key);
      writeWriteOperation(writer, operation);
    }
  },

  read(reader) {
    const head = readWriteHead(reader);
    const after = reader.varint() || undefined;
    const members = readList(reader, () => ({
      position: reader.u8(),
      key: reader.bytes(),
      operation: readWriteOperation(reader),
    }));
    if (members.length === 0 || members.length > MEMBERS_MAX)
      throw new MalformedError(`a batch of ${members.length} writes`);
    return { kind: 'write-batch', after, members, ...head };
  },

  items: ({ members }) => members.map(({ key }) => key),

  // A member does not see what those before it have written, so that an item which came twice would be counted twice.
  isApplicable: ({ members }, level) =>
    members.every(
      ({ key, operation }, i) =>
        isStorable(key) &&
        (isBlind(operation) || (supports(level, 'statement-batches') && !returnsItem(operation))) &&
        members.every(
          (other, j) =>
            j >= i || (readU32(other.key, 0) === readU32(key, 0) && !equalBytes(other.key, key)),
        ),
    ),

  apply(command, group, state) {
    const { sessions, retries, shards } = group;
    const admission = sessions.admit(command, retries.bytes);
    if (admission.kind === 'repeated') return { writes: [], result: admission.answer };
    if (admission.kind !== 'new') return refused(group, admission.kind);

    const places = command.members.map(({ key }) => storagePlace(key));
    const first = places[0] as StoragePlace;
    const shard = shards.serving(command.shard, command.epoch, first);
    if (!shard || shard.settings.isDraining) return refused(group);

    const writes: Write[] = [];
    const outcomes = applyMembers(command, places, shard, group, state, writes);
    const result = encodeBatchResult(sessions.time, outcomes);
    sessions.remember(command, first, result);
    return { writes, result };
  },
};

/** Returns the encoded outcome of each member, or undefined if it is left out. */
function applyMembers(
  { members, retry, isFirst, isRetry, after }: WriteBatchCommand,
  places: readonly StoragePlace[],
  shard: Shard,
  group: GroupState,
  state: Reader,
  writes: Write[],
): (Uint8Array | undefined)[] {
  const { retries, retried, shards, ledger } = group;
  const tokens =
    retry &&
    members.map(({ position }, i) => {
      const { table, hash } = places[i] as StoragePlace;
      return { token: memberToken(retry, position), table, hash };
    });
  const earlier = tokens && retries.againAll(tokens, isFirst, state, group.extra);
  const areRetried = tokens && retried.hasEach(tokens, state);
  if (after) group.journal.clock.raise(after);
  let replacedBytes = 0;
  const meter = { steps: 0 };
  const outcomes = members.map(({ key, operation }, i) => {
    const place = places[i] as StoragePlace;
    if (!shards.covers(shard, place)) return undefined;
    if (earlier?.[i]) return earlier[i];
    const isFull = replacedBytes > BATCH_BYTES_MAX || meter.steps > STEPS_MAX;
    if (areRetried?.[i] || isFull || ledger.holder(key)) return undefined;

    const change = new ItemChange(key, place, shard, state);
    const evaluated = change.evaluate(operation, group, meter);
    // An update may make a large item of a small one.
    const madeBytes = operation.kind === 'update' ? change.largerSize(group) : 0;
    replacedBytes += Math.max(change.storedBytes, madeBytes);
    const outcome = encodeOutcome(evaluated, change.install(group, writes));
    const token = tokens?.[i]?.token;
    const { table, hash } = place;
    if (token) retries.remember({ token, table, hash, outcome }, group.extra, isFirst);
    return outcome;
  });
  if (tokens && isRetry) {
    for (const [i, placed] of tokens.entries())
      if (outcomes[i] && !areRetried?.[i]) retried.add(placed.token, placed, group.extra);
  }
  return outcomes;
}
