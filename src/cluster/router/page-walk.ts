import { equalBytes } from '../../base/bytes/index.ts';
import { PAGE_MS } from '../../base/timing/index.ts';
import type { Table } from '../../state/controller/index.ts';
import type { PageOperation, PageOutcome } from '../../state/item/index.ts';
import type { IndexWait } from './indexes/index-waits.ts';
import {
  afterPiece,
  firstPiece,
  joinPages,
  type PagePart,
  restAfter,
  withinTable,
} from './page-parts.ts';
import { PageRequest } from './page-request.ts';
import { type RouterMemory, UNAVAILABLE } from './shard-request.ts';
import type { Failure, OnBackoff, Page, Waiter } from './types.ts';

/** The number of shards that are read ahead is at most this multiple of those that the page has passed, and at most the second number. */
const GROWTH = 8;
const AHEAD_MAX = 256;
/** All parts that are read ahead may together read this multiple of the bytes that the page still lacks. */
const BYTES_FACTOR = 4;
/**
 * A page is not ended for being late before it has passed this many shards. Programs often expect a small table in one page, which must
 * not lose items only because a leader changes.
 */
const LATE_SHARDS_MIN = 64;

/** The read of a shard that the page has not reached yet. */
interface ReadAhead {
  readonly operation: PageOperation;
  readonly part: Promise<PagePart | Failure>;
}

/**
 * Reads one page from as many shards as it takes (D5). If the shards so far had little, the next ones are read concurrently. Such a part
 * is used only if its shard would have returned the same in its turn, so that the page does not depend on it.
 */
export class PageWalk {
  readonly #memory: RouterMemory;
  readonly #table: Table;
  readonly #isConsistent: boolean;
  readonly #wait: IndexWait | undefined;
  readonly #waiter: Waiter;
  #ahead: ReadAhead[] = [];
  #awaited: ReadAhead | undefined;

  constructor(
    memory: RouterMemory,
    table: Table,
    isConsistent: boolean,
    wait: IndexWait | undefined,
    waiter: Waiter,
  ) {
    this.#memory = memory;
    this.#table = table;
    this.#isConsistent = isConsistent;
    this.#wait = wait;
    this.#waiter = waiter;
  }

  async read(operation: PageOperation): Promise<Page | Failure> {
    const { clock } = this.#memory.client;
    const until = clock.monotonic() + PAGE_MS;
    const pages: PageOutcome[] = [];
    for (let rest = withinTable(this.#table.id, operation); rest; ) {
      // A page can end only with the key of an item, so that a late one ends with the next item.
      const isLate = pages.length >= LATE_SHARDS_MIN && clock.monotonic() >= until;
      const wanted = isLate ? { ...rest, limit: 1 } : rest;
      const early = this.#ahead.length > 0 ? await this.#takeAhead(wanted) : undefined;
      const part: PagePart | Failure = early ?? (await this.#ask(wanted, this.#waiter));
      if (part.kind !== 'part') return part;
      pages.push(part.page);
      rest = afterPiece(rest, part);
      if (rest && this.#ahead.length === 0) this.#readAhead(operation, rest, pages.length);
    }
    return { kind: 'page', ...joinPages(pages) };
  }

  #ask(operation: PageOperation, waiter: Waiter): Promise<PagePart | Failure> {
    const memory = this.#memory;
    const request = new PageRequest(memory, this.#table, operation, this.#isConsistent, this.#wait);
    return memory.client.run(request, UNAVAILABLE, undefined, waiter);
  }

  /** Begins to read as many shards as would fit into the rest of the page, if they are like those that it has passed. */
  #readAhead(whole: PageOperation, rest: PageOperation, passed: number): void {
    const fitting = (all = 1, left = 1) =>
      all > left ? (passed * left) / (all - left) : AHEAD_MAX;
    const count = Math.floor(
      Math.min(
        fitting(whole.limit, rest.limit),
        fitting(whole.maxBytes, rest.maxBytes),
        fitting(whole.budget, rest.budget),
        GROWTH * passed,
        AHEAD_MAX,
      ),
    );
    if (count < 2) return;
    const { id } = this.#table;
    const routes = this.#memory.client.routing.routes(id);
    const maxBytes = Math.ceil(rest.maxBytes * Math.min(1, BYTES_FACTOR / count));
    for (let left: PageOperation | undefined = rest; left && this.#ahead.length < count; ) {
      const piece = firstPiece(routes, id, left);
      if (!piece) return;
      const operation = { ...rest, from: piece.from, to: piece.to, maxBytes };
      const onBackoff: OnBackoff = (...given) => {
        if (this.#awaited?.operation === operation) this.#waiter?.onBackoff?.(...given);
      };
      const part = this.#ask(operation, { onBackoff, trace: this.#waiter?.trace });
      // The page may end before it. If it does not, an error is thrown in its turn.
      part.catch(() => {});
      this.#ahead.push({ operation, part });
      left = restAfter(left, piece);
    }
  }

  /** The next part that was read ahead. Undefined if its shard must be asked again. */
  async #takeAhead(rest: PageOperation): Promise<PagePart | Failure | undefined> {
    const next = this.#ahead.shift();
    const start = rest.reverse ? 'to' : 'from';
    if (!next || !equalBytes(next.operation[start], rest[start])) {
      // Shards have split or merged meanwhile.
      this.#ahead = [];
      return undefined;
    }
    this.#awaited = next;
    const part = await next.part;
    this.#awaited = undefined;
    if (part.kind !== 'part') return part.kind === 'overloaded' ? undefined : part;
    const { lastKey, scannedCount, bytesRead, work } = part.page;
    const isWithin =
      scannedCount < rest.limit &&
      bytesRead < rest.maxBytes &&
      (work?.steps ?? 0) < (rest.budget ?? Number.POSITIVE_INFINITY);
    return !lastKey && isWithin ? part : undefined;
  }
}
