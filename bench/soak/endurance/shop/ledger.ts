import { isDeepStrictEqual } from 'node:util';
import type { Oracle, Violations } from '../violations.ts';
import { type Contents, type Item, itemOf, numberIn } from './tables.ts';

/** The last revision of an item. Its revision is 0 until it is created, and ids are not reused. */
export const DELETED = 0xffff_ffff;

export type Items = AsyncIterable<Item> | Iterable<Item>;

/** A revision for each id, in four bytes that the garbage collector does not have to visit. */
export class Revisions {
  /** One more than the highest id. */
  end: number;
  #values: Uint32Array;

  constructor(loaded = 0) {
    this.end = loaded;
    this.#values = new Uint32Array(loaded).fill(1);
  }

  get(id: number): number {
    return this.#values[id] ?? 0;
  }

  /** The revision that a read finds, which is 0 for a deleted item. */
  visible(id: number): number {
    return this.get(id) % DELETED;
  }

  set(id: number, revision: number): void {
    if (id >= this.#values.length) {
      const larger = new Uint32Array(2 * id + 1);
      larger.set(this.#values);
      this.#values = larger;
    }
    this.#values[id] = revision;
    this.end = Math.max(this.end, id + 1);
  }
}

/**
 * Knows what a table must contain. An item has one call in flight at a time. After a failed write it may have either of two revisions, and
 * is left alone. Updates increment the revision in the database, so that no later write hides a lost or repeated one.
 */
export class Ledger {
  readonly contents: Contents;
  readonly acknowledged: Revisions;
  /** The revision that an item has if its call in flight, or its failed write, takes effect. */
  readonly #pending = new Map<number, number>();
  readonly #violations: Violations;

  constructor(contents: Contents, violations: Violations) {
    this.contents = contents;
    this.acknowledged = new Revisions(contents.count);
    this.#violations = violations;
  }

  isBusy(id: number): boolean {
    return this.#pending.has(id);
  }

  async write(id: number, revision: number, send: () => Promise<unknown>): Promise<void> {
    this.#pending.set(id, revision);
    await send();
    this.acknowledged.set(id, revision);
    this.#pending.delete(id);
  }

  async read(id: number, send: () => Promise<Item | undefined>): Promise<void> {
    this.#pending.set(id, this.acknowledged.get(id));
    this.check(id, await send().finally(() => this.#pending.delete(id)));
  }

  /** The item must have its last acknowledged revision, or else the `alternative`. */
  check(id: number, item: Item | undefined, alternative?: number, oracle: Oracle = 'writes'): void {
    const [found, expected] = [numberIn(item, 'revision'), this.acknowledged.visible(id)];
    const name = `${this.contents.definition.TableName} ${id}`;
    if (found !== expected && found !== (alternative ?? expected) % DELETED)
      this.#violations.add(oracle, `${name} has revision ${found} instead of ${expected}`);
    else if (item && !isDeepStrictEqual(item, itemOf(this.contents, id, found)))
      this.#violations.add(oracle, `${name} is altered: ${JSON.stringify(item)}`);
  }

  /** Checks all items of the table at rest, and returns their revisions. */
  async checkTable(items: Items, oracle: Oracle = 'writes'): Promise<Revisions> {
    const stored = new Revisions();
    for await (const item of items) {
      const id = numberIn(item, 'id');
      if (stored.get(id) > 0) this.#violations.add(oracle, `a scan returns ${id} twice`);
      stored.set(id, numberIn(item, 'revision'));
      this.check(id, item, this.#pending.get(id), oracle);
    }
    for (let id = 0; id < this.acknowledged.end; id++)
      if (stored.get(id) === 0) this.check(id, undefined, this.#pending.get(id), oracle);
    return stored;
  }

  /** The index must have exactly one current entry for each stored item that has the attribute. */
  async checkIndex(attribute: string, entries: Items, stored: Revisions): Promise<void> {
    const entryOf = (id: number) => {
      if (stored.get(id) === 0) return undefined;
      const item = itemOf(this.contents, id, stored.get(id));
      return (
        item[attribute] && {
          id: item['id'],
          revision: item['revision'],
          [attribute]: item[attribute],
        }
      );
    };
    const seen = new Uint8Array(stored.end);
    for await (const entry of entries) {
      const id = numberIn(entry, 'id');
      if (seen[id] || !isDeepStrictEqual(entry, entryOf(id)))
        this.#violations.add(
          'indexes',
          `by-${attribute} has the wrong entry ${JSON.stringify(entry)}`,
        );
      seen[id] = 1;
    }
    for (let id = 0; id < stored.end; id++)
      if (!seen[id] && entryOf(id)) this.#violations.add('indexes', `by-${attribute} lacks ${id}`);
  }
}
