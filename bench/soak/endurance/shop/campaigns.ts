import type { ApiClient } from '../../../../src/tools/client/index.ts';
import { definitionOf, keyOf, numeric } from './tables.ts';
import type { Call, Context } from './workload.ts';

const ITEMS = 10;
const STEP_MS = 1_000;

/** Tables that come and go: each is created with an index, written, counted and deleted, one call at a time. */
export class Campaigns {
  readonly deleted = new Set<string>();
  readonly #context: Context;
  #steps: Iterator<Promise<unknown>, void> | undefined;
  #begun = 0;
  #dueAt = 0;

  constructor(context: Context) {
    this.#context = context;
  }

  step(): Call {
    if (performance.now() < this.#dueAt) return undefined;
    this.#steps ??= this.#life(`campaign-${++this.#begun}`);
    const next = this.#steps.next();
    if (next.done) {
      this.#steps = undefined;
      return undefined;
    }
    this.#dueAt = Number.POSITIVE_INFINITY;
    return next.value
      .catch((error: unknown) => {
        // The state of this table is unknown now, so the next step begins another one.
        this.#steps = undefined;
        throw error;
      })
      .finally(() => {
        this.#dueAt = performance.now() + STEP_MS;
      });
  }

  async verify(api: ApiClient): Promise<void> {
    for (const name of await api.tableNames())
      if (this.deleted.has(name))
        this.#context.violations.add('writes', `the deleted table ${name} is listed`);
  }

  *#life(TableName: string): Iterator<Promise<unknown>, void> {
    const { client, violations } = this.#context;
    yield client.createTable(definitionOf(TableName, 'customer'));
    const table = { isActive: false };
    while (!table.isActive) {
      yield client.describeTable({ TableName }).then(({ Table }) => {
        table.isActive = Table?.TableStatus === 'ACTIVE';
      });
    }
    for (let id = 0; id < ITEMS; id++)
      yield client.putItem({ TableName, Item: { ...keyOf(id), customer: numeric(id) } });
    yield client.scan({ TableName, ConsistentRead: true }).then(({ Count }) => {
      if (Count !== ITEMS) violations.add('writes', `${TableName} has ${Count} of ${ITEMS} items`);
    });
    yield client.deleteTable({ TableName }).then(() => this.deleted.add(TableName));
  }
}
