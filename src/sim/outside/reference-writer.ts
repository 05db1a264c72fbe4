import { itemsText, type LedgerItem } from '../backups/ledger.ts';
import { isDone, type Requests, requestOf } from '../clients/requests.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';

export const TABLES = ['left', 'right'] as const;
export type TableName = (typeof TABLES)[number];

/** The items of both tables, each as a text, and the true times between which they may have been so. */
interface State {
  readonly items: Readonly<Record<TableName, string>>;
  readonly from: number;
  until: number;
}

const KEYS = 6;
const THINK_MS = [100, 900] as const;
/** The cluster's time is an estimate, which may be off by a round trip. */
const ERROR_MS = 30;

/** One writer, which knows what its tables were at each true time. Every write leaves a state that has never been before. */
export class ReferenceWriter {
  readonly #world: World;
  readonly #requests: Requests;
  readonly #random: SimRandom;
  readonly #states: State[] = [];
  #values: Record<TableName, Map<string, LedgerItem>> = { left: new Map(), right: new Map() };
  #writes = 0;
  #writing: Promise<void> | undefined;
  #isWanted = false;
  #isRecorded = true;

  constructor(world: World, requests: Requests, random: SimRandom) {
    this.#world = world;
    this.#requests = requests;
    this.#random = random;
    this.#record(0, 0);
  }

  /** Goes on writing. Writes that are not `recorded` go to a clone, and are not part of the expected state. */
  resume(isRecorded = true): void {
    [this.#isWanted, this.#isRecorded] = [true, isRecorded];
    this.#writing ??= this.#writeAll();
  }

  async pause(): Promise<void> {
    this.#isWanted = false;
    await this.#writing;
    this.#writing = undefined;
  }

  /** The directories were exchanged at this true time. The writer must be paused. */
  async relearn(since: number): Promise<void> {
    for (const table of TABLES) {
      const { Items } = await scan(this.#requests, table, this.#random);
      this.#values[table] = new Map(Items.map((item) => [item.pk.S, item]));
    }
    this.#record(since, this.#world.time.wall);
  }

  /** Whether these tables have had these items together at some true time between the two. */
  had(items: Partial<Record<TableName, string>>, from: number, until = from): boolean {
    return this.#states.some(
      (state) =>
        state.from - ERROR_MS <= until &&
        from <= state.until + ERROR_MS &&
        TABLES.every((table) => (items[table] ?? state.items[table]) === state.items[table]),
    );
  }

  /** Formats a time for reports. */
  at(time: number): string {
    return JSON.stringify(this.#states.findLast(({ from }) => from <= time)?.items);
  }

  async #writeAll(): Promise<void> {
    while (this.#isWanted) {
      await this.#write();
      await this.#requests.sleep(this.#random.between(...THINK_MS));
    }
  }

  /** The condition lets it be repeated until it is known to have taken effect. */
  async #write(): Promise<void> {
    const n = ++this.#writes;
    const pk = `k${n % KEYS}`;
    const tables = this.#random.once(3) ? TABLES : [this.#random.pick(TABLES)];
    const Item = { pk: { S: pk }, n: { N: `${n}` } };
    const puts = tables.map((TableName) => ({
      TableName,
      Item,
      ConditionExpression: 'attribute_not_exists(n) OR n <= :n',
      ExpressionAttributeValues: { ':n': { N: `${n}` } },
    }));
    const request =
      puts.length > 1
        ? requestOf('TransactWriteItems', { TransactItems: puts.map((Put) => ({ Put })) })
        : requestOf('PutItem', puts[0] ?? {});
    const sentAt = this.#world.time.wall;
    for (;;) {
      const ending = await this.#requests.send(request, this.#random);
      if (isDone(ending)) break;
      await this.#requests.sleep(100);
    }
    if (!this.#isRecorded) return;
    for (const table of tables) this.#values[table].set(pk, Item);
    this.#record(sentAt, this.#world.time.wall);
  }

  /** The present values have replaced the last state at some time between the two. */
  #record(from: number, until: number): void {
    const last = this.#states.at(-1);
    if (last) last.until = until;
    const textFor = (table: TableName) => itemsText([...this.#values[table].values()]);
    const items = { left: textFor('left'), right: textFor('right') };
    this.#states.push({ items, from, until: Number.POSITIVE_INFINITY });
  }
}

export function scan(requests: Requests, TableName: string, random: SimRandom) {
  const parameters = { TableName, ConsistentRead: true };
  return requests.bodyOf<{ Items: LedgerItem[] }>('Scan', parameters, random);
}
