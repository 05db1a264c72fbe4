import { utf8Text } from '../../base/bytes/index.ts';
import { DISTANCE_FUNCTIONS, type DistanceFunction } from '../../state/item/index.ts';
import { increment } from '../counts.ts';
import { attributeDefinitions, tableDefinition } from '../definitions.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import type { Client } from './client.ts';
import { isAnswered, isDone, parsed, type Requests, requestOf } from './requests.ts';

const TableName = 'embeddings';
const ITEMS = 40;
const TENANTS = ['a', 'b'];
const GRADES = 30;
const CENTERS = 3;
/** The first items are written before there is an index. */
const WRITES_BEFORE_INDEX = 20;
const SEARCHES_PER_ROUND = 3;
const INDEXES_MAX = 2;

/** One version of an item. Its number is its position in the item's history. */
interface Version {
  /** Undefined: the item is deleted, or has no vector. */
  readonly vector: readonly number[] | undefined;
  readonly tenant: string;
  readonly grade: number | undefined;
  /** A write whose outcome is unknown may take effect at any later time. */
  isUnknown: boolean;
}

interface History {
  readonly versions: Version[];
  /** The indexes are known to have this version or a later one. */
  delivered: number;
  isBusy: boolean;
}

/** A version, and the process that has acknowledged it. */
interface Written {
  readonly id: number;
  readonly number: number;
  readonly life: string;
}

interface Index {
  readonly name: string;
  readonly distance: DistanceFunction;
  readonly hasHash: boolean;
}

interface Search {
  readonly index: Index;
  readonly vector: readonly number[];
  readonly topK: number;
  readonly tenant: string | undefined;
  /** Only items below this grade match. */
  readonly below: number | undefined;
}

interface Result {
  readonly Item: { readonly id: { readonly N: string }; readonly version: { readonly N: string } };
  readonly Score: number;
}

const ABSENT: Version = { vector: undefined, tenant: '', grade: undefined, isUnknown: false };
const N = (value: number) => ({ N: String(value) });

/**
 * Clients that add and delete vector indexes, change items, and compare each search with brute force (I9). A search through the process
 * that has acknowledged a write waits for it, and its replicas then have all that the indexes had at that write (D3). That tells which versions it must see.
 */
export class VectorClient implements Client {
  readonly counts = new Map<string, number>();
  readonly #world: World;
  readonly #requests: Requests;
  readonly #dimensions: number;
  readonly #centers: readonly (readonly number[])[];
  readonly #items: readonly History[];
  readonly #indexes: Index[] = [];
  #indexesMade = 0;
  #writes = 0;
  #hasTable = false;

