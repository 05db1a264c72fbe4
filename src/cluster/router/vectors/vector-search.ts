import { Semaphore } from '../../../base/budgets/index.ts';
import { compareBytes } from '../../../base/bytes/index.ts';
import { InvariantError } from '../../../base/invariant/index.ts';
import type { ClusterMap, Table } from '../../../state/controller/index.ts';
import {
  type GroupReply,
  Ranking,
  SEARCH_PART_MS,
  type SearchOperation,
  type SearchOutcome,
} from '../../../state/store/index.ts';
import type { IndexWait } from '../indexes/index-waits.ts';
import { firstPiece, onlyHash, pieceFor, type ShardRange } from '../page-parts.ts';
import { ReplicaRead } from '../replica-read.ts';
import { type RetriedRequest, type RetryDecision, STALE } from '../retried-request.ts';
import type { RetryState } from '../retry-state.ts';
import type { Route } from '../routing-table.ts';
import { handleMap, handleRefusal, type RouterMemory, UNAVAILABLE } from '../shard-request.ts';
import type { Failure, Hits, Waiter } from '../types.ts';

/** Storage keys, `from` inclusive, `to` exclusive. */
type KeyRange = Pick<SearchOperation, 'from' | 'to'>;

/** The hits of one shard for the first part of a range. The rest begins at `next`. */
interface Part extends SearchOutcome {
  readonly kind: 'part';
  readonly next: Uint8Array;
}

export interface SearchTask {
  /** The table that has the entries. */
  readonly index: Table;
  readonly operation: SearchOperation;
  readonly deadline: number;
  readonly wait: IndexWait | undefined;
  readonly waiter: Waiter;
}

/**
 * Searches all shards of a range, and merges their best hits. Each key of the range is in exactly one part that a shard has answered,
 * however shards split, merge or move meanwhile. If one part is missing, the whole search fails.
 */
export class VectorSearch {
  /** The number of shards that are searched at a time. */
  readonly width: number;
  readonly #memory: RouterMemory;
  readonly #task: SearchTask;
  readonly #ranges: readonly KeyRange[];
  readonly #ranking: Ranking;
  #failure: Failure | undefined;
  #lacksRoom = false;

  constructor(memory: RouterMemory, task: SearchTask, widthMax = Number.POSITIVE_INFINITY) {
    const { routing } = memory.client;
    this.#memory = memory;
    this.#task = task;
    this.#ranges = rangesOf(routing.routes(task.index.id), task.index, task.operation);
    this.width = Math.max(1, Math.min(this.#ranges.length, widthMax));
    this.#ranking = new Ranking(task.operation.limit);
  }

  /** Each shard returns items of at most `bytesMax`. */
  run(bytesMax: number): Promise<Hits | Failure> {
    const turns = new Semaphore(this.width);
    return new Promise((resolve, reject) => {
      const searches = this.#ranges.map(async (range) => {
        const failure = await turns.run(() => this.#search(range, bytesMax));
        this.#failure ??= failure;
        if (failure) resolve(failure);
      });
      Promise.all(searches).then(() => resolve({ kind: 'hits', hits: this.#ranking.hits }), reject);
    });
  }

  async #search({ from, to }: KeyRange, bytesMax: number): Promise<Failure | undefined> {
    const { client } = this.#memory;
    const { index, operation, deadline, wait, waiter } = this.#task;
    for (let next = from; !this.#failure; ) {
      const rest = { ...operation, from: next, to, bytesMax };
      const request = new PartRequest(this.#memory, index, rest, wait);
      const attempts = client.begin(deadline);
      const isHurried = next !== from || attempts.remainingMs < 2 * SEARCH_PART_MS;
      const part = await client.run<GroupReply, Part | Failure>(
        request,
        UNAVAILABLE,
        attempts,
        waiter,
      );
      // A part takes somewhat longer than its time, so that the deadline may pass during the last one.
      if (part.kind === 'unavailable' && isHurried) return this.#late();
      if (part.kind !== 'part') return part;
      for (const hit of part.hits) this.#ranking.add(hit);
      this.#lacksRoom ||= part.lacksRoom;
      next = part.next;
      if (compareBytes(next, to) >= 0) return undefined;
      if (attempts.remainingMs < SEARCH_PART_MS) return this.#late();
    }
    return this.#failure;
  }

  #late(): Failure {
    const { refusals } = this.#memory.client;
    return this.#failure ?? refusals.because(this.#lacksRoom ? 'vector-cache' : 'search-deadline');
  }
}

/** Divides the range at the borders of the shards. The parts have all its keys, even if the map has no shards. */
function rangesOf(routes: readonly Route[], { id }: Table, { from, to }: KeyRange): KeyRange[] {
  const ranges: KeyRange[] = [];
  for (let next = from; compareBytes(next, to) < 0; ) {
    const end = firstPiece(routes, id, { from: next, to, reverse: false })?.to ?? to;
    ranges.push({ from: next, to: end });
    next = end;
  }
  return ranges;
}

/** A search of the first part of a range that one shard has. */
class PartRequest implements RetriedRequest<GroupReply, Part | Failure> {
  readonly #memory: RouterMemory;
  readonly #index: Table;
  readonly #operation: SearchOperation;
  readonly #read: ReplicaRead;
  /** The range that was asked for last. */
  #piece: ShardRange | undefined;

  constructor(
    memory: RouterMemory,
    index: Table,
    operation: SearchOperation,
    wait: IndexWait | undefined,
  ) {
    this.#memory = memory;
    this.#index = index;
    this.#operation = operation;
    // Only one replica then needs memory for the codes.
    this.#read = new ReplicaRead(memory, false, wait, 'leader');
  }

  send(attempts: RetryState): Promise<GroupReply> | RetryDecision<never> {
    const { client } = this.#memory;
    const { id: table } = this.#index;
    const range = { from: this.#operation.from, to: this.#operation.to, reverse: false };
    this.#piece = pieceFor(client.routing, table, range, attempts);
    if (!this.#piece) return STALE;
    const { route, from, to } = this.#piece;
    const read = this.#read;
    read.turnTo(route.shard, onlyHash(from, to), attempts);
    const { id: shard, epoch } = route.shard;
    const { group, consistent } = read;
    const operation = { ...this.#operation, from, to };
    return client.sendTo(
      read.replica,
      { kind: 'search-vectors', group, table, shard, epoch, operation, consistent },
      attempts,
    );
  }

  handleReply(reply: GroupReply, attempts: RetryState): RetryDecision<Part | Failure> {
    this.#read.hear(reply, attempts);
    if (reply.kind !== 'hits') return handleRefusal(this.#memory.client, reply);
    if (!this.#piece) throw new InvariantError('a search that was not asked for was answered');
    return {
      kind: 'answer',
      answer: { ...reply, kind: 'part', next: reply.next ?? this.#piece.to },
    };
  }

  shed(): Failure {
    return this.#memory.client.refusals.because('no-leader');
  }

  handleMap(map: ClusterMap): RetryDecision<Failure> {
    return handleMap(map, this.#index);
  }
}
