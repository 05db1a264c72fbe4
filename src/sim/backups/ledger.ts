import { type Requests, requestOf } from '../clients/requests.ts';
import { attributeDefinitions, indexDefinition, keySchema } from '../definitions.ts';
import type { SimRandom } from '../random.ts';

/** An item of the ledger's tables, as JSON has it. */
export interface LedgerItem {
  readonly pk: { readonly S: string };
  readonly n: { readonly N: string };
}

/** When a write was sent, and when it was acknowledged, in milliseconds of virtual time. */
interface Write {
  readonly sentAt: number;
  ackedAt?: number;
  /** The process that has acknowledged it at its first attempt. */
  by?: string | undefined;
}

export const LEDGER_TABLES = ['ledger-a', 'ledger-b'] as const;
const ACCOUNTS = 6;
const CHAINS = 3;
/** A chain writes to this many items in turn, and deletes them in its next round. */
const LINKS = 5;

/**
 * Writes whose every consistent state can be recognized. Transfers between accounts of two tables conserve money. Each chain sends one write
 * after the other to items all over both tables, so that a state must be what some beginning of the chain leaves.
 */
export class Ledger {
  readonly #requests: Pick<Requests, 'send'>;
  readonly #now: () => number;
  readonly #chains: Write[][] = Array.from({ length: CHAINS }, () => []);
  /** A chain ends with a write whose outcome is not known, since that may take effect at any time. Another one takes its place. */
  readonly #idle = this.#chains.map((_, chain) => chain);

  constructor(requests: Pick<Requests, 'send'>, now: () => number) {
    this.#requests = requests;
    this.#now = now;
  }

  async transfer(random: SimRandom): Promise<void> {
    const from = random.below(ACCOUNTS);
    const amount = 1 + random.below(100);
    const add = (account: number, n: number) => ({
      Update: {
        TableName: LEDGER_TABLES[account % 2],
        Key: { pk: { S: `account ${account}` } },
        UpdateExpression: 'ADD n :n',
        ExpressionAttributeValues: { ':n': { N: `${n}` } },
      },
    });
    const TransactItems = [
      add(from, -amount),
      add((from + 1 + random.below(ACCOUNTS - 1)) % ACCOUNTS, amount),
    ];
    await this.#requests.send(requestOf('TransactWriteItems', { TransactItems }), random);
  }

  /** Sends the next write of a chain. Chains with an even number stay with one machine if `via` is given. */
  async extend(random: SimRandom, via: string | undefined): Promise<void> {
    const chain = this.#idle.shift();
    if (chain === undefined) return;
    const writes = this.#chains[chain] as Write[];
    const { table: TableName, pk, n } = linkOf(chain, writes.length);
    const key = { pk: { S: pk } };
    const [kind, member] =
      n === undefined
        ? ['Delete', { TableName, Key: key }]
        : ['Put', { TableName, Item: { ...key, n: { N: `${n}` } } }];
    const request = random.once(4)
      ? requestOf('TransactWriteItems', { TransactItems: [{ [kind]: member }] })
      : requestOf(`${kind}Item`, member);
    const write: Write = { sentAt: this.#now() };
    writes.push(write);
    const ending = await this.#requests.send(
      { ...request, via: chain % 2 === 0 ? via : undefined, attemptsMax: 1 },
      random,
    );
    if (ending === 'unknown') {
      this.#idle.push(this.#chains.push([]) - 1);
      return;
    }
    if (ending === 'refused' || ending.error) writes.pop();
    else Object.assign(write, { ackedAt: this.#now(), by: ending.by.life });
    this.#idle.push(chain);
  }

  /**
   * Returns the violations in a snapshot of both tables. A backup must lie between the times `from` and `to`. A point in time has
   * none, and keeps the order only of writes through one process.
   */
  faults(
    items: readonly LedgerItem[],
    bounds?: { readonly from: number; readonly to: number },
  ): string[] {
    const values = new Map(items.map(({ pk, n }) => [pk.S, Number(n.N)]));
    const money = [...values].reduce((sum, [pk, n]) => sum + (pk.startsWith('account') ? n : 0), 0);
    const faults = money === 0 ? [] : [`[P3] the accounts add up to ${money}`];
    for (const [chain, writes] of this.#chains.entries()) {
      if (!bounds && new Set(writes.map(({ by }) => by)).size > 1) continue;
      const least = bounds
        ? writes.filter(({ ackedAt }) => ackedAt !== undefined && ackedAt < bounds.from).length
        : 0;
      const most = bounds
        ? writes.filter(({ sentAt }) => sentAt <= bounds.to).length
        : writes.length;
      const found = Array.from({ length: LINKS }, (_, link) => values.get(linkOf(chain, link).pk));
      const state: (number | undefined)[] = found.map(() => undefined);
      let isPossible = false;
      for (let count = 0; count <= most && !isPossible; count++) {
        isPossible = count >= least && state.every((n, link) => n === found[link]);
        state[count % LINKS] = linkOf(chain, count).n;
      }
      if (!isPossible)
        faults.push(
          `[${bounds ? 'P2' : 'P5'}] chain ${chain} shows ${found.join()}, which none of its first ${least} to ${most} writes leave`,
        );
    }
    return faults;
  }
}

/** The write with this number. Without `n` it deletes its item. The first link is never deleted, so that no two states are equal. */
function linkOf(chain: number, number: number) {
  const link = number % LINKS;
  const deletes = link > 0 && Math.floor(number / LINKS) % 2 === 1;
  return {
    table: LEDGER_TABLES[(chain + link) % 2],
    pk: `chain ${chain} link ${link}`,
    n: deletes ? undefined : number,
  };
}

/** The parameters of CreateTable. Only the first table of the ledger has an index. */
export function definitionFor(TableName: string): object {
  const hasIndex = TableName === LEDGER_TABLES[0];
  return {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: keySchema(['pk']),
    AttributeDefinitions: attributeDefinitions({ pk: 'S', ...(hasIndex && { n: 'N' }) }),
    ...(hasIndex && { GlobalSecondaryIndexes: [indexDefinition('by-n', ['n'])] }),
  };
}

/** The items in a form that can be compared and shown. */
export function itemsText(items: readonly LedgerItem[]): string {
  return items
    .map(({ pk, n }) => `${pk.S}=${n.N}`)
    .sort()
    .join();
}
