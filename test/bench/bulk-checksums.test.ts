import { expect, test } from 'vitest';
import {
  addOrder,
  addPage,
  type Digest,
  emptyDigest,
  type Source,
} from '../../bench/bulk/large/checksums.ts';
import { type Order, Orders } from '../../bench/bulk/large/orders.ts';

const orders = new Orders(20);
const all = Array.from({ length: orders.count }, (_, position) => orders.at(position));
const [first, second, ...rest] = all as [Order, Order, ...Order[]];
const expected = { table: emptyDigest(), email: emptyDigest(), status: emptyDigest() };
for (const order of all) addOrder(expected, order);

/** The digest of a Scan that returns these orders in two pages. */
function scanned(source: Source, found: readonly Order[]): Digest {
  const digest = emptyDigest();
  const pageOf = (some: readonly Order[], more: string) =>
    `{"Items":[${some.map(({ json }) => json).join()}],"Count":${some.length}${more}}`;
  const key = { pk: { S: 'a' }, sk: { S: 'b' } };
  const continued = pageOf(found.slice(0, 7), `,"LastEvaluatedKey":${JSON.stringify(key)}`);
  expect(addPage(digest, source, continued)).toEqual(key);
  expect(addPage(digest, source, pageOf(found.slice(7), ''))).toBeUndefined();
  return digest;
}

test.each(['table', 'email', 'status'] as const)('the digest of %s notices faults', (source) => {
  expect(scanned(source, all.toReversed())).toEqual(expected[source]);
  const faults = {
    'a missing order': [second, ...rest],
    'a repeated order': [first, ...all],
    'one order in place of another': [second, second, ...rest],
    'another version of an order': [orders.at(0, true), second, ...rest],
  };
  for (const [fault, found] of Object.entries(faults))
    expect(scanned(source, found), fault).not.toEqual(expected[source]);
});
