import { OwnEntriesCheck } from '../check/own-writes.ts';
import { indexDefinition, tableDefinition } from '../definitions.ts';
import type { Item } from '../items.ts';
import type { SimRandom } from '../random.ts';
import type { Client } from './client.ts';
import {
  type Answer,
  ensureTable,
  isAnswered,
  parsed,
  type Requests,
  requestOf,
} from './requests.ts';

const TableName = 'owned';
const IndexName = 'by-owner';
const ITEMS = 6;

const TABLE = tableDefinition(TableName, { pk: 'S', holder: 'S', v: 'S' }, ['pk'], {
  GlobalSecondaryIndexes: [indexDefinition(IndexName, ['holder', 'v'])],
});

/** A put of an item, or its deletion if there is no value. */
interface Change {
  readonly key: string;
  readonly value: string | undefined;
}

/** A client that changes its own items in every way, and then reads them from a global index through the same node (D3). */
export class IndexReader implements Client {
  readonly #name: string;
  readonly #requests: Requests;
  #hasTable = false;
  #check = new OwnEntriesCheck();
  /** A write without a response may take effect at any later time. The client then continues with other items. */
  #generation = 0;
  #values = 0;

  constructor(name: string, requests: Requests) {
    this.#name = name;
    this.#requests = requests;
  }

  get #holder(): string {
    return `${this.#name} ${this.#generation}`;
  }

  async operate(random: SimRandom): Promise<void> {
    if (!this.#hasTable) return this.#createTable(random);
    const first = random.below(ITEMS);
    const changes = Array.from({ length: random.pick([1, 1, 2, 3]) }, (_, i) => ({
      key: `${this.#holder} ${(first + i) % ITEMS}`,
      value: random.once(4) ? undefined : `${++this.#values}`,
    }));
    const request = requestOf(...this.#writeOf(changes, random));
    const written = await this.#requests.send({ ...request, attemptsMax: 1 }, random);
    if (written === 'refused') return;
    if (written === 'unknown' || !isComplete(written)) {
      this.#generation++;
      this.#check = new OwnEntriesCheck();
      return;
    }
    for (const { key, value } of changes) this.#check.wrote(key, value, written.by);
    const read = { ...requestOf(...this.#readOf(random)), via: written.machine, attemptsMax: 1 };
    const page = await this.#requests.send(read, random);
    if (!isAnswered(page) || !page.hasWaited) return;
    const { Items } = parsed<{ readonly Items: readonly Item[] }>(page);
    const entries = Items.map(({ pk, v }) => [pk?.S ?? '', v?.S ?? ''] as const);
    this.#check.saw(entries, page.by);
  }

  #writeOf(changes: readonly Change[], random: SimRandom): [string, object] {
    const holder = { S: this.#holder };
    const actions = changes.map(({ key, value }) =>
      value === undefined
        ? (['Delete', { Key: { pk: { S: key } } }] as const)
        : (['Put', { Item: { pk: { S: key }, holder, v: { S: value } } }] as const),
    );
    const [only] = actions;
    if (only && actions.length === 1) return [`${only[0]}Item`, { TableName, ...only[1] }];
    if (random.once(2)) {
      const requests = actions.map(([kind, action]) => ({ [`${kind}Request`]: action }));
      return ['BatchWriteItem', { RequestItems: { [TableName]: requests } }];
    }
    const items = actions.map(([kind, action]) => ({ [kind]: { TableName, ...action } }));
    return ['TransactWriteItems', { TransactItems: items }];
  }

  #readOf(random: SimRandom): [string, object] {
    const holder = { S: this.#holder };
    const index = { TableName, IndexName, ExpressionAttributeValues: { ':h': holder } };
    const Statement = `SELECT * FROM "${TableName}"."${IndexName}" WHERE holder = ?`;
    return random.pick<[string, object]>([
      ['Query', { ...index, KeyConditionExpression: 'holder = :h' }],
      ['Scan', { ...index, FilterExpression: 'holder = :h' }],
      ['ExecuteStatement', { Statement, Parameters: [holder] }],
    ]);
  }

  async #createTable(random: SimRandom): Promise<void> {
    this.#hasTable = await ensureTable(this.#requests, TABLE, random);
  }
}

function isComplete(answer: Answer): boolean {
  if (answer.error !== undefined) return false;
  const { UnprocessedItems = {} } = parsed<{ readonly UnprocessedItems?: object }>(answer);
  return Object.keys(UnprocessedItems).length === 0;
}
