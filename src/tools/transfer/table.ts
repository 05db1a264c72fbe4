import { performance } from '../../platform/timers/index.ts';
import { type Item, parseAttributeMap } from '../../state/item/index.ts';
import { type ApiClient, type ApiRefusal, ignoring, isRefusal, pause } from '../client/index.ts';
import {
  type KeyAttribute,
  keysOfTable,
  keyText,
  type Members,
  membersOf,
} from '../formats/index.ts';
import { settledTable, timeToLiveOf } from '../tables/index.ts';

const POLL_MS = 200;
/** Long work asks this often whether its table is still the same. */
const CHECK_MS = 1_000;

/** The name no longer means the table with which the work has begun. */
export class TableReplaced extends Error {}

/** A table at an endpoint, as it was described. */
export class Table {
  readonly client: ApiClient;
  readonly name: string;
  readonly description: Members;
  /** The key attributes of the table and of its indexes. */
  readonly keys: readonly KeyAttribute[];
  #checkedAt = performance.now();
  #lastCheck: Promise<void> | undefined;

  private constructor(client: ApiClient, name: string, description: Members) {
    this.client = client;
    this.name = name;
    this.description = description;
    this.keys = keysOfTable(description);
  }

  /** Waits while the table is being created or deleted. Undefined: there is none. */
  static async find(client: ApiClient, TableName: string): Promise<Table | undefined> {
    const description = await settledTable(client, TableName);
    return description && new Table(client, TableName, description);
  }

  /** For reads while the cluster cannot describe its tables, as without a majority. The keys of such a table are not known. */
  static undescribed(client: ApiClient, name: string): Table {
    return new Table(client, name, {});
  }

  /** Does not wait for the table to settle. Rejects if there is no such table. */
  static async describe(client: ApiClient, TableName: string): Promise<Table> {
    const { Table: description } = await client.call('DescribeTable', { TableName });
    return new Table(client, TableName, membersOf(description));
  }

  static async create(client: ApiClient, input: Members): Promise<Table> {
    const name = String(input['TableName']);
    await client.call('CreateTable', input).catch((error: unknown) => {
      if (!(isRefusal(error, 'ResourceInUse') && (error as ApiRefusal).wasRepeated)) throw error;
    });
    // DynamoDB may not know a new table for some seconds.
    for (let attempts = 0; attempts < 50; attempts++) {
      const table = await Table.find(client, name);
      if (table) return table;
      await pause(POLL_MS, client.retries.stopping);
    }
    throw new Error(`the table ${name} was created, and is gone`);
  }

  /** It differs between tables, even between those that have had the same name. */
  get identity(): string {
    const { TableId, TableArn, CreationDateTime } = this.description;
    return JSON.stringify([TableId, TableArn, CreationDateTime]);
  }

  /** Whether the table has this identity, apart from the region and the account, which the flags of a node may change. */
  is(identity: string): boolean {
    const bare = (text: string) => text.replace(/"arn:[^"]*?:table\//, '"');
    return bare(identity) === bare(this.identity);
  }

  /** Rejects with {@link TableReplaced} unless the name still means this table. Everything that has ended before has then met this table. */
  async checkSame(): Promise<void> {
    if (Object.keys(this.description).length === 0) return;
    const now = await Table.describe(this.client, this.name).catch(ignoring('ResourceNotFound'));
    if (now?.is(this.identity) && now.description['TableStatus'] !== 'DELETING') return;
    const fate = now && !now.is(this.identity) ? 'replaced by another one of its name' : 'deleted';
    throw new TableReplaced(`the table ${this.name} has been ${fate} meanwhile`);
  }

  /** The same for each step of long work. Steps that follow each other closely share one check. */
  async checkSameIfDue(): Promise<void> {
    if (performance.now() - this.#checkedAt >= CHECK_MS) {
      this.#checkedAt = performance.now();
      this.#lastCheck = this.checkSame();
    }
    await this.#lastCheck;
  }

  get keyNames(): string[] {
    return this.keys.filter((key) => !key.isOfIndex).map(({ name }) => name);
  }

  /** The key of an item of the API, as JSON that is the same for equal keys. */
  keyOf(item: Members): string {
    return keyText(
      itemOf(Object.fromEntries(this.keyNames.map((name) => [name, item[name]]))),
      this.keys,
    );
  }

  call<Output = Members>(
    operation: string,
    input: object = {},
    ...alsoAfter: readonly string[]
  ): Promise<Output> {
    return this.client.call<Output>(operation, { TableName: this.name, ...input }, ...alsoAfter);
  }

  /** The attribute by which items expire. */
  timeToLive(): Promise<string | undefined> {
    return timeToLiveOf(this.client, this.name);
  }
}

/** The canonical form of an item that an endpoint has returned. */
export function itemOf(typed: Members): Item {
  const parsed = parseAttributeMap(typed);
  if (parsed.ok) return parsed.value;
  throw new Error(`the endpoint has returned an item that is not valid: ${parsed.problem.message}`);
}