  constructor(world: World, requests: Requests, random: SimRandom) {
    this.#world = world;
    this.#requests = requests;
    const length = random.pick([2, 3, 16, 21, 67]);
    // With a large mean, the bounds depend on the centres of the blocks.
    const mean = random.pick([0, 2, 2]);
    this.#dimensions = length;
    this.#centers = Array.from({ length: CENTERS }, () =>
      Array.from({ length }, () => mean + random.between(-1, 1)),
    );
    this.#items = Array.from({ length: ITEMS }, () => ({
      versions: [ABSENT],
      delivered: 0,
      isBusy: false,
    }));
  }

  async operate(random: SimRandom): Promise<void> {
    if (!this.#hasTable) return this.#createTable(random);
    const via = random.pick(this.#world.machines).name;
    const count = this.#writes < WRITES_BEFORE_INDEX ? 10 : 1 + random.below(3);
    const ids = Array.from({ length: count }, () => random.below(ITEMS));
    const delivered = this.#items.map((item) => item.delivered);
    const written = await Promise.all(ids.map((id) => this.#write(id, via, random)));
    if (this.#writes < WRITES_BEFORE_INDEX) return;
    if (this.#indexes.length < INDEXES_MAX) await this.#addIndex(random);
    else if (random.once(100)) await this.#deleteIndex(random);
    const own = written.flatMap((write) => write ?? []);
    for (let i = 0; i < SEARCHES_PER_ROUND && this.#indexes.length > 0; i++)
      await this.#search(via, own, [...delivered], random);
  }

  /** `floors` has the versions that were delivered before the writes. */
  async #search(
    via: string,
    written: readonly Written[],
    floors: number[],
    random: SimRandom,
  ): Promise<void> {
    const search = this.#drawSearch(random);
    const request = { ...requestOf('SearchVectors', parametersOf(search)), via };
    const answer = await this.#requests.send(request, random);
    if (!isAnswered(answer)) return;
    if (/backfilling|not have the specified index/.test(utf8Text(answer.body))) return;
    const own = written.filter(({ life }) => life === answer.by.life);
    const isFresh = answer.hasWaited === true && own.length > 0;
    for (const { id, number } of isFresh ? own : []) {
      const item = this.#items[id] as History;
      floors[id] = Math.max(floors[id] as number, number);
      item.delivered = Math.max(item.delivered, number);
    }
    const possible = this.#items.map(({ versions }, id) => {
      const floor = isFresh ? (floors[id] as number) : 0;
      return new Map([...versions.entries()].filter(([i, one]) => i >= floor || one.isUnknown));
    });
    const { SearchResults } = parsed<{ SearchResults: readonly Result[] }>(answer);
    const fault = faultOf(search, SearchResults, possible);
    if (fault) throw new Error(`[I9] a search of ${search.index.name} ${fault}`);
    const kind = `vectors: a ${isFresh ? 'fresh' : 'possibly stale'} search was checked`;
    increment(this.counts, kind);
  }

  async #createTable(random: SimRandom): Promise<void> {
    const table = tableDefinition(TableName, { id: 'N' }, ['id']);
    await this.#requests.call('CreateTable', table, random);
    const found = await this.#requests.call('Scan', { TableName, Limit: 1 }, random);
    this.#hasTable ||= isDone(found);
  }

  async #addIndex(random: SimRandom): Promise<void> {
    const index = {
      name: `index-${this.#indexesMade++}`,
      distance: random.pick(DISTANCE_FUNCTIONS),
      hasHash: this.#indexes.length > 0 && this.#indexes.every(({ hasHash }) => !hasHash),
    };
    const Create = {
      IndexName: index.name,
      VectorAttribute: { AttributeName: 'v' },
      Dimensions: this.#dimensions,
      DistanceFunction: index.distance,
      SearchSchema: [
        ...(index.hasHash ? [{ AttributeName: 'tenant', SearchSchemaElementType: 'HASH' }] : []),
        { AttributeName: 'grade', SearchSchemaElementType: 'INLINE_FILTER' },
      ],
      Projection: random.once(2)
        ? { ProjectionType: 'ALL' }
        : { ProjectionType: 'INCLUDE', NonKeyAttributes: ['version'] },
    };
    const AttributeDefinitions = attributeDefinitions({ tenant: 'S', grade: 'N' });
    const update = { TableName, AttributeDefinitions, VectorIndexUpdates: [{ Create }] };
    const ending = await this.#requests.call('UpdateTable', update, random);
    if (isDone(ending) || (isAnswered(ending) && /already exists/.test(utf8Text(ending.body))))
      this.#indexes.push(index);
  }

  async #deleteIndex(random: SimRandom): Promise<void> {
    const [index] = this.#indexes.splice(random.below(this.#indexes.length), 1);
    const update = { TableName, VectorIndexUpdates: [{ Delete: { IndexName: index?.name } }] };
    await this.#requests.call('UpdateTable', update, random);
  }

  async #write(id: number, via: string, random: SimRandom): Promise<Written | undefined> {
    const item = this.#items[id] as History;
    if (item.isBusy) return undefined;
    const vector = random.once(8) ? undefined : this.#drawVector(random);
    const grade = random.once(8) ? undefined : random.below(GRADES);
    const version = { vector, tenant: random.pick(TENANTS), grade, isUnknown: false };
    const number = item.versions.push(version) - 1;
    const Item = {
      id: N(id),
      version: N(number),
      tenant: { S: version.tenant },
      grade: grade === undefined ? undefined : N(grade),
      v: vector && { L: vector.map(N) },
    };
    const request =
      vector || random.once(2)
        ? requestOf('PutItem', { TableName, Item })
        : requestOf('DeleteItem', { TableName, Key: { id: N(id) } });
    item.isBusy = true;
    const ending = await this.#requests.send({ ...request, via }, random);
    item.isBusy = false;
    version.isUnknown = ending === 'unknown';
    if (!isDone(ending)) return undefined;
    this.#writes++;
    return { id, number, life: ending.by.life };
  }

  /** Most vectors are closer to each other than 8 bits can tell, and some are equal, long or zero. */
  #drawVector(random: SimRandom): readonly number[] {
    const spread = random.pick([0, 0.002, 0.002, 0.005, 0.5]);
    const length = random.once(5) ? random.pick([0, 1e-3, 1e4]) : 1;
    return random
      .pick(this.#centers)
      .map((value) => Math.fround(length * (value + random.between(-spread, spread))) + 0);
  }

  #drawSearch(random: SimRandom): Search {
    const index = random.pick(this.#indexes);
    return {
      index,
      vector: this.#drawVector(random),
      topK: random.pick([1, 1, 2, 3, 10, 100]),
      tenant: index.hasHash ? random.pick(TENANTS) : undefined,
      below: random.once(3) ? random.pick([1, GRADES / 2]) : undefined,
    };
  }
}

