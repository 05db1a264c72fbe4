import type { Write } from '../../../storage/engine/index.ts';
import {
  readWriteOperation,
  storagePlace,
  type WriteOperation,
  writeWriteOperation,
} from '../../item/index.ts';
import { ItemChange } from '../item-change.ts';
import { isStorable } from '../keys.ts';
import { encodeRepeatedResult, outcomeOf } from '../result.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { readWriteHead, type WriteHead, writeWriteHead } from './write-head.ts';

/** Puts, updates or deletes one item. */
export interface WriteCommand extends WriteHead {
  readonly kind: 'write';
  /** The expressions are encoded without copies (see `writeCondition`). It is not decoded. */
  readonly refersBack?: boolean;
  /** Storage key (item/key.ts). */
  readonly key: Uint8Array;
  readonly operation: WriteOperation;
  /** The newest timestamp that the router has seen, which that of the write must exceed (P5). Only set for tables that are archived. */
  readonly after?: number | undefined;
}

const NOTHING: readonly Write[] = [];

export const write: CommandKind<WriteCommand> = {
  kind: 'write',
  code: 1,
  usesReserve: ({ operation }) => operation.kind === 'delete',

  write(writer, command) {
    writeWriteHead(writer, command);
    writer.bytes(command.key);
    writeWriteOperation(writer, command.operation, command.refersBack);
    if (command.after) writer.varint(command.after);
  },

  read(reader) {
    const { router, sequence, lowestUnanswered, deadline, shard, epoch, retry, isFirst, isRetry } =
      readWriteHead(reader);
    // After a spread, V8 would add each further member by a call into its runtime.
    return {
      kind: 'write',
      router,
      sequence,
      lowestUnanswered,
      deadline,
      shard,
      epoch,
      retry,
      isFirst,
      isRetry,
      key: reader.bytes(),
      operation: readWriteOperation(reader),
      after: reader.remaining > 0 ? reader.varint() : undefined,
    };
  },

  items: ({ key }) => [key],

  isApplicable: ({ key }) => isStorable(key),

  apply(command, group, state) {
    const { sessions, retries, retried, shards } = group;
    const admission = sessions.admit(command, retries.bytes);
    if (admission.kind === 'repeated') return { writes: NOTHING, result: admission.answer };
    if (admission.kind !== 'new') return refused(group, admission.kind);

    const place = storagePlace(command.key);
    const { retry } = command;
    const shard = shards.serving(command.shard, command.epoch, place);
    // The token of a retry must be added where the shard is, even if this group still has the response.
    if (!shard && command.isRetry) return refused(group);
    const first = retry && retries.again(retry, command.isFirst, state, group.extra, place);
    const isRetried = retry !== undefined && retried.has(retry, place, state);
    if (first) {
      if (command.isRetry && !isRetried) retried.add(retry, place, group.extra);
      const result = encodeRepeatedResult(sessions.time, first);
      // The router's session remembers it, too, since the command may come once more after its token is forgotten.
      sessions.remember(command, place, result);
      return { writes: NOTHING, result };
    }
    // The session does not remember this: the router sends the same sequence to the group that has the shard now.
    if (!shard || shard.settings.isDraining) return refused(group);
    if (isRetried) return refused(group, 'superseded');
    if (group.ledger.holder(command.key)) return refused(group, 'locked');

    const change = new ItemChange(command.key, place, shard, state);
    const outcome = change.evaluate(command.operation, group);
    const writes: Write[] = [];
    if (command.after) group.journal.clock.raise(command.after);
    const stamp = change.install(group, writes);
    const applied = done(group, writes, outcome, stamp);
    sessions.remember(command, place, applied.result);
    if (retry) {
      const { table, hash } = place;
      const entry = { token: retry, table, hash, outcome: outcomeOf(applied.result) };
      retries.remember(entry, group.extra, command.isFirst);
      if (command.isRetry) retried.add(retry, place, group.extra);
    }
    return applied;
  },
};
