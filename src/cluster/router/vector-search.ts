import { Semaphore } from '../../base/budgets/index.ts';
import { compareBytes } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import type { ClusterMap, Table } from '../../state/controller/index.ts';
import {
  type GroupReply,
  Ranking,
  SEARCH_BYTES_MAX,
  SEARCH_PART_MS,
  type SearchOperation,
  type SearchOutcome,
} from '../../state/store/index.ts';
import type { IndexWait } from './index-waits.ts';
import { firstPiece, onlyHash, type Piece, pieceFor } from './page-parts.ts';
import { ReplicaRead } from './replica-read.ts';
import { type RetriedRequest, STALE, type Verdict } from './retried-request.ts';
import { REQUEST_TIMEOUT_MS, type RetryState } from './retry-state.ts';
import type { Route } from './routing-table.ts';
import { judgeMap, judgeRefusal, type RouterMemory, UNAVAILABLE } from './shard-request.ts';
import type { Failure, Hits, OnBackoff } from './types.ts';

/** Storage keys, `from` inclusive, `to` exclusive. */
type KeyRange = Pick<SearchOperation, 'from' | 'to'>;

/** The hits of one shard for the first part of a range. The rest begins at `next`. */
interface Part extends SearchOutcome {
  readonly kind: 'part';
  readonly next: Uint8Array;
}

/** At first, the shards together return items of the size of a page, for which admission has set memory aside. */
const FIRST_BYTES = 1024 * 1024;
/** The minimum that each shard may return, however many shards the search has. */
const SHARD_BYTES_MIN = 256 * 1024;
/** So many searches with larger results run at a time, and each asks for so many bytes at a time. */
const LARGE_SEARCHES_MAX = 2;
const LARGE_BYTES_IN_FLIGHT = 2 * SEARCH_BYTES_MAX;
/** A search that has waited longer for its turn is refused, since it would probably miss its deadline. */
const TURN_MS_MAX = REQUEST_TIMEOUT_MS / 2;
const KINDS_MAX = 256;

/** Runs the searches of a router, and bounds the memory of their results (Q1). */
export class VectorSearches {
  readonly #memory: RouterMemory;
  readonly #large = new Semaphore(LARGE_SEARCHES_MAX);
  /** The size of the last results for an index, a limit and attributes, if they were large. */
  readonly #largeBytes = new Map<string, number>();

  constructor(memory: RouterMemory) {
    this.#memory = memory;
  }

