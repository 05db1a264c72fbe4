import { InvariantError } from '../../base/invariant/index.ts';
import { storageKey } from '../../state/item/index.ts';
import type {
  BatchMember,
  ClientAttempt,
  DataCommand,
  GroupReply,
  MemberOutcome,
  WriteHead,
} from '../../state/store/index.ts';
import type { Done } from './pending-write.ts';
import type { RetryDecision } from './retried-request.ts';
import type { RetryState } from './retry-state.ts';
import type { RouterMemory } from './shard-request.ts';
import type { BatchWrite, Failure } from './types.ts';
import { asSent, SessionWrite } from './write-request.ts';

/** The outcome of each write of a command. A write without one has not taken effect, and is to be sent alone. */
export interface BatchOutcome {
  readonly kind: 'members';
  readonly members: readonly (MemberOutcome | undefined)[];
}

const ALL_ALONE: BatchOutcome = { kind: 'members', members: [] };

/** Several writes of one table as one command. It follows the shard of the first one (see `WriteBatchCommand`). */
export class BatchRequest extends SessionWrite<BatchOutcome> {
  readonly #writes: readonly BatchWrite[];
  readonly #hasSeveralKeys: boolean;
  readonly #members: readonly BatchMember[];

  constructor(
    memory: RouterMemory,
    writes: readonly BatchWrite[],
    retry: ClientAttempt | undefined,
  ) {
    const [{ table, key }] = writes as [BatchWrite];
    super(memory, table, key, retry);
    this.#writes = writes;
    this.#hasSeveralKeys = writes.some((other) => other.key.hash.low !== key.hash.low);
    this.#members = writes.map((write) => ({
      position: write.position,
      key: storageKey(table.id, write.key),
      operation: asSent(write.operation),
    }));
  }

  override handleReply(
    reply: GroupReply,
    attempts: RetryState,
  ): RetryDecision<BatchOutcome | Failure> {
    // The command was sent for the first key, but any of them may be the cause.
    if (attempts.trace && this.#hasSeveralKeys) attempts.trace.key = undefined;
    if (this.isUncertain || !this.#mayPassAlone(reply)) return super.handleReply(reply, attempts);
    return { kind: 'answer', answer: ALL_ALONE };
  }

  /** Deletes are admitted where puts are not. A group takes no batch with conditions until it has raised its level. */
  #mayPassAlone(reply: GroupReply): boolean {
    const reason = reply.kind === 'overloaded' ? reply.reason : reply.kind;
    if (reason === 'unknown-command') return true;
    if (reason !== 'disk-full' && reason !== 'index-behind' && reason !== 'stream-full')
      return false;
    return this.#writes.some(({ operation }) => operation.kind === 'delete');
  }

  protected command(head: WriteHead, after: number | undefined): DataCommand {
    return { kind: 'write-batch', after, members: this.#members, ...head };
  }

  protected answer({ members, sessionTime }: Done, attempts: RetryState): BatchOutcome {
    if (members?.length !== this.#writes.length)
      throw new InvariantError(`${this.#writes.length} writes have ${members?.length} outcomes`);
    for (const [i, { key }] of this.#writes.entries()) {
      const member = members[i];
      if (member) this.acknowledge(key, sessionTime, member.stamp, attempts);
    }
    return { kind: 'members', members };
  }

  protected tooHeavy(): BatchOutcome {
    return ALL_ALONE;
  }
}
