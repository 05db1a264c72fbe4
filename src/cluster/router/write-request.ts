import { InvariantError } from '../../base/invariant/index.ts';
import { LOCK_TIMEOUT_MS, WRITE_STALL_TIMEOUT_MS } from '../../base/timing/index.ts';
import type {
  ClusterMap,
  GroupId,
  NodeName,
  ShardRecord,
  Table,
} from '../../state/controller/index.ts';
import {
  formForReceiver,
  type ItemKey,
  storageKey,
  type WriteOperation,
  type WriteOutcome,
} from '../../state/item/index.ts';
import {
  type ClientAttempt,
  type DataCommand,
  encodeCommand,
  type GroupReply,
  type WriteHead,
} from '../../state/store/index.ts';
import { type Done, PendingWrite } from './pending-write.ts';
import {
  AT_ONCE,
  NO_ROOM,
  RETRY,
  type RetriedRequest,
  type RetryDecision,
  STALE,
} from './retried-request.ts';
import type { RetryState } from './retry-state.ts';
import {
  COMMAND_BYTES_MAX,
  COMMAND_TOO_LARGE,
  CONFLICT,
  handleMap,
  handleRefusal,
  type RouterMemory,
  SUPERSEDED,
  shardOf,
  UNAVAILABLE,
  WRITE_OVERHEAD_BYTES,
} from './shard-request.ts';
import type { Failure } from './types.ts';

type TooLarge = typeof COMMAND_TOO_LARGE;

