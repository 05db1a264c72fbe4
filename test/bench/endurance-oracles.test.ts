import { expect, test } from 'vitest';
import { Books, BRANCH_SIZE } from '../../bench/soak/endurance/shop/books.ts';
import { Deliveries } from '../../bench/soak/endurance/shop/deliveries.ts';
import { DELETED, Ledger, Revisions } from '../../bench/soak/endurance/shop/ledger.ts';
import {
  catalogOf,
  type Item,
  itemOf,
  keyOf,
  numeric,
  OPENING_BALANCE,
} from '../../bench/soak/endurance/shop/tables.ts';
import { Violations } from '../../bench/soak/endurance/violations.ts';

const ORDERS = { ...catalogOf(1, 300).orders, count: 2 };
const order = (id: number, revision: number) => itemOf(ORDERS, id, revision);
const succeed = () => Promise.resolve();
const timeOut = () => Promise.reject(new Error('timeout'));

async function foundBy(check: (violations: Violations) => unknown): Promise<string> {
  const violations = new Violations(() => {});
  await check(violations);
  return Object.keys(violations.counts).sort().join();
}

test.each<[string, Item[], string]>([
  ['all acknowledged writes', [order(0, 2), order(2, 1)], ''],
  ['a failed write that took effect', [order(0, 2), order(2, 2)], ''],
  ['a failed write that took effect twice', [order(0, 2), order(2, 3)], 'writes'],
  ['a lost update', [order(0, 1), order(2, 1)], 'writes'],
  ['a repeated update', [order(0, 3), order(2, 1)], 'writes'],
  ['a lost put', [order(0, 2)], 'writes'],
  ['a lost delete', [order(0, 2), order(1, 1), order(2, 1)], 'writes'],
  ['an item that nobody wrote', [order(0, 2), order(2, 1), order(9, 1)], 'writes'],
  ['a duplicate item', [order(0, 2), order(2, 1), order(2, 1)], 'writes'],
  ['an altered item', [{ ...order(0, 2), note: { S: '' } }, order(2, 1)], 'writes'],
])('the ledger judges a table with %s', async (_, items, expected) => {
  const found = await foundBy(async (violations) => {
    const ledger = new Ledger(ORDERS, violations);
    await ledger.write(0, 2, succeed);
    await ledger.write(1, DELETED, succeed);
    await ledger.write(2, 1, succeed);
    await expect(ledger.write(2, 2, timeOut)).rejects.toThrow('timeout');
    await ledger.checkTable(items);
  });
  expect(found).toBe(expected);
});

test('the ledger finds a stale read', async () => {
  const found = await foundBy(async (violations) => {
    const ledger = new Ledger(ORDERS, violations);
    await ledger.write(0, 2, succeed);
    await ledger.read(0, async () => order(0, 1));
  });
  expect(found).toBe('writes');
});

const entry = (id: number, revision = 1) => ({
  ...keyOf(id),
  revision: numeric(revision),
  coupon: numeric(id),
});

test.each<[string, Item[], string]>([
  ['the right', [entry(0)], ''],
  ['a missing', [], 'indexes'],
  ['an outdated', [entry(0, 2)], 'indexes'],
  ['a duplicate', [entry(0), entry(0)], 'indexes'],
  ['an orphaned', [entry(0), entry(10)], 'indexes'],
])('the ledger judges a sparse index with %s entry', async (_, entries, expected) => {
  const found = await foundBy((violations) =>
    new Ledger(ORDERS, violations).checkIndex('coupon', entries, new Revisions(2)),
  );
  expect(found).toBe(expected);
});

// Each pair of digits is the revision before and after a change, with 0 for no item.
test.each([
  ['01 12 23 30', ''],
  ['01 12 01 12 23 30 30', ''],
  ['01 23 30', 'trigger'],
  ['01 23 12 30', 'trigger'],
  ['01 13 30', 'trigger'],
  ['01 12 23', 'trigger'],
  ['', 'trigger'],
])('the deliveries "%s" of an order that came and went are judged', async (records, expected) => {
  const found = await foundBy((violations) => {
    const deliveries = new Deliveries(0, violations);
    deliveries.expect(0, 1);
    for (const [, from, to] of records.matchAll(/(\d)(\d)/g)) {
      deliveries.receive({
        Keys: keyOf(0),
        ...(from !== '0' && { OldImage: order(0, Number(from)) }),
        ...(to !== '0' && { NewImage: order(0, Number(to)) }),
      });
    }
    deliveries.checkEnd(new Revisions());
  });
  expect(found).toBe(expected);
});

test.each([
  [1, 1, ''],
  [2, 2, ''],
  [0, 0, 'restores'],
  [3, 3, 'restores'],
  [2, 1, 'balances'],
])(
  '%i debits and %i credits are judged for a time during the second transfer',
  async (debits, credits, expected) => {
    const found = await foundBy(async (violations) => {
      const books = new Books(BRANCH_SIZE, violations);
      const transfer = () =>
        books
          .post(
            [
              [0, -1],
              [1, 1],
            ],
            succeed,
          )
          .then(() => books.snapshot());
      const [before, after] = [await transfer(), await transfer()];
      await transfer();
      const items = Array.from({ length: BRANCH_SIZE }, (_, id) => {
        const change = [-debits, credits][id] ?? 0;
        return {
          ...keyOf(id),
          revision: numeric(1 + Math.abs(change)),
          balance: numeric(OPENING_BALANCE + change),
        };
      });
      await books.checkTable(items, 'restores', before, after);
    });
    expect(found).toBe(expected);
  },
);
