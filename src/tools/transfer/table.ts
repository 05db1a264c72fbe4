import { type Item, parseAttributeMap } from '../../state/item/index.ts';
import { type ApiClient, type ApiRefusal, ignoring, isRefusal, pause } from '../client/index.ts';
import { type KeyAttribute, keysOfTable, keyText, type Members } from '../formats/index.ts';
import { settledTable, timeToLiveOf } from '../tables/index.ts';

const POLL_MS = 200;

/** A table at an endpoint, as it was described. */
export class Table {
  readonly client: ApiClient;
  readonly name: string;
  readonly description: Members;
  /** The key attributes of the table and of its indexes. */
  readonly keys: readonly KeyAttribute[];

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
    return timeToLiveOf(this.client, this.name).catch(ignoring('UnknownOperation'));
  }

  async enableTimeToLive(AttributeName: string): Promise<void> {
    const TimeToLiveSpecification = { AttributeName, Enabled: true };
    await this.call('UpdateTimeToLive', { TimeToLiveSpecification }).catch(
      async (error: unknown) => {
        // It is refused if an earlier call took effect.
        if ((await this.timeToLive()) !== AttributeName) throw error;
      },
    );
  }
}

/** The canonical form of an item that an endpoint has returned. */
export function itemOf(typed: Members): Item {
  const parsed = parseAttributeMap(typed);
  if (parsed.ok) return parsed.value;
  throw new Error(`the endpoint has returned an item that is not valid: ${parsed.problem.message}`);
}
