import { equalValues } from '../../../state/item/index.ts';
import { BatchWriter, deleteOf, putOf } from '../../client/index.ts';
import type { Members } from '../../formats/index.ts';
import { onlyKeys, readEach } from '../reading.ts';
import { itemOf, type Table } from '../table.ts';

/** Items by their keys, as `Table.keyOf` gives them. Undefined: there is no item. */
export type Items = ReadonlyMap<string, Members | undefined>;

/** A table of the source with its copy. */
export class Pair {
  readonly source: Table;
  readonly target: Table;
  readonly #writer: BatchWriter;

  constructor(source: Table, target: Table) {
    this.source = source;
    this.target = target;
    this.#writer = new BatchWriter(target.client, target.name);
  }

  byKey(items: readonly Members[]): Items {
    return new Map(items.map((item) => [this.source.keyOf(item), item]));
  }

  /** Puts and deletes items of the target. */
  async write(items: Items): Promise<void> {
    const writes = [...items].map(([key, item]) =>
      item ? putOf(JSON.stringify(item)) : deleteOf(key),
    );
    const [refused] = await this.#writer.write(writes);
    if (refused)
      throw new Error(
        `the target refuses the item ${[...items.keys()][refused.at]}: ${refused.refusal.reason}`,
      );
  }

  /** Writes what the source has now under these keys. */
  refresh(keys: readonly string[]): Promise<void> {
    return readEach(this.source, keys, {}, (items) => this.write(items));
  }

  /** Those of these items of the source that the target does not have in the same form. */
  async differing(items: Items): Promise<Items> {
    const differing = new Map<string, Members | undefined>();
    await readEach(this.target, [...items.keys()], {}, (copies) => {
      for (const [key, copy] of copies)
        if (!areEqual(items.get(key), copy)) differing.set(key, items.get(key));
    });
    return differing;
  }

  /** Those of these keys of the target for which the source has no item. */
  async extra(keys: Items): Promise<Items> {
    const extra = new Map<string, undefined>();
    await readEach(this.source, [...keys.keys()], onlyKeys(this.source), (found) => {
      for (const [key, item] of found) if (!item) extra.set(key, undefined);
    });
    return extra;
  }

  /** Those of these keys under which the tables differ now. */
  async stillDiffering(keys: readonly string[]): Promise<string[]> {
    const left: string[] = [];
    await readEach(this.source, keys, {}, async (items) => {
      left.push(...(await this.differing(items)).keys());
    });
    return left;
  }
}

/** Services differ in the order of attributes and sets, and in the notation of numbers. */
function areEqual(a: Members | undefined, b: Members | undefined): boolean {
  if (!a || !b) return a === b;
  return equalValues({ type: 'M', value: itemOf(a) }, { type: 'M', value: itemOf(b) });
}
