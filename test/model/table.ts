import { type Condition, isRefused as isConditionRefused, meets, pathsOf } from './condition.ts';
import { collide, project } from './projection.ts';
import type {
  BatchGet,
  BatchWrite,
  CreateIndex,
  Delete,
  DropIndex,
  Get,
  IndexShape,
  KeyAttribute,
  KeyCondition,
  KeyShape,
  Put,
  Query,
  Scan,
  TableShape,
  Update,
} from './requests.ts';
import { isRefused as isUpdateRefused, readPaths, update } from './update.ts';
import {
  type Attributes,
  compare,
  contentOf,
  member,
  only,
  type Path,
  same,
  storedAll,
  typeOf,
} from './values.ts';

/** What the API must answer: the name of an error, or the members of the response that the model knows. */
export type Expected =
  { readonly error: string; readonly item?: Attributes | undefined } | { readonly answer: object };

export const INVALID: Expected = { error: 'ValidationException' };

/** One table of the model: a list of items that is searched from its beginning each time. */
export class Table {
  readonly shape: TableShape;
  readonly #indexes: IndexShape[];
  #items: readonly Attributes[] = [];

  constructor(shape: TableShape) {
    this.shape = shape;
    this.#indexes = [...shape.indexes];
  }

  get indexes(): readonly IndexShape[] {
    return this.#indexes;
  }

