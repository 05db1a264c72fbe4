import { tableDefinition } from '../definitions.ts';
import type { SimRandom } from '../random.ts';
import type { Client } from './client.ts';
import type { Histories } from './histories.ts';
import {
  type Answer,
  assertDone,
  type Ending,
  isAnswered,
  parsed,
  type Requests,
  tableStatusIn,
} from './requests.ts';

/** The interval at which the client checks the state of a table, in milliseconds. */
const POLL_MS = 200;
/** The time after which the client gives up a task, in milliseconds, since a cluster with faults may need longer. */
const TIMEOUT_MS = 20_000;
const ITEMS_MAX = 5;
const IN_USE = 'ResourceInUseException';
const NOT_FOUND = 'ResourceNotFoundException';

/**
 * A client with tables of its own. It creates a table, fills it and deletes it. Then it creates another one with the same name,
 * which must be empty (C3, D1).
 */
export class TableClient implements Client {
  readonly #name: string;
  readonly #requests: Requests;
  readonly #histories: Histories;
  #tables = 0;
  /** Whether the last table was deleted and all requests for it were answered, so that the next one may have its name. */
  #isForgotten = false;

  constructor(name: string, requests: Requests, histories: Histories) {
    this.#name = name;
    this.#requests = requests;
    this.#histories = histories;
  }

  async operate(random: SimRandom): Promise<void> {
    if (!this.#isForgotten) this.#tables++;
    this.#isForgotten = false;
    const table = `${this.#name}-${this.#tables}`;
    const { lost } = this.#requests;
    if (!(await this.#make(table, random))) return;
    if (!(await this.#fill(table, random))) return;
    const isGone = await this.#delete(table, random);
    // A node that has not read a request yet could execute it much later on the next table with the same name.
    this.#isForgotten = isGone && this.#requests.lost === lost;
  }

  /** Creates the table. Like the following methods, it returns false if the outcome is not known. */
  async #make(table: string, random: SimRandom): Promise<boolean> {
    const definition = tableDefinition(table, { pk: 'S' }, ['pk']);
    const made = await this.#ask('CreateTable', table, random, definition);
    if (!isAnswered(made)) return false;
    // The first attempt was successful, but its response was lost.
    if (made.error !== IN_USE) assertDone(made);
    return this.#becomes(table, random, (described) => tableStatusIn(described) === 'ACTIVE');
  }

  async #fill(table: string, random: SimRandom): Promise<boolean> {
    const found = await this.#ask('Scan', table, random, { ConsistentRead: true });
    if (!isAnswered(found)) return false;
    const { Count: count } = parsed<{ readonly Count: number }>(found);
    if (count > 0) this.#histories.isWrong(`[C3] the new table ${table} has ${count} items`);
    const values = Array.from(
      { length: 1 + random.below(ITEMS_MAX) },
      () => `${this.#name} ${this.#histories.uniqueNumber()}`,
    );
    for (const value of values) {
      const put = await this.#ask('PutItem', table, random, { Item: { pk: { S: value } } });
      if (!isAnswered(put)) return false;
      assertDone(put);
    }
    const filled = await this.#ask('Scan', table, random, { ConsistentRead: true });
    if (!isAnswered(filled)) return false;
    const { Items: items } = parsed<{ readonly Items: readonly { pk: { S: string } }[] }>(filled);
    const kept = items.map(({ pk }) => pk.S).sort();
    if (kept.join() !== values.sort().join()) {
      this.#histories.isWrong(`[D1] of ${values} the table ${table} has ${kept}`);
    }
    return true;
  }

  async #delete(table: string, random: SimRandom): Promise<boolean> {
    const deleted = await this.#ask('DeleteTable', table, random);
    if (!isAnswered(deleted)) return false;
    if (deleted.error !== NOT_FOUND && deleted.error !== IN_USE) assertDone(deleted);
    return this.#becomes(table, random, ({ error }) => error === NOT_FOUND);
  }

  /** Waits until the table is in the required state. */
  async #becomes(
    table: string,
    random: SimRandom,
    isIt: (described: Answer) => boolean,
  ): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < TIMEOUT_MS; waitedMs += POLL_MS) {
      const ending = await this.#ask('DescribeTable', table, random);
      if (!isAnswered(ending)) return false;
      if (isIt(ending)) return true;
      await this.#requests.sleep(POLL_MS);
    }
    return false;
  }

  #ask(operation: string, table: string, random: SimRandom, more: object = {}): Promise<Ending> {
    return this.#requests.call(operation, { TableName: table, ...more }, random);
  }
}
