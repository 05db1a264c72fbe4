import { createSecureContext } from 'node:tls';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { withFailover } from '../../../../src/tools/failover/index.ts';
import { Prng } from '../../../../test/support/prng.ts';
import { configOf, TIMEOUTS } from '../../sick-node/applications.ts';
import type { Deployment } from '../deployment.ts';
import type { AccessKey, Region } from '../region.ts';
import type { Violations } from '../violations.ts';
import { Accounts } from './accounts.ts';
import { Campaigns } from './campaigns.ts';
import { Orders } from './orders.ts';
import { Products } from './products.ts';
import { Sessions } from './sessions.ts';
import type { Catalog } from './tables.ts';
import type { Call } from './workload.ts';

type Operation = readonly [weight: number, name: string, send: () => Call];

/** The application: its clients, and the mix of its calls. */
export class Shop {
  readonly orders: Orders;
  readonly accounts: Accounts;
  readonly sessions: Sessions;
  readonly products: Products;
  readonly campaigns: Campaigns;
  readonly #keys = new Map<Region, AccessKey>();
  readonly #random: Prng;
  readonly #mix: readonly Operation[];

  constructor(
    { main, remote }: Deployment,
    catalog: Catalog,
    seed: number,
    violations: Violations,
  ) {
    this.#random = new Prng(seed);
    const context = { client: this.#clientOf(main), random: this.#random, violations };
    this.orders = new Orders(context, catalog.orders);
    this.accounts = new Accounts(context, catalog.accounts);
    this.sessions = new Sessions(context, catalog.sessions, this.#clientOf(remote));
    this.products = new Products(context, catalog.products);
    this.campaigns = new Campaigns(context);
    const operations: Operation[] = [
      [10, 'place or delete an order', () => this.orders.placeOrDelete()],
      [15, 'update an order', () => this.orders.update()],
      [28, 'read an order', () => this.orders.read()],
      [10, 'query orders', () => this.orders.query()],
      [8, 'transfer', () => this.accounts.transfer()],
      [1, 'audit a branch', () => this.accounts.audit()],
      [5, 'refresh a session', () => this.sessions.refresh()],
      [2, 'contest a session', () => this.sessions.contest()],
      [5, 'open a session', () => this.sessions.openGuest()],
      [9, 'read a session', () => this.sessions.readGuest()],
      [2, 'update a product', () => this.products.update()],
      [2, 'search products', () => this.products.search()],
      [3, 'run a campaign', () => this.campaigns.step()],
    ];
    this.#mix = operations.flatMap((one) => Array.from({ length: one[0] }, () => one));
  }

  /** Reads the shop's key for a region, as after its rotation. */
  loadKey(region: Region): void {
    this.#keys.set(region, region.key('shop'));
  }

  /** Sends one call. */
  call(): { readonly name: string; readonly response: Promise<unknown> } {
    for (;;) {
      const [, name, send] = this.#mix[this.#random.below(this.#mix.length)] as Operation;
      const response = send();
      if (response) return { name, response };
    }
  }

  /** The size of the items that were written to tables with recovery. Apart from orders, they count with round upper bounds. */
  archivedBytes(orderBytes: number): number {
    const { orders, products, accounts, sessions } = this;
    return (
      orderBytes * orders.writes + 400 * products.writes + 50 * (accounts.writes + sessions.writes)
    );
  }

  #clientOf(region: Region): DynamoDB {
    this.loadKey(region);
    const client = new DynamoDB({
      ...configOf(region.first.endpoint),
      // The SDK asks again for credentials that are about to expire.
      credentials: () =>
        Promise.resolve({
          ...(this.#keys.get(region) as AccessKey),
          expiration: new Date(Date.now() + 60_000),
        }),
      // With `ca`, each new connection would parse the certificate again.
      requestHandler: {
        ...TIMEOUTS,
        httpsAgent: { secureContext: createSecureContext({ ca: region.ca }) },
      },
    });
    // The log of a failed call names its operation, since some calls of the mix have several.
    client.middlewareStack.add(
      (next, { commandName }) =>
        (args) =>
          next(args).catch((error: Error) => Promise.reject(Object.assign(error, { commandName }))),
      { step: 'initialize' },
    );
    return withFailover(client, { endpoints: region.members.map(({ endpoint }) => endpoint) });
  }
}
