import {
  ask,
  asList,
  asObject,
  type Document,
  type Item,
  type SeenRequest,
  type Serve,
} from './seen-request.ts';
import type { Target } from './targets.ts';

/** Finds the keys of the items that are put, and remembers the key attributes of their tables. */
export class KeySchemas {
  readonly #names = new Map<string, readonly string[]>();

  /** Must be called for each request. A table that is re-created may have another key. */
  note({ operation }: SeenRequest): void {
    if (/^(Create|Import|Restore)Table/.test(operation)) this.clear();
  }

  clear(): void {
    this.#names.clear();
  }

  /** Undefined if the target has no partition key, or its table or index does not exist. */
  async keyOf({ table = '', index, key, item }: Target, serve: Serve): Promise<Item | undefined> {
    if (!item) return key;
    if (Object.keys(item).length === 0) return undefined;
    const source = `${table}/${index ?? ''}`;
    let names = this.#names.get(source);
    if (!names?.every((name) => name in item)) {
      const { Table } = (await ask(serve, 'DescribeTable', { TableName: table })) ?? {};
      const described = index === undefined ? Table : findIndexDescription(Table, index);
      if (!described) return undefined;
      names = asList(asObject(described)['KeySchema']).map(
        (one) => `${asObject(one)['AttributeName']}`,
      );
      this.#names.set(source, names);
    }
    if (!Object.hasOwn(item, names[0] ?? '')) return undefined;
    return Object.fromEntries(Object.entries(item).filter(([name]) => names.includes(name)));
  }
}

/** Returns a canonical text for a key, regardless of the order of its attributes. */
export function canonicalKeyText(table: string | undefined, key: Item | undefined): string {
  return JSON.stringify([table, Object.entries(key ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))]);
}

/** Finds a secondary index in the description of its table. */
export function findIndexDescription(table: unknown, name: unknown): Document | undefined {
  const { GlobalSecondaryIndexes, LocalSecondaryIndexes } = asObject(table);
  const indexes = [GlobalSecondaryIndexes, LocalSecondaryIndexes].flatMap(asList).map(asObject);
  return indexes.find(({ IndexName }) => IndexName === name);
}
