import type { Oracle, Violations } from '../violations.ts';
import type { Items } from './ledger.ts';
import { type Item, numberIn, OPENING_BALANCE } from './tables.ts';

/** Money moves only between the accounts of one branch, so that one transaction can read all of it. */
export const BRANCH_SIZE = 10;

export type Posting = readonly [account: number, amount: number];

interface Account {
  /** Its revision after all transfers that were sent, and after those that were acknowledged. */
  sent: number;
  acknowledged: number;
  balance: number;
}

/** Knows what the accounts must contain. Transfers may contend for an account, and each increments its revision. */
export class Books {
  readonly #accounts: readonly Account[];
  readonly #violations: Violations;

  constructor(count: number, violations: Violations) {
    this.#accounts = Array.from({ length: count }, () => ({
      sent: 1,
      acknowledged: 1,
      balance: OPENING_BALANCE,
    }));
    this.#violations = violations;
  }

  async post(postings: readonly Posting[], send: () => Promise<unknown>): Promise<void> {
    for (const [id] of postings) (this.#accounts[id] as Account).sent += 1;
    await send();
    for (const [id, amount] of postings) {
      const account = this.#accounts[id] as Account;
      account.acknowledged += 1;
      account.balance += amount;
    }
  }

  snapshot(): readonly Account[] {
    return this.#accounts.map((account) => ({ ...account }));
  }

  checkBranch(accounts: readonly (Item | undefined)[]): void {
    const sum = accounts.reduce((total, item) => total + numberIn(item, 'balance'), 0);
    if (sum !== BRANCH_SIZE * OPENING_BALANCE)
      this.#violations.add('balances', `a branch has ${sum}: ${JSON.stringify(accounts)}`);
  }

  /** The table must show an instant between two snapshots, or by default the present. */
  async checkTable(
    items: Items,
    oracle: Oracle = 'writes',
    before = this.#accounts,
    after = before,
  ): Promise<void> {
    const stored: Item[] = [];
    for await (const item of items) stored[numberIn(item, 'id')] = item;
    for (const [id, { acknowledged, balance }] of before.entries()) {
      const { sent } = after[id] as Account;
      const revision = numberIn(stored[id], 'revision');
      const isRight =
        revision === acknowledged
          ? numberIn(stored[id], 'balance') === balance
          : revision > acknowledged && revision <= sent;
      if (!isRight) {
        const expected = `${balance} at revision ${acknowledged}, or a revision up to ${sent}`;
        this.#violations.add(
          oracle,
          `account ${id} is ${JSON.stringify(stored[id])} instead of ${expected}`,
        );
      }
      if (id % BRANCH_SIZE === 0) this.checkBranch(stored.slice(id, id + BRANCH_SIZE));
    }
  }
}