  /**
   * A request does not show how large its results are. A search that finds large ones waits for its turn, and is repeated with room for
   * them. The next one of its kind waits at once. Hits lack their items only if they exceed {@link SEARCH_BYTES_MAX}. `index` is the table that has the entries.
   */
  async run(
    index: Table,
    operation: SearchOperation,
    wait: IndexWait | undefined,
    onBackoff: OnBackoff,
  ): Promise<Hits | Failure> {
    const { routing, time, refusals } = this.#memory.client;
    const deadline = time.now() + REQUEST_TIMEOUT_MS;
    const ranges = rangesOf(routing.routes(index.id), index, operation);
    const search = (bytesMax: number, atOnce: number) => {
      const task = { index, operation: { ...operation, bytesMax }, deadline, wait, onBackoff };
      return new VectorSearch(this.#memory, task).run(ranges, atOnce);
    };
    const searchLarge = async (expectedBytes: number, askedAt: number) => {
      if (time.now() - askedAt > TURN_MS_MAX) return refusals.because('search-results');
      // Entries may grow meanwhile. With room for a whole response, no further search is needed.
      for (let bytes = expectedBytes; deadline - time.now() >= SEARCH_PART_MS; ) {
        bytes = Math.min(SEARCH_BYTES_MAX, 2 * bytes);
        const found = await search(bytes, Math.floor(LARGE_BYTES_IN_FLIGHT / bytes));
        if (found.kind !== 'hits' || !lacksItems(found)) return found;
        bytes = Math.max(bytes, bytesOf(found));
      }
      return refusals.because('search-deadline');
    };
    const inTurn = (bytes: number, askedAt = time.now()) =>
      this.#large.run(() => searchLarge(bytes, askedAt));
    const kind = JSON.stringify([index.id, operation.limit, operation.names]);
    const expectedBytes = this.#largeBytes.get(kind);
    const shardBytes = Math.max(SHARD_BYTES_MIN, Math.floor(FIRST_BYTES / ranges.length));
    const first = await (expectedBytes === undefined
      ? search(shardBytes, ranges.length)
      : inTurn(expectedBytes));
    if (first.kind !== 'hits') return first;
    this.#learn(kind, bytesOf(first));
    return lacksItems(first) ? inTurn(bytesOf(first)) : first;
  }

  #learn(kind: string, bytes: number): void {
    if (this.#largeBytes.size >= KINDS_MAX) this.#largeBytes.clear();
    if (bytes > FIRST_BYTES && bytes <= SEARCH_BYTES_MAX) this.#largeBytes.set(kind, bytes);
    else this.#largeBytes.delete(kind);
  }
}

function bytesOf({ hits }: Hits): number {
  return hits.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Whether the hits fit into a response, but have not all come with their items. */
function lacksItems(found: Hits): boolean {
  return found.hits.some(({ item }) => !item) && bytesOf(found) <= SEARCH_BYTES_MAX;
}

interface SearchTask {
  /** The table that has the entries. */
  readonly index: Table;
  readonly operation: SearchOperation;
  readonly deadline: number;
  readonly wait: IndexWait | undefined;
  readonly onBackoff: OnBackoff;
}

/**
 * Searches all shards of a range, and merges their best hits. Each key of the range is in exactly one part that a shard has answered,
 * however shards split, merge or move meanwhile. If one part is missing, the whole search fails.
 */
class VectorSearch {
  readonly #memory: RouterMemory;
  readonly #task: SearchTask;
  readonly #ranking: Ranking;
  #failure: Failure | undefined;
  #lacksRoom = false;

  constructor(memory: RouterMemory, task: SearchTask) {
    this.#memory = memory;
    this.#task = task;
    this.#ranking = new Ranking(task.operation.limit);
  }

  run(ranges: readonly KeyRange[], atOnce: number): Promise<Hits | Failure> {
    const turns = new Semaphore(atOnce);
    return new Promise((resolve, reject) => {
      const searches = ranges.map(async (range) => {
        const failure = await turns.run(() => this.#search(range));
        this.#failure ??= failure;
        if (failure) resolve(failure);
      });
      Promise.all(searches).then(() => resolve({ kind: 'hits', hits: this.#ranking.hits }), reject);
    });
  }

  async #search({ from, to }: KeyRange): Promise<Failure | undefined> {
    const { client } = this.#memory;
    const { index, operation, deadline, wait, onBackoff } = this.#task;
    for (let next = from; !this.#failure; ) {
      const rest = { ...operation, from: next, to };
      const request = new PartRequest(this.#memory, index, rest, wait);
      const attempts = client.begin(deadline);
      const part = await client.run<GroupReply, Part | Failure>(
        request,
        UNAVAILABLE,
        attempts,
        onBackoff,
      );
      // A part takes somewhat longer than its time, so that the deadline may pass during the last one.
      if (part.kind === 'unavailable' && next !== from) return this.#late();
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
  #piece: Piece | undefined;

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

  send(attempts: RetryState): Promise<GroupReply> | Verdict<never> {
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

  judge(reply: GroupReply, attempts: RetryState): Verdict<Part | Failure> {
    this.#read.hear(reply, attempts);
    if (reply.kind !== 'hits') return judgeRefusal(this.#memory.client, reply);
    if (!this.#piece) throw new InvariantError('a search that was not asked for was answered');
    return {
      kind: 'answer',
      answer: { ...reply, kind: 'part', next: reply.next ?? this.#piece.to },
    };
  }

  shed(): Failure {
    return this.#memory.client.refusals.because('no-leader');
  }

  judgeMap(map: ClusterMap): Verdict<Failure> {
    return judgeMap(map, this.#index);
  }
}
