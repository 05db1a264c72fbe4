import { indexProblem, type KeyType } from '../../../state/item/index.ts';
import { pause } from '../../client/index.ts';
import { type Members, objectsOf, vectorIndexIn } from '../../formats/index.ts';
import { createIndex, createTableInputOf, deleteIndex, takeSteps } from '../../tables/index.ts';
import { itemOf, Table } from '../table.ts';
import type { GlobalIndex, State } from './state.ts';

const POLL_MS = 200;
/** The type of a vector, which AttributeDefinitions does not have. */
const LIST = 'L';

/**
 * The global and vector indexes of the target. An item that is older than an index may have a value that cannot be the index's key. No table takes such
 * an item while it has the index, so the index is deleted and built again, which leaves the item out as in the source.
 */
export class Indexes {
  readonly #target: Table;
  readonly #state: State;
  readonly #notice: (message: string) => void;

  constructor(target: Table, state: State, notice: (message: string) => void) {
    this.#target = target;
    this.#state = state;
    this.#notice = notice;
  }

  /** The indexes that the target has now, and for which it refuses the item. */
  async refusing(item: Members): Promise<GlobalIndex[]> {
    const { GlobalSecondaryIndexes, VectorIndexes, AttributeDefinitions } = createTableInputOf(
      (await this.#described()).description,
    );
    const parsed = itemOf(item);
    const ordinary = objectsOf(GlobalSecondaryIndexes).flatMap((definition) => {
      const name = String(definition['IndexName']);
      const keys = objectsOf(definition['KeySchema']).map(({ AttributeName, KeyType: role }) => ({
        role,
        name: String(AttributeName),
        type: objectsOf(AttributeDefinitions).find(
          (one) => one['AttributeName'] === AttributeName,
        )?.['AttributeType'] as KeyType,
      }));
      const partition = keys.filter(({ role }) => role === 'HASH');
      const sort = keys.filter(({ role }) => role !== 'HASH');
      const index = { id: 0, name, partition, sort, projected: undefined };
      return indexProblem([index], parsed) === undefined ? [] : { name, definition, keys };
    });
    const vectors = objectsOf(VectorIndexes).flatMap((definition) => {
      const index = vectorIndexIn({ AttributeDefinitions }, definition);
      const { name, partition, vector } = index;
      const keys = [...partition, ...vector.filters, { name: vector.attribute, type: LIST }];
      return indexProblem([index], parsed) === undefined ? [] : { name, definition, keys };
    });
    return [...ordinary, ...vectors];
  }

  /** Deletes an index until {@link rebuild}. */
  async drop(index: GlobalIndex, key: string): Promise<void> {
    const { saved } = this.#state;
    const { name } = index;
    this.#notice(`the item ${key} does not fit the index ${name}, which is therefore built anew`);
    saved.dropped = [...(saved.dropped ?? []).filter((one) => one.name !== name), index];
    await this.#state.save();
    await takeSteps(this.#target.client, async () => {
      const status = (await this.#statuses()).get(name) ?? 'DELETING';
      return status === 'DELETING'
        ? []
        : [deleteIndex(this.#target.description, index.definition, true)];
    });
    while ((await this.#statuses()).has(name)) await this.#pause();
  }

  /** Begins to build the next index that was dropped, unless one is changing. Resolves with true if all are ready. */
  async rebuild(): Promise<boolean> {
    const { saved } = this.#state;
    if (!saved.dropped?.length) return true;
    const statuses = await this.#statuses();
    saved.dropped = saved.dropped.filter(({ name }) => statuses.get(name) !== 'ACTIVE');
    const [next] = saved.dropped;
    if (!next) return true;
    const defined = next.keys.flatMap(({ name, type }) =>
      type === LIST ? [] : { AttributeName: name, AttributeType: type },
    );
    const AttributeDefinitions = defined.length > 0 ? defined : undefined;
    const step = createIndex(
      { TableName: this.#target.name, AttributeDefinitions },
      next.definition,
    );
    if ([...statuses.values()].every((status) => status === 'ACTIVE'))
      await takeSteps(this.#target.client, async () =>
        (await this.#statuses()).has(next.name) ? [] : [step],
      );
    return false;
  }

  async rebuildAll(): Promise<void> {
    while (!(await this.rebuild())) await this.#pause();
  }

  /** Keyed by the names of the indexes. */
  async #statuses(): Promise<Map<unknown, unknown>> {
    const { GlobalSecondaryIndexes, VectorIndexes } = (await this.#described()).description;
    const indexes = [GlobalSecondaryIndexes, VectorIndexes].flatMap(objectsOf);
    return new Map(indexes.map(({ IndexName, IndexStatus }) => [IndexName, IndexStatus]));
  }

  async #described(): Promise<Table> {
    const now = await Table.find(this.#target.client, this.#target.name);
    if (!now) throw new Error('the table of the target was deleted');
    return now;
  }

  #pause(): Promise<void> {
    return pause(POLL_MS, this.#target.client.retries.stopping);
  }
}
