import { type ByteWriter, MalformedError } from '../../../base/bytes/index.ts';
import { FIRST_LEVEL, supports } from '../../../base/levels/index.ts';
import type { Write } from '../../../storage/engine/index.ts';
import {
  readWriteOperation,
  storagePlace,
  type WriteOperation,
  writeWriteOperation,
} from '../../item/index.ts';
import { ItemChange } from '../item-change.ts';
import { isStorable } from '../keys.ts';
import { RETRY_TOKEN_BYTES, type RetryToken } from '../retry-token.ts';
import type { SessionTag } from '../sessions.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { encodeAgain, outcomeOf } from './result.ts';

/** Puts, updates or deletes one item. */
export interface WriteCommand extends SessionTag {
  readonly kind: 'write';
  readonly shard: number;
  readonly epoch: number;
  readonly retry: RetryToken | undefined;
  /** See `ClientAttempt`. Only set if every node of the cluster knows level 2. */
  readonly isFirst?: true | undefined;
  /** The expressions are encoded without copies (see `writeCondition`). It is not decoded. */
  readonly refersBack?: boolean;
  /** Storage key (item/key.ts). */
  readonly key: Uint8Array;
  readonly operation: WriteOperation;
  /** The newest stamp that the router has seen, which that of the write must exceed (P5). Only set for tables that are archived. */
  readonly after?: number | undefined;
}

/** The byte before a retry token. 0: there is no token. */
const LATER_ATTEMPT = 1;
const FIRST_ATTEMPT = 2;

const NOTHING: readonly Write[] = [];

export const write: CommandKind<WriteCommand> = {
  kind: 'write',
  code: 1,
  level: FIRST_LEVEL,
  usesReserve: ({ operation }) => operation.kind === 'delete',

  write(writer, command) {
    writer
      .u64(command.router)
      .varint(command.sequence)
      .varint(command.lowestUnanswered)
      .varint(command.deadline)
      .varint(command.shard)
      .varint(command.epoch)
      .u8(command.retry ? (command.isFirst ? FIRST_ATTEMPT : LATER_ATTEMPT) : 0);
    if (command.retry) writeRetryToken(writer, command.retry);
    writer.bytes(command.key);
    writeWriteOperation(writer, command.operation, command.refersBack);
    if (command.after) writer.varint(command.after);
  },

  read(reader) {
    const router = reader.u64();
    const sequence = reader.varint();
    const lowestUnanswered = reader.varint();
    const deadline = reader.varint();
    const shard = reader.varint();
    const epoch = reader.varint();
    const attempt = reader.u8();
    if (attempt > FIRST_ATTEMPT) throw new MalformedError(`retry token of kind ${attempt}`);
    // After a spread, V8 would add each further member by a call into its runtime.
    return {
      kind: 'write',
      router,
      sequence,
      lowestUnanswered,
      deadline,
      shard,
      epoch,
      retry: attempt === 0 ? undefined : reader.raw(RETRY_TOKEN_BYTES),
      isFirst: attempt === FIRST_ATTEMPT || undefined,
      key: reader.bytes(),
      operation: readWriteOperation(reader),
      after: reader.remaining > 0 ? reader.varint() : undefined,
    };
  },

  items: ({ key }) => [key],

  isApplicable: ({ key, after }, level) =>
    isStorable(key) && (after === undefined || supports(level, 'backups')),

  apply(command, group, state) {
    const { sessions, retries, shards } = group;
    const admission = sessions.admit(command, retries.bytes);
    if (admission.kind === 'repeated') return { writes: NOTHING, result: admission.answer };
    if (admission.kind !== 'new') return refused(group, admission.kind);

    const place = storagePlace(command.key);
    const { retry } = command;
    const first = retry && retries.again(retry, command.isFirst, state, group.extra, place);
    if (first) {
      const result = encodeAgain(sessions.time, first);
      // The router's session remembers it, too, since the command may come once more after its token is forgotten.
      sessions.remember(command, place, result);
      return { writes: NOTHING, result };
    }
    const shard = shards.serving(command.shard, command.epoch, place);
    // The session does not remember this: the router sends the same sequence to the group that has the shard now.
    if (!shard) return refused(group);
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
    }
    return applied;
  },
};

function writeRetryToken(writer: ByteWriter, token: RetryToken): void {
  if (token.length !== RETRY_TOKEN_BYTES) {
    throw new RangeError(`a retry token of ${token.length} bytes`);
  }
  writer.raw(token);
}
