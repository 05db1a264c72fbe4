import type { DynamoDB } from '@aws-sdk/client-dynamodb';
import type { ApiClient } from '../../../../src/tools/client/index.ts';
import { until } from '../../../systems/system.ts';
import { Ledger } from './ledger.ts';
import { type Contents, keyOf, numeric } from './tables.ts';
import { type Call, type Context, getItem, revise, scan } from './workload.ts';

const TableName = 'sessions';
const GUEST_SECONDS = 20;
/** A guest's session is read back when it has this long to live. */
const RETURN_SECONDS = 10;
const CONTESTED = 5;

/**
 * A global table that both regions write. The loaded sessions belong to customers, and each is refreshed in one region. Those with higher
 * ids belong to guests, and expire. Those with negative ids are overwritten in both regions, so that writes conflict.
 */
export class Sessions {
  /** Set while the only node of the second region is upgraded. The shop then sends it nothing. */
  isRemoteClosed = false;
  writes = 0;
  readonly #context: Context;
  readonly #remote: DynamoDB;
  readonly #ledger: Ledger;
  /** The expiry of each guest's session that has not been read back, oldest first. */
  readonly #guests = new Map<number, number>();
  #next: number;

  constructor(context: Context, contents: Contents, remote: DynamoDB) {
    this.#context = context;
    this.#remote = remote;
    this.#ledger = new Ledger(contents, context.violations);
    this.#next = contents.count;
  }

  refresh(): Call {
    const id = this.#context.random.below(this.#ledger.contents.count);
    return this.#write(id, (client) => revise(client, this.#ledger, id));
  }

  contest(): Call {
    const { random } = this.#context;
    const Item = { ...keyOf(-1 - random.below(CONTESTED)), cart: numeric(random.uint32()) };
    return this.#write(random.below(2), (client) => client.putItem({ TableName, Item }));
  }

  openGuest(): Call {
    const [id, expires] = [this.#next++, Math.ceil(Date.now() / 1000) + GUEST_SECONDS];
    return this.#write(id, async (client) => {
      await client.putItem({ TableName, Item: { ...keyOf(id), expires: numeric(expires) } });
      this.#guests.set(id, expires);
    });
  }

  readGuest(): Call {
    for (const [id, expires] of this.#guests) {
      const secondsLeft = () => expires - Date.now() / 1000;
      const client = this.#homeOf(id);
      if (!client || secondsLeft() > RETURN_SECONDS) break;
      this.#guests.delete(id);
      if (secondsLeft() <= 0) continue;
      return getItem(client, TableName, id).then((item) => {
        if (!item && secondsLeft() > 0)
          this.#context.violations.add('expiry', `session ${id} is gone ${secondsLeft()} s early`);
      });
    }
    return undefined;
  }

  /** Checks the replica of one region. */
  async verify(api: ApiClient): Promise<void> {
    const { count } = this.#ledger.contents;
    const between = (first: number, last: number) =>
      scan(api, TableName, {
        FilterExpression: 'id BETWEEN :first AND :last',
        ExpressionAttributeValues: { ':first': numeric(first), ':last': numeric(last) },
      });
    await this.#ledger.checkTable(between(0, count - 1), 'regions');
    const haveExpired = async () =>
      (await between(count, this.#next)[Symbol.asyncIterator]().next()).done === true;
    await this.#context.violations.attempt('expiry', () =>
      until('the sessions of all guests have expired', haveExpired, {
        attempts: 3 * GUEST_SECONDS,
        pauseMs: 1000,
      }),
    );
  }

  #write(id: number, send: (client: DynamoDB) => Call): Call {
    const client = this.#homeOf(id);
    const call = client && send(client);
    if (call) this.writes += 1;
    return call;
  }

  #homeOf(id: number): DynamoDB | undefined {
    if (id % 2 === 0) return this.#context.client;
    return this.isRemoteClosed ? undefined : this.#remote;
  }
}