function parametersOf({ index, vector, topK, tenant, below }: Search): object {
  const terms = [...(tenant ? ['tenant = :tenant'] : []), ...(below ? ['grade < :below'] : [])];
  return {
    TableName,
    IndexName: index.name,
    SearchVector: vector.map(N),
    TopK: topK,
    ...(terms.length > 0 && {
      SearchConditionExpression: terms.join(' AND '),
      ExpressionAttributeValues: {
        ':tenant': tenant && { S: tenant },
        ':below': below && N(below),
      },
    }),
  };
}

/** Lower is better. Infinite: the search must not find this version. */
function costOf({ index, vector: query, tenant, below }: Search, version: Version): number {
  const { vector, grade = GRADES } = version;
  if (!vector || (tenant && tenant !== version.tenant) || (below && grade >= below))
    return Number.POSITIVE_INFINITY;
  const dot = (a: readonly number[], b: readonly number[]) =>
    a.reduce((sum, value, i) => sum + value * (b[i] as number), 0);
  if (index.distance === 'DOT_PRODUCT') return -Math.fround(dot(query, vector));
  const difference = query.map((value, i) => value - (vector[i] as number));
  if (index.distance === 'EUCLIDEAN') return Math.fround(Math.sqrt(dot(difference, difference)));
  const norms = Math.sqrt(dot(query, query) * dot(vector, vector));
  return norms === 0 ? 1 : Math.fround(Math.min(2, Math.max(0, 1 - dot(query, vector) / norms)));
}

/** `possible` has, for each item, the versions that the index may have had during the search. */
function faultOf(
  search: Search,
  results: readonly Result[],
  possible: readonly ReadonlyMap<number, Version>[],
): string | undefined {
  const found = new Set<number>();
  let last = Number.NEGATIVE_INFINITY;
  for (const { Item, Score } of results) {
    const [id, number] = [Number(Item.id.N), Number(Item.version.N)];
    const version = possible[id]?.get(number);
    if (!version) return `has the outdated version ${number} of item ${id}`;
    if (found.has(id)) return `has item ${id} twice`;
    const cost = Math.fround(search.index.distance === 'DOT_PRODUCT' ? -Score : Score);
    const right = costOf(search, version);
    if (cost !== right) return `gives item ${id} the cost ${cost} instead of ${right}`;
    if (cost < last) return 'is not in order';
    found.add(id);
    last = cost;
  }
  if (results.length > search.topK) return 'has too many results';
  const limit = results.length === search.topK ? last : Number.POSITIVE_INFINITY;
  const missing = possible.findIndex(
    (versions, id) =>
      !found.has(id) && [...versions.values()].every((one) => costOf(search, one) < limit),
  );
  return missing < 0 ? undefined : `lacks item ${missing}, which is among the best ${search.topK}`;
}