/** A command for the shard of a key, which takes effect once however often it is sent (S1). */
export abstract class SessionWrite<Outcome>
  implements RetriedRequest<GroupReply, Outcome | Failure | TooLarge>
{
  readonly #memory: RouterMemory;
  readonly #table: Table;
  readonly #key: ItemKey;
  readonly #retry: ClientAttempt | undefined;
  /** The group that was asked last. */
  #group: GroupId = 0;
  /**
   * Undefined until the shard was found, since the number of the write belongs to a session with a
   * group.
   */
  #pending: PendingWrite | undefined;
  #commandBytes = 0;
  /** Undefined until the write has taken effect. */
  #responseBytes: number | undefined;

  constructor(memory: RouterMemory, table: Table, key: ItemKey, retry: ClientAttempt | undefined) {
    this.#memory = memory;
    this.#table = table;
    this.#key = key;
    this.#retry = retry;
  }

  send(attempts: RetryState): Promise<GroupReply> | RetryDecision<TooLarge | Failure> {
    const { client, sessions } = this.#memory;
    if (attempts.isAbandoned) return this.#abandon();
    const shard = shardOf(client, this.#table, this.#key, attempts);
    if (!shard) return STALE;
    const { group } = shard;
    this.#group = group;
    if (!client.leaders.isWorthRepeating(group, this.#commandBytes, attempts)) return RETRY;
    this.#pending ??= new PendingWrite(sessions, group, client.time.monotonic());
    this.#pending.turnTo(group, attempts.remainingMs);
    const command = this.#encode(this.#pending, shard);
    this.#commandBytes = command.length;
    if (command.length > COMMAND_BYTES_MAX + WRITE_OVERHEAD_BYTES)
      return { kind: 'answer', answer: COMMAND_TOO_LARGE };
    return client.propose(group, command, this.#pending, attempts);
  }

  handleReply(reply: GroupReply, attempts: RetryState): RetryDecision<Outcome | Failure> {
    const pending = this.#pending;
    if (!pending)
      throw new InvariantError(`a write that was not sent was answered with ${reply.kind}`);
    this.#memory.client.leaders.learn(this.#group, reply, attempts);
    switch (reply.kind) {
      case 'result':
        return this.#handleResult(pending, reply.result, attempts);
      case 'unknown':
        pending.isLost();
        return RETRY;
      case 'overloaded':
      case 'index-behind':
      case 'disk-full':
        if (attempts.isAbandoned) return this.#abandon();
        if (isStall(reply) && attempts.ageMs < WRITE_STALL_TIMEOUT_MS) return NO_ROOM;
        return decideOnOverload(pending, this.#memory.client.refusals.failureOf(reply));
      case 'locked': {
        // The error says that nothing was done, which is not known of an earlier attempt of the client.
        const { isFirst = true, isFirstOrReplay } = this.#retry ?? {};
        const givesUp = attempts.ageMs >= LOCK_TIMEOUT_MS && (isFirst || isFirstOrReplay);
        return givesUp ? decideOnOverload(pending, CONFLICT) : AT_ONCE;
      }
      default:
        return handleRefusal(this.#memory.client, reply);
    }
  }

  handleMap(map: ClusterMap): RetryDecision<Failure> {
    return handleMap(map, this.#table);
  }

  /** Must be called when the write is never sent again. */
  end(): void {
    const pending = this.#pending;
    if (!pending) return;
    pending.end();
    const bytes = this.#responseBytes ?? (pending.isUncertain ? undefined : 0);
    this.#memory.release.ended(pending.session, pending.sequence, bytes);
  }

  get bytes(): number {
    return this.#commandBytes;
  }

  shed(): Failure {
    const { refusals } = this.#memory.client;
    return this.isUncertain ? UNAVAILABLE : refusals.because('no-leader');
  }

  protected abstract command(head: WriteHead, after: number | undefined): DataCommand;

  /** Must call {@link acknowledge} for each item that has an outcome. */
  protected abstract answer(done: Done, attempts: RetryState): Outcome;

  /** The outcome if the leader asks for smaller commands. */
  protected abstract tooHeavy(): Outcome;

  /** Whether an attempt may have taken effect. */
  protected get isUncertain(): boolean {
    return this.#pending?.isUncertain ?? false;
  }

  protected acknowledge(
    { hash }: ItemKey,
    sessionTime: number,
    stamp: number | undefined,
    attempts: RetryState,
  ): void {
    // Only the leader answers with a result.
    const leader = attempts.asked as NodeName;
    this.#memory.ownWrites.acknowledged(this.#group, hash, leader, sessionTime);
    if (stamp) this.#memory.client.timestamps.note(this.#table.id, stamp);
  }

  #abandon(): RetryDecision<Failure> {
    const refusal = this.#memory.client.refusals.because('abandoned');
    return { kind: 'answer', answer: this.isUncertain ? UNAVAILABLE : refusal };
  }

  #encode(pending: PendingWrite, shard: ShardRecord): Uint8Array {
    const retry = this.#retry;
    const head = {
      router: pending.router,
      sequence: pending.sequence,
      lowestUnanswered: pending.lowestUnanswered,
      deadline: pending.deadline,
      shard: shard.id,
      epoch: shard.epoch,
      retry: retry?.token,
      isFirst: retry?.isFirst ? (true as const) : undefined,
      isRetry: retry?.isRetry,
    };
    return encodeCommand(this.command(head, this.#memory.client.timestamps.before(this.#table)));
  }

  #handleResult(
    pending: PendingWrite,
    result: Uint8Array,
    attempts: RetryState,
  ): RetryDecision<Outcome | Failure> {
    const decision = pending.interpretResult(result);
    switch (decision.kind) {
      case 'done':
        this.#responseBytes = result.length;
        return { kind: 'answer', answer: this.answer(decision, attempts) };
      case 'wrong-shard':
        return STALE;
      case 'time-unknown':
        return AT_ONCE;
      case 'too-heavy':
        return pending.isUncertain ? RETRY : { kind: 'answer', answer: this.tooHeavy() };
      case 'expired':
        return { kind: 'answer', answer: UNAVAILABLE };
      case 'superseded':
        return { kind: 'answer', answer: SUPERSEDED };
      case 'sessions-full':
        return decideOnOverload(pending, this.#memory.client.refusals.because('stored-responses'));
    }
  }
}

/** A write of one item. */
export class WriteRequest extends SessionWrite<WriteOutcome> {
  readonly #key: ItemKey;
  readonly #keyBytes: Uint8Array;
  readonly #operation: WriteOperation;

  constructor(
    memory: RouterMemory,
    table: Table,
    key: ItemKey,
    operation: WriteOperation,
    retry: ClientAttempt | undefined,
  ) {
    super(memory, table, key, retry);
    this.#key = key;
    this.#keyBytes = storageKey(table.id, key);
    this.#operation = asSent(operation);
  }

  protected command(head: WriteHead, after: number | undefined): DataCommand {
    // A spread would be slower.
    return {
      kind: 'write',
      router: head.router,
      sequence: head.sequence,
      lowestUnanswered: head.lowestUnanswered,
      deadline: head.deadline,
      shard: head.shard,
      epoch: head.epoch,
      retry: head.retry,
      isFirst: head.isFirst,
      isRetry: head.isRetry,
      refersBack: true,
      key: this.#keyBytes,
      operation: this.#operation,
      after,
    };
  }

  protected answer({ outcome, sessionTime, stamp }: Done, attempts: RetryState): WriteOutcome {
    if (!outcome) throw new InvariantError('a write was answered without an outcome');
    this.acknowledge(this.#key, sessionTime, stamp, attempts);
    return outcome;
  }

  protected tooHeavy(): never {
    throw new InvariantError('a single write was answered with too-heavy');
  }
}

/** The item of a put is packed once before it is sent, and not by each replica. Log and network then carry the shorter form as well. */
export function asSent(operation: WriteOperation): WriteOperation {
  if (operation.kind !== 'put') return operation;
  const item = formForReceiver(operation.item, true);
  if (item === operation.item) return operation;
  const { kind, condition, returnItemOnConditionFailure, returnValues } = operation;
  return { kind, condition, returnItemOnConditionFailure, returnValues, item };
}

/** The error may state that nothing was done only if no earlier attempt may have taken effect. */
function decideOnOverload({ isUncertain }: PendingWrite, answer: Failure): RetryDecision<Failure> {
  return isUncertain ? RETRY : { kind: 'answer', answer };
}

/** Whether the leader has refused only because of the writes before this one, so that waiting helps. */
function isStall(reply: GroupReply): boolean {
  if (reply.kind !== 'overloaded') return false;
  const { reason } = reply;
  return reason === 'table-writes' || reason === 'journal-flush';
}
