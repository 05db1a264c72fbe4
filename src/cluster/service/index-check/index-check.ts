import { toHex } from '../../../base/bytes/index.ts';
import {
  globalIndexesOf,
  localIndexesOf,
  type ShardRecord,
  type Table,
} from '../../../state/controller/index.ts';
import { type SecondaryIndex, storagePlace } from '../../../state/item/index.ts';
import type { Node } from '../../node/index.ts';
import { type ClusterClient, isUnchanged, Router, type SeenItem } from '../../router/index.ts';
import {
  type Difference,
  type EntryComparison,
  IndexReader,
  type Pair,
  UnansweredError,
} from './index-reader.ts';
import { whenIndexesCaughtUp } from './indexes-caught-up.ts';

/** The number of items that are held in memory at a time. Each may have 400 KB. */
const PAIRS_AT_ONCE = 8;

export interface IndexName {
  readonly table: string;
  readonly index: string;
}

export interface ListedIndex extends IndexName {
  readonly isGlobal: boolean;
}

export interface SliceRequest extends IndexName {
  /** The items show which entries are missing, and the entries show which are extra. */
  readonly side: 'items' | 'entries';
  readonly after: Uint8Array | undefined;
}

/** `undecided` counts differences that may be changes in flight, because the index is behind. */
export type Differences = Record<Difference | 'undecided', number>;

export type SliceOutcome =
  | ({
      readonly kind: 'compared';
      readonly read: number;
      /** The items that the index leaves out because of a type or a size, and the reason for one. */
      readonly unfit?: number;
      readonly unfitReason?: string | undefined;
      /** `after` of the next slice, in hex. Undefined at the end. */
      readonly next: string | undefined;
    } & Readonly<Differences>)
  | { readonly kind: 'no-index' }
  | { readonly kind: 'unavailable'; readonly reason: string };

/**
 * Compares indexes with their tables while clients write (I7). A difference counts only if it is still there when the index has applied
 * every earlier change, and the item has kept its version for all that time.
 */
export class IndexCheck {
  readonly #node: Node;
  readonly #client: ClusterClient;
  /** Its reads do not count for the hot keys. */
  readonly #router: Router;

  constructor(node: Node, client: ClusterClient) {
    this.#node = node;
    this.#client = client;
    this.#router = new Router(client);
  }

  list(): readonly ListedIndex[] {
    return this.#node.map.tables.flatMap((table) =>
      completeIndexes(table).map(({ name, partition, vector }) => ({
        table: table.spec.name,
        index: name,
        isGlobal: partition.length > 0 || vector !== undefined,
      })),
    );
  }

  async compare(request: SliceRequest): Promise<SliceOutcome> {
    try {
      const found = await this.#find(request);
      if (!found) return { kind: 'no-index' };
      const reader = new IndexReader(this.#client, this.#router, found.table, found.index);
      const { read, pairs, last, unfit = [] } = await reader[request.side](request.after);
      const suspects = await Array.fromAsync(findDifferences(reader, pairs), ({ pair }) => pair);
      const differences = await this.#confirm(reader, suspects);
      // An index that is being deleted gets no more changes.
      if ((await this.#find(request))?.index.id !== found.index.id) return { kind: 'no-index' };
      const leftOut = unfit.length > 0 && { unfit: unfit.length, unfitReason: unfit[0] };
      return { kind: 'compared', read, next: last && toHex(last), ...differences, ...leftOut };
    } catch (error) {
      if (error instanceof UnansweredError) return { kind: 'unavailable', reason: error.message };
      throw error;
    }
  }

  async #find(name: IndexName): Promise<{ table: Table; index: SecondaryIndex } | undefined> {
    const table = await this.#router.catalogue.describeTable(name.table);
    if ('message' in table) {
      if (table.kind === 'no-table') return undefined;
      throw new UnansweredError(table.message);
    }
    const index = completeIndexes(table).find((one) => one.name === name.index);
    return index && { table, index };
  }

  async #confirm(reader: IndexReader, suspects: readonly Pair[]): Promise<Differences> {
    const differences = { missing: 0, extra: 0, outdated: 0, undecided: 0 };
    if (suspects.length === 0) return differences;
    const shards = suspects.map((pair) => this.#shardOf(pair));
    const versions = await reader.versions(suspects);
    const keys = suspects.map(({ item }) => item);
    const isFed = !reader.isGlobal || (await whenIndexesCaughtUp(this.#client, keys));
    for await (const { pair, item, difference } of findDifferences(reader, suspects)) {
      const at = suspects.indexOf(pair);
      const before = versions[at] as SeenItem;
      if (!isUnchanged([before], [item])) continue;
      // The changes of a shard that moves may be in either group.
      const [was, is] = [shards[at], this.#shardOf(pair)];
      const hasStayed =
        was?.group === before.group &&
        was.group === item.group &&
        was.id === is?.id &&
        was.epoch === is.epoch;
      differences[isFed && hasStayed ? difference : 'undecided']++;
    }
    return differences;
  }

  #shardOf({ item }: Pair): ShardRecord | undefined {
    const { table, hash } = storagePlace(item);
    return this.#client.routing.route(table, hash)?.shard;
  }
}

async function* findDifferences(
  reader: IndexReader,
  pairs: readonly Pair[],
): AsyncIterable<EntryComparison & { readonly difference: Difference }> {
  for (let at = 0; at < pairs.length; at += PAIRS_AT_ONCE) {
    for (const { difference, ...look } of await reader.look(pairs.slice(at, at + PAIRS_AT_ONCE))) {
      if (difference) yield { ...look, difference };
    }
  }
}

/** The indexes that are neither being filled nor deleted. */
function completeIndexes(table: Table): readonly SecondaryIndex[] {
  if (table.status !== 'ACTIVE') return [];
  const isComplete = ({ id }: SecondaryIndex) =>
    !table.spec.globalIndexes?.some((one) => one.table === id && one.filled);
  return [...localIndexesOf(table), ...globalIndexesOf(table).filter(isComplete)];
}
