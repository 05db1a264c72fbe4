import { supports } from '../../base/levels/index.ts';
import {
  isBlind,
  jsonLengthOf,
  returnsItem,
  type StoredItem,
  type WriteOutcome,
} from '../../state/item/index.ts';
import {
  BATCH_BYTES_MAX,
  type ClientAttempt,
  type GroupReply,
  memberAttempt,
} from '../../state/store/index.ts';
import { type BatchOutcome, BatchRequest } from './batch-request.ts';
import type { IndexWaits } from './indexes/index-waits.ts';
import type { RetryState } from './retry-state.ts';
import type { RoutingTable } from './routing-table.ts';
import { type RouterMemory, UNAVAILABLE } from './shard-request.ts';
import type { BatchWrite, Failure, Origin } from './types.ts';

type Outcome = WriteOutcome | Failure;

/** The router's state and the request's options, which all writes of one batch share. */
export interface BatchContext {
  readonly memory: RouterMemory;
  readonly indexWaits: IndexWaits | undefined;
  readonly retry: ClientAttempt | undefined;
  readonly origin: Origin | undefined;
  writeAlone(
    write: BatchWrite,
    retry: ClientAttempt | undefined,
    attempts: RetryState,
  ): Promise<Outcome>;
}

/** Sends the writes in as few commands as possible. Resolves with their outcomes, in their order. */
export async function writeBatch(
  writes: readonly BatchWrite[],
  context: BatchContext,
): Promise<Outcome[]> {
  const commands = inCommands(writes, context.memory.client.routing);
  const ended = await Promise.all(commands.map((some) => writeTogether(some, context)));
  const outcomes: Outcome[] = [];
  commands.forEach((some, i) => {
    some.forEach((write, j) => {
      outcomes[writes.indexOf(write)] = ended[i]?.[j] as Outcome;
    });
  });
  return outcomes;
}

/** Divides writes into those that go into one command: they have the same shard, and are small together. */
function inCommands(writes: readonly BatchWrite[], routing: RoutingTable): BatchWrite[][] {
  const commands: BatchWrite[][] = [];
  const open = new Map<number | undefined, { writes: BatchWrite[]; bytes: number }>();
  const takesConditions = supports(routing.map.level, 'statement-batches');
  for (const write of writes) {
    const { table, key, operation } = write;
    const mayShare = isBlind(operation) || (takesConditions && !returnsItem(operation));
    const shard = mayShare ? routing.route(table.id, key.hash)?.shard.id : undefined;
    const bytes = operation.kind === 'put' ? bytesOf(operation.item) : 0;
    const command = open.get(shard);
    if (command && command.bytes + bytes <= BATCH_BYTES_MAX) {
      command.writes.push(write);
      command.bytes += bytes;
      continue;
    }
    const own = [write];
    commands.push(own);
    if (shard !== undefined && bytes <= BATCH_BYTES_MAX / 2)
      open.set(shard, { writes: own, bytes });
  }
  return commands;
}

/** Numbers such as 1E125 are sent with all their digits, so that items of 64 KB could together exceed the limit of a command. */
function bytesOf(item: StoredItem): number {
  return Math.max(item.size, jsonLengthOf(item) / 16);
}

/** Sends the writes as one command, and then each that it has left out, within the same deadline. */
async function writeTogether(
  writes: readonly BatchWrite[],
  { memory, indexWaits, retry, origin, writeAlone }: BatchContext,
): Promise<Outcome[]> {
  const { client } = memory;
  const deadline = client.deadlineFor(origin);
  let members: BatchOutcome['members'] = [];
  if (writes.length > 1) {
    const request = new BatchRequest(memory, writes, retry);
    const attempts = client.begin(deadline, origin?.hasLeft);
    const ended = await client
      .run<GroupReply, BatchOutcome | Outcome>(request, UNAVAILABLE, attempts, origin)
      .finally(() => request.end());
    if (ended.kind !== 'members') return writes.map(() => ended);
    members = ended.members;
  }
  return Promise.all(
    writes.map(async (write, i) => {
      const { position, table, key } = write;
      const outcome = members[i]?.outcome;
      if (outcome?.kind === 'written') indexWaits?.acknowledged(table.id, key.hash, false);
      if (outcome) return outcome;
      return writeAlone(
        write,
        retry && memberAttempt(retry, position),
        client.begin(deadline, origin?.hasLeft),
      );
    }),
  );
}
