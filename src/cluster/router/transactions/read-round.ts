import type { Trace } from '../../../base/monitor/index.ts';
import type { GroupId } from '../../../state/controller/index.ts';
import type { GroupReply, ItemVersion, ItemVersions } from '../../../state/store/index.ts';
import type { ClusterClient } from '../cluster-client.ts';
import { RETRY, type RetryDecision } from '../retried-request.ts';
import type { RetryState } from '../retry-state.ts';
import { handleRefusal, NO_TABLE, UNAVAILABLE } from '../shard-request.ts';
import type { Failure } from '../types.ts';
import type { TransactionItem } from './preparation.ts';
import { DONE, type ScatterRequest, scatterGather } from './scatter-gather.ts';

/** An item as one group had it. `answer` has all items that were read with it. */
export interface SeenItem extends ItemVersion {
  readonly group: GroupId;
  readonly answer: ItemVersions;
}

/** Reads each item consistently, in the order given. The reads wait for the transactions that were in flight when they began (T4). */
export async function readRound(
  client: ClusterClient,
  items: readonly TransactionItem[],
  withItems: boolean,
  until: number,
  trace?: Trace,
): Promise<readonly SeenItem[] | Failure> {
  const seen = new Map<TransactionItem, SeenItem>();
  let failure = UNAVAILABLE;
  const handleOther = (
    reply: GroupReply,
    group: GroupId,
    attempts: RetryState,
  ): RetryDecision<'done'> => {
    if (reply.kind === 'not-leader' && reply.leader !== '') {
      client.leaders.learn(group, reply, attempts);
    }
    const verdict = handleRefusal(client, reply);
    if (verdict.kind !== 'answer') return verdict;
    failure = verdict.answer;
    if (attempts.trace) attempts.trace.refusal = failure.message;
    return DONE;
  };
  const question: ScatterRequest<TransactionItem> = {
    until,
    send(group, some, attempts) {
      if (client.buggify('router: a read of a transaction comes late')) return RETRY;
      const request = {
        kind: 'items',
        group,
        keys: some.map(({ key }) => key),
        withItems,
      } as const;
      return client.sendTo(client.nextReplica(group, attempts), request, attempts);
    },
    handleReply(reply, group, some, attempts) {
      if (reply.kind !== 'items') return handleOther(reply, group, attempts);
      const answer = reply.versions;
      for (const [i, one] of some.entries()) {
        const { version, deletedAt, item } = answer.items[i] as ItemVersion;
        seen.set(one, { version, deletedAt, item, group, answer });
      }
      return DONE;
    },
    gone() {
      failure = NO_TABLE;
    },
  };
  await scatterGather(client, items, question, { trace });
  return seen.size < items.length ? failure : items.map((item) => seen.get(item) as SeenItem);
}

/** Whether one group has read all items at one entry of its log, while no transaction was changing them. */
export function isAtomicRead(round: readonly SeenItem[]): boolean {
  return round.every(({ answer }) => answer === round[0]?.answer && !answer.isLocked);
}

/** Whether no item has changed from one round to the next, so that all had these values at a moment between the two (T5). */
export function isUnchanged(first: readonly SeenItem[], second: readonly SeenItem[]): boolean {
  return first.every((before, i) => {
    const after = second[i] as SeenItem;
    if (before.version !== after.version) return false;
    // An item that is absent both times may have been there in between.
    const wasNeverThere = before.group === after.group && after.deletedAt <= before.answer.index;
    return before.version > 0 || wasNeverThere;
  });
}
