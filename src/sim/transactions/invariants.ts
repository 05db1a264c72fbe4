import type { SimRandom } from '../random.ts';
import { drawSome } from '../random.ts';
import { type Address, addressOf, type Caller, type Item, N, type Workload } from './caller.ts';

/** Some items, transactions that change them, and what must hold for them at every moment. */
export interface Invariant {
  readonly promise: string;
  readonly items: readonly Address[];
  change(random: SimRandom): readonly object[];
  holds(items: readonly (Item | undefined)[]): boolean;
}

const CREDIT = 100;

/** Money goes from one account to another. Accounts begin at zero and may be overdrawn up to a limit. */
export function bank(accounts: number): Invariant {
  const items = Array.from({ length: accounts }, (_, i) => addressOf('account', i));
  return {
    promise: '[T2] money is conserved',
    items,
    change(random) {
      const [from, to] = drawSome(items, 2, random);
      const amount = 1 + random.below(CREDIT / 2);
      const UpdateExpression = 'ADD n :amount';
      const debit = {
        ConditionExpression: 'attribute_not_exists(n) OR n >= :least',
        ExpressionAttributeValues: { ':amount': N(-amount), ':least': N(amount - CREDIT) },
      };
      return [
        { Update: { ...from, UpdateExpression, ...debit } },
        {
          Update: { ...to, UpdateExpression, ExpressionAttributeValues: { ':amount': N(amount) } },
        },
      ];
    },
    holds(found) {
      const balances = found.map((item) => Number(item?.n?.N ?? 0));
      return balances.reduce((sum, one) => sum + one) === 0 && Math.min(...balances) >= -CREDIT;
    },
  };
}

/** Write skew: one of two may go on leave only while the other one is not. */
export function rota(name: string): Invariant {
  const items = [addressOf(name, 0), addressOf(name, 2)];
  return {
    promise: '[T1] a condition holds until its transaction ends',
    items,
    change(random) {
      const [own, other] = drawSome(items, 2, random) as [Address, Address];
      if (random.once(3)) return items.map((Delete) => ({ Delete }));
      const ConditionCheck = { ...other, ConditionExpression: 'attribute_not_exists(pk)' };
      return [put(own, 0), { ConditionCheck }];
    },
    holds: (found) => found.includes(undefined),
  };
}

/** One item comes and goes, and another one says whether it is there. */
export function guest(name: string): Invariant {
  const [item, sign] = [addressOf(name, 0), addressOf(name, 2)];
  let isThere = false;
  return {
    promise: '[T5] an item that is absent twice was not there in between',
    items: [item, sign],
    change() {
      isThere = !isThere;
      return isThere ? [put(item, 0), put(sign, 1)] : [{ Delete: item }, put(sign, 0)];
    },
    holds: ([found, said]) => (found !== undefined) === (said?.n?.N === '1'),
  };
}

function put({ TableName, Key }: Address, n: number): object {
  return { Put: { TableName, Item: { ...Key, n: N(n) } } };
}

/** Changes the items of an invariant, and checks it with every read. */
export class InvariantWorkload implements Workload {
  reads = 0;
  readonly #caller: Caller;
  readonly #invariant: Invariant;
  #fault: string | undefined;

  constructor(caller: Caller, invariant: Invariant) {
    this.#caller = caller;
    this.#invariant = invariant;
  }

  /** Two reads overlap with two changes, which come at once or one after the other. */
  async operate(random: SimRandom): Promise<void> {
    const change = () => this.#caller.transact(this.#invariant.change(random), random);
    const changes = random.once(2) ? [change(), change()] : [change().then(change)];
    await Promise.all([...changes, this.readAll(random), this.readAll(random)]);
  }

  async readAll(random: SimRandom): Promise<boolean> {
    const { items, holds, promise } = this.#invariant;
    const found = await this.#caller.readTogether(items, random);
    if (!found) return false;
    this.reads++;
    if (!holds(found)) this.#fault ??= `${promise}, but a read saw ${JSON.stringify(found)}`;
    return true;
  }

  faults(): readonly string[] {
    return this.#fault === undefined ? [] : [this.#fault];
  }
}
