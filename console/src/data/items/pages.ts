import { useLayoutEffect, useMemo } from 'preact/hooks';
import { sizeOfItem } from '../../../../src/state/item/index.ts';
import { type CallOptions, dynamodb } from '../../api/index.ts';
import { Store, useStore } from '../../store.ts';
import type { Request } from '../code/snippets.ts';
import { fromWire, type Item, type WireItem } from '../values/wire.ts';

/** One step of loading ends with this many items or bytes, or after this many requests that found too few. */
const STEP_ITEMS = 100;
const STEP_BYTES = 4 * 1024 * 1024;
const STEP_REQUESTS_MAX = 20;
/** A request reads more items once a filter has turned out to drop some. */
const SPARSE_LIMIT = 5_000;
/** Beyond this, the next step replaces the items, so that memory stays bounded. */
const HELD_ITEMS_MAX = 10_000;
const HELD_BYTES_MAX = 32 * 1024 * 1024;

export interface PageOfItems {
  readonly items: readonly Item[];
  /** PartiQL does not say how many items it has read. */
  readonly scanned: number | undefined;
  /** The members that make the request go on, unless this is the last page. */
  readonly next: object | undefined;
}

/** Sends a Scan, a Query or an ExecuteStatement, with further members. */
export async function readPage(
  { operation, input }: Request,
  more: object,
  options: CallOptions,
): Promise<PageOfItems> {
  const output = await dynamodb<{
    Items?: WireItem[];
    ScannedCount?: number;
    LastEvaluatedKey?: WireItem;
    NextToken?: string;
  }>(operation, { ...input, ...more }, options);
  const { Items = [], LastEvaluatedKey: ExclusiveStartKey, NextToken } = output;
  const byKey = operation !== 'ExecuteStatement' && ExclusiveStartKey;
  return {
    items: Items.map(fromWire),
    scanned: output.ScannedCount,
    next: NextToken ? { NextToken } : byKey ? { ExclusiveStartKey } : undefined,
  };
}

export interface Results extends PageOfItems {
  /** The number of earlier items that were dropped. */
  readonly skipped: number;
  readonly bytes: number;
  readonly isLoading: boolean;
  readonly error?: unknown;
}

const START: Results = {
  items: [],
  scanned: undefined,
  next: {},
  skipped: 0,
  bytes: 0,
  isLoading: false,
};

/** Reads the pages of one request, a step at a time. */
export class Pager {
  readonly results = new Store(START);
  readonly #request: () => Request;
  readonly #isLimited: boolean;
  readonly #ended = new AbortController();

  /** `request` may throw. A statement that writes takes no limit. */
  constructor(request: () => Request, isLimited: boolean) {
    this.#request = request;
    this.#isLimited = isLimited;
  }

  /** Whether the next step drops the present items. */
  get isFull(): boolean {
    const { items, bytes } = this.results.value;
    return items.length >= HELD_ITEMS_MAX || bytes >= HELD_BYTES_MAX;
  }

  more(): void {
    const { isLoading, next, skipped, items } = this.results.value;
    if (isLoading || !next) return;
    if (this.isFull) this.#update({ items: [], bytes: 0, skipped: skipped + items.length });
    this.#update({ isLoading: true, error: undefined });
    this.#step().then(
      () => this.#update({ isLoading: false }),
      (error: unknown) => this.#update({ isLoading: false, error }),
    );
  }

  /** Changes the items that are held, after the user has changed them in the table. */
  edit(change: (items: readonly Item[]) => readonly Item[]): void {
    this.#update({ items: change(this.results.value.items) });
  }

  end(): void {
    this.#ended.abort();
  }

  async #step(): Promise<void> {
    const request = this.#request();
    const first = this.results.value;
    for (let requests = 0; requests < STEP_REQUESTS_MAX; requests++) {
      const { next, items, bytes, scanned } = this.results.value;
      const found = items.length - first.items.length;
      if (!next || found >= STEP_ITEMS || bytes - first.bytes >= STEP_BYTES) return;
      const isSparse = requests > 0 && scanned !== (first.scanned ?? 0) + found;
      const limit = this.#isLimited ? { Limit: isSparse ? SPARSE_LIMIT : STEP_ITEMS - found } : {};
      const page = await readPage(request, { ...next, ...limit }, { signal: this.#ended.signal });
      const held = this.results.value;
      this.#update({
        items: [...held.items, ...page.items],
        bytes: page.items.reduce((sum, item) => sum + sizeOfItem(item), held.bytes),
        scanned: page.scanned === undefined ? undefined : (held.scanned ?? 0) + page.scanned,
        next: page.next,
      });
    }
  }

  #update(changes: Partial<Results>): void {
    this.results.set({ ...this.results.value, ...changes });
  }
}

/** Starts a pager, and a new one whenever `key` changes. */
export function usePager(request: () => Request, key: string, isLimited = true): Pager {
  const pager = useMemo(() => new Pager(request, isLimited), [key]);
  useLayoutEffect(() => {
    pager.more();
    return () => pager.end();
  }, [pager]);
  useStore(pager.results);
  return pager;
}