  get #keys(): readonly KeyAttribute[] {
    return [...this.shape.hash, ...this.shape.range];
  }

  /** The key attributes of an item. */
  keyOf(item: Attributes): Attributes {
    return only(item, namesOf(this.#keys));
  }

  find(key: Attributes): Attributes | undefined {
    return this.#items.find((item) => same(this.keyOf(item), storedAll(key)));
  }

  #replace(key: Attributes, item: Attributes | undefined): void {
    const others = this.#items.filter((other) => !same(this.keyOf(other), storedAll(key)));
    this.#items = item ? [...others, item] : others;
  }

  put(request: Put): Expected {
    const { item, condition, returnValues } = request;
    if (this.#refuses(condition, []) || !this.#canHold(item)) return INVALID;
    const key = this.keyOf(item);
    const before = this.find(key);
    if (condition && !meets(condition, before)) return failed(request, before);
    this.#replace(key, storedAll(item));
    return { answer: { Attributes: returnValues === 'ALL_OLD' ? before : undefined } };
  }

  delete(request: Delete): Expected {
    const { key, condition, returnValues } = request;
    if (this.#refuses(condition, []) || !this.#isKey(key)) return INVALID;
    const before = this.find(key);
    if (condition && !meets(condition, before)) return failed(request, before);
    this.#replace(key, undefined);
    return { answer: { Attributes: returnValues === 'ALL_OLD' ? before : undefined } };
  }

  update(request: Update): Expected {
    const { key, actions, condition, returnValues } = request;
    const paths = actions.map(({ path }) => path);
    if (this.#refuses(condition, [...paths, ...readPaths(actions)]) || isUpdateRefused(actions))
      return INVALID;
    if (!this.#isKey(key) || paths.some(([name]) => namesOf(this.#keys).includes(name))) {
      return INVALID;
    }
    const before = this.find(key);
    if (condition && !meets(condition, before)) return failed(request, before);
    const updated = update(actions, before, storedAll(key));
    if (updated === 'invalid') return INVALID;
    const { item } = updated;
    // An item that was written before its index can keep a value that is not valid, as long as nothing changes.
    if (item && !same(item, before) && !this.#canHold(item)) return INVALID;
    this.#replace(key, item);
    const returned = {
      NONE: undefined,
      ALL_OLD: before,
      ALL_NEW: item,
      UPDATED_OLD: before && project(paths, before),
      UPDATED_NEW: item && project(paths, item),
    }[returnValues];
    const isEmpty = returned === undefined || Object.keys(returned).length === 0;
    return { answer: { Attributes: isEmpty ? undefined : returned } };
  }

  get({ key, projection }: Get): Expected {
    if (this.#refusesProjection(projection) || !this.#isKey(key)) return INVALID;
    const item = this.find(key);
    return { answer: { Item: item && (projection ? project(projection, item) : item) } };
  }

  /** Whether a batch may write this item, or delete the item with this key. */
  acceptsWrite({ put, remove }: BatchWrite['writes'][number]): boolean {
    return put ? this.#canHold(put) : this.#isKey(remove);
  }

  acceptsRead({ projection, keys }: BatchGet['reads'][number]): boolean {
    return !this.#refusesProjection(projection) && keys.every((key) => this.#isKey(key));
  }

  write({ put, remove }: BatchWrite['writes'][number]): void {
    this.#replace(put ? this.keyOf(put) : remove, put && storedAll(put));
  }

  /**
   * The items that a Query or Scan without any option returns, in no order: of the table, or of an index, which has only items with all its
   * key attributes. An item whose key attributes have other types is not there either: it was written before there was the index.
   */
  entries(indexName: string | undefined): readonly Attributes[] {
    if (indexName === undefined) return this.#items;
    const index = this.#index(indexName);
    return this.#items.filter((item) =>
      [...index.hash, ...index.range].every(({ name, type }) => {
        const value = member(item, name);
        return value !== undefined && typeOf(value) === type && contentOf(value) !== '';
      }),
    );
  }

  /** The items that a Query reads without a condition on the sort key, or that a Scan reads. */
  entriesOf(read: Query | Scan): readonly Attributes[] {
    const entries = this.entries(read.index);
    if (read.kind === 'scan') return entries;
    const partition = { ...read, keys: this.hashConditions(read) };
    return entries.filter((item) => this.isInRange(partition, item));
  }

  hashConditions({ index, keys }: Query): readonly KeyCondition[] {
    const names = namesOf(this.keyShape(index).hash);
    return keys.filter(({ name }) => names.includes(name));
  }

  isGlobal(indexName: string | undefined): boolean {
    return this.#indexes.some((one) => one.index === indexName && one.isGlobal);
  }

  /** The key by which the table or the index is read. */
  keyShape(indexName: string | undefined): KeyShape {
    return indexName === undefined ? this.shape : this.#index(indexName);
  }

  /** The attributes of an item that an index has. */
  seen(indexName: string | undefined, item: Attributes): Attributes {
    const names = indexName === undefined ? undefined : this.#projected(this.#index(indexName));
    return names ? only(item, names) : item;
  }

  /** The key attributes of the table and of the index, as LastEvaluatedKey has them. */
  placeOf(indexName: string | undefined, item: Attributes): Attributes {
    const index = indexName === undefined ? undefined : this.#index(indexName);
    return only(item, namesOf([...this.#keys, ...(index ? [...index.hash, ...index.range] : [])]));
  }

  /** Whether an item comes before another one, after it, or in any order, in the table or in an index. */
  order(indexName: string | undefined, a: Attributes, b: Attributes): number {
    const { range } = this.keyShape(indexName);
    for (const { name } of range) {
      const [left, right] = [member(a, name), member(b, name)];
      const order = left && right && compare(left, right);
      if (order === undefined) throw new Error(`an item without ${name} in its type is in order`);
      if (order !== 0) return order;
    }
    return 0;
  }

  /** Whether a Query or Scan is refused. */
  refusesRead(read: Query | Scan): boolean {
    const { filter, projection, select } = read;
    if (read.index !== undefined && !this.#indexes.some(({ index }) => index === read.index)) {
      return true;
    }
    if (read.kind === 'query' && !this.#isKeyed(read)) return true;
    if (this.#refuses(filter, []) || this.#refusesProjection(projection)) return true;
    if (projection && select !== undefined && select !== 'SPECIFIC_ATTRIBUTES') return true;
    if (!projection && select === 'SPECIFIC_ATTRIBUTES') return true;
    const filtered = filter ? pathsOf(filter).map(([name]) => name) : [];
    if (read.index === undefined) {
      if (select === 'ALL_PROJECTED_ATTRIBUTES') return true;
      return read.kind === 'query' && filtered.some((name) => namesOf(this.#keys).includes(name));
    }
    const index = this.#index(read.index);
    const names = this.#projected(index);
    const lacks = (name: string) => names !== undefined && !names.includes(name);
    if (index.isGlobal) {
      // A global index cannot fetch what it lacks, and is never consistent.
      if (read.consistent || (select === 'ALL_ATTRIBUTES' && names)) return true;
      if (projection?.some(([name]) => lacks(name))) return true;
    }
    const keys = namesOf([...index.hash, ...index.range]);
    return read.kind === 'query' && filtered.some((name) => keys.includes(name) || lacks(name));
  }

  /** Whether an entry meets the filter. In an index, the filter sees only what the index has, unless the item is fetched. */
  passes({ index, filter, projection, select }: Query | Scan, item: Attributes): boolean {
    const names = index === undefined ? undefined : this.#projected(this.#index(index));
    const fetches =
      select === 'ALL_ATTRIBUTES' || projection?.some(([name]) => !names?.includes(name));
    return !filter || meets(filter, fetches ? item : this.seen(index, item));
  }

  /** The part of an item that a Query or Scan returns. */
  returned({ index, projection, select }: Query | Scan, item: Attributes): Attributes {
    if (projection) return project(projection, item);
    return select === 'ALL_ATTRIBUTES' ? item : this.seen(index, item);
  }

  /** Whether an item has the last sort key that a Query of the table allows. */
  isAtFarBound({ index, keys, reverse }: Query, item: Attributes): boolean {
    const sort = keys.find(({ name }) => name === this.shape.range[0]?.name);
    if (index !== undefined || !sort) return false;
    const inclusive = reverse ? ['=', 'between', '>=', 'begins_with'] : ['=', 'between', '<='];
    const [low, high = low] = sort.values;
    const right = { value: reverse ? low : high };
    return (
      inclusive.includes(sort.is) && meets({ is: '=', left: { path: [sort.name] }, right }, item)
    );
  }

  /** Whether an item is in the range of a Query. */
  isInRange({ keys }: Query, item: Attributes): boolean {
    return keys.every(({ name, is, values: [value, end = value] }) => {
      const left = { path: [name] } as const;
      if (is === 'between') {
        return meets({ is, left, low: { value }, high: { value: end } }, item);
      }
      return meets({ is, left, right: { value } }, item);
    });
  }

  /**
   * Whether the conditions of a Query fit the key: = on each attribute of the partition key, and on those of the sort key from the first on,
   * where the last one may have another operator. They can stand in any order.
   */
  #isKeyed({ index, keys }: Query): boolean {
    const { hash, range } = this.keyShape(index);
    const schema = [...hash, ...range];
    const inOrder = schema.flatMap(({ name }) => keys.filter((one) => one.name === name));
    const last = inOrder.length > hash.length ? inOrder.at(-1) : undefined;
    return (
      keys.length >= hash.length &&
      inOrder.length === keys.length &&
      inOrder.every((one, i) => isKeyCondition(schema[i], one) && (one === last || one.is === '='))
    );
  }

  createIndex({ shape }: CreateIndex): Expected {
    if (this.#indexes.some(({ index }) => index === shape.index)) return INVALID;
    this.#indexes.push(shape);
    return { answer: {} };
  }

  dropIndex({ index }: DropIndex): Expected {
    const at = this.#indexes.findIndex((one) => one.index === index);
    if (at < 0) return { error: 'ResourceNotFoundException' };
    this.#indexes.splice(at, 1);
    return { answer: {} };
  }

  #index(name: string): IndexShape {
    const found = this.#indexes.find((one) => one.index === name);
    if (!found) throw new Error(`there is no index ${name}`);
    return found;
  }

  #projected({ hash, range, projected }: IndexShape): readonly string[] | undefined {
    return projected && [...namesOf([...this.#keys, ...hash, ...range]), ...projected];
  }

  /** Whether a condition, or paths of an update, cannot be for this table: no path leads into a key attribute. */
  #refuses(condition: Condition | undefined, paths: readonly Path[]): boolean {
    if (condition && isConditionRefused(condition)) return true;
    const all = [...paths, ...(condition ? pathsOf(condition) : [])];
    const indexKeys = this.#indexes.flatMap(({ hash, range }) => [...hash, ...range]);
    const names = namesOf([...this.#keys, ...indexKeys]);
    return all.some((path) => path.length > 1 && names.includes(path[0]));
  }

  #refusesProjection(projection: readonly Path[] = []): boolean {
    return collide(projection) || this.#refuses(undefined, projection);
  }

  #isKey(key: Attributes): boolean {
    return (
      Object.keys(key).length === this.#keys.length && this.#keys.every((one) => isValid(one, key))
    );
  }

  /**
   * Whether the table's key attributes are there, and those of the indexes valid if they are.
   */
  #canHold(item: Attributes): boolean {
    const indexKeys = this.#indexes.flatMap(({ hash, range }) => [...hash, ...range]);
    return (
      this.#keys.every((one) => isValid(one, item)) &&
      indexKeys.every((one) => member(item, one.name) === undefined || isValid(one, item))
    );
  }
}

function isKeyCondition(
  key: KeyAttribute | undefined,
  { name, is, values }: KeyCondition,
): boolean {
  if (key?.name !== name || !values.every((value) => isValid(key, { [name]: value }))) return false;
  const [first, second] = values;
  if (is === 'begins_with') return key.type !== 'N';
  return is !== 'between' || (second !== undefined && (compare(first, second) ?? 1) <= 0);
}

function failed({ returnsItem }: Put | Delete | Update, item: Attributes | undefined): Expected {
  return { error: 'ConditionalCheckFailedException', item: returnsItem ? item : undefined };
}

function isValid({ name, type }: KeyAttribute, item: Attributes): boolean {
  const value = member(item, name);
  return value !== undefined && typeOf(value) === type && contentOf(value) !== '';
}

function namesOf(keys: readonly KeyAttribute[]): readonly string[] {
  return keys.map(({ name }) => name);
}
