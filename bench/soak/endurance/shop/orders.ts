import type { ApiClient } from '../../../../src/tools/client/index.ts';
import { Deliveries } from './deliveries.ts';
import { DELETED, Ledger } from './ledger.ts';
import { type Contents, itemOf, keyOf, numeric, ORDERS_PER_CUSTOMER } from './tables.ts';
import { type Call, type Context, getItem, revise, scan } from './workload.ts';

const TableName = 'orders';
/** Half of the calls go to the newest orders, so that an item has several changes in quick succession. */
const RECENT = 500;

/** Orders are placed, updated and read. The oldest are deleted, so that the table keeps its size. */
export class Orders {
  readonly deliveries: Deliveries;
  /** The attributes that have a global index. */
  readonly indexed = new Set(['customer', 'depot']);
  writes = 0;
  readonly #context: Context;
  readonly #ledger: Ledger;
  #oldest = 0;
  #next: number;

  constructor(context: Context, contents: Contents) {
    this.#context = context;
    this.#ledger = new Ledger(contents, context.violations);
    this.deliveries = new Deliveries(contents.count, context.violations);
    this.#next = contents.count;
  }

  placeOrDelete(): Call {
    return this.#next - this.#oldest > this.#ledger.contents.count
      ? this.#delete(this.#oldest++)
      : this.#place(this.#next++);
  }

  update(): Call {
    const id = this.#draw();
    return this.#tracked(id, revise(this.#context.client, this.#ledger, id));
  }

  read(): Call {
    const id = this.#draw();
    if (this.#ledger.isBusy(id)) return undefined;
    return this.#ledger.read(id, () => getItem(this.#context.client, TableName, id));
  }

  query(): Call {
    return this.#context.client.query({
      TableName,
      IndexName: 'by-customer',
      KeyConditionExpression: 'customer = :customer',
      ExpressionAttributeValues: {
        ':customer': numeric(Math.floor(this.#draw() / ORDERS_PER_CUSTOMER)),
      },
    });
  }

  async verify(api: ApiClient): Promise<void> {
    const stored = await this.#ledger.checkTable(scan(api, TableName));
    for (const attribute of this.indexed)
      await this.#ledger.checkIndex(
        attribute,
        scan(api, TableName, { IndexName: `by-${attribute}` }),
        stored,
      );
    this.deliveries.checkEnd(stored);
  }

  #place(id: number): Call {
    const Item = itemOf(this.#ledger.contents, id, 1);
    const send = () => this.#context.client.putItem({ TableName, Item });
    return this.#tracked(id, this.#ledger.write(id, 1, send));
  }

  #delete(id: number): Call {
    if (this.#ledger.isBusy(id)) return undefined;
    const send = async () => {
      const input = { TableName, Key: keyOf(id), ReturnValues: 'ALL_OLD' } as const;
      this.#ledger.check(id, (await this.#context.client.deleteItem(input)).Attributes);
    };
    return this.#tracked(id, this.#ledger.write(id, DELETED, send));
  }

  #tracked(id: number, write: Call): Call {
    return write?.then(() => {
      this.writes += 1;
      this.deliveries.expect(id, this.#ledger.acknowledged.get(id));
    });
  }

  #draw(): number {
    const { random } = this.#context;
    const all = this.#next - this.#oldest;
    return this.#next - 1 - random.below(random.once(2) ? Math.min(RECENT, all) : all);
  }
}
