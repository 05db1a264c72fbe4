import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  type HintedAttribute,
  type HintedRange,
  hintText,
  parseHint,
  type RouteHint,
} from '../../../src/base/hints/index.ts';
import {
  encodeKeyValue,
  globalPartition,
  hashToHex,
  parseAttributeValue,
} from '../../../src/state/item/index.ts';
import { KeyRouter, type PoolMember } from '../../../src/tools/client/index.ts';
import { keyHash } from '../../../src/tools/client/routes/key-hash.ts';
import { isRouted, requestKeys } from '../../../src/tools/client/routes/request-keys.ts';
import { RANGES_MAX, RouteCache } from '../../../src/tools/client/routes/route-cache.ts';

type Value = Partial<Record<HintedAttribute['type'], string | Uint8Array>>;

const PAGE = readFileSync('docs/internals/routing.md', 'utf8');
const KEY = [{ name: 'pk', type: 'S' }] as const;
const hex = (value: number) => value.toString(16).padStart(16, '0');

function hashInClient(values: readonly Value[]): string | undefined {
  const key = values.map((value, i) => ({ name: `${i}`, type: Object.keys(value)[0] }));
  return keyHash(key as HintedAttribute[], (name) => values[Number(name)]);
}

/** Undefined if a node refuses a value. */
function keyInNode(values: readonly Value[]) {
  const parsed = values.map((value) => parseAttributeValue(value));
  const encoded = parsed.flatMap((one) => (one.ok ? [encodeKeyValue(one.value)] : []));
  if (encoded.length < values.length) return undefined;
  const { partition, hash } = globalPartition(encoded);
  return { bytes: Buffer.from(partition).toString('hex'), hash: hashToHex(hash) };
}

describe('the hash of a key', () => {
  test('is that of the vectors in the manual, in nodes and clients', () => {
    const rows = [...PAGE.matchAll(/^\| `([[{].*)` \| `(\w+)` \| `(\w{16})` \|$/gm)];
    expect(rows).toHaveLength(13);
    for (const [, json = '', bytes, hash] of rows) {
      const values = [JSON.parse(json)].flat();
      expect(keyInNode(values), json).toEqual({ bytes, hash });
      expect(hashInClient(values), json).toBe(hash);
    }
  });

  test('is the same in both for every type and spelling', async () => {
    const number = fc.stringMatching(/^[+-]?(\d{1,20}\.?\d{0,20}|\.\d{1,9})([eE][+-]?\d{1,2})?$/);
    const units = fc.array(fc.integer({ min: 0, max: 0xffff }), { minLength: 1 });
    const value = fc.oneof(
      fc.record({ N: number }),
      fc.record({ S: units.map((all) => String.fromCharCode(...all)) }),
      fc.record({ S: fc.constantFrom('\0', 'a\ud800', '\udc00\ud83d⛵', 'x'.repeat(2048)) }),
      fc.record({ B: fc.base64String({ minLength: 4 }).map((text) => btoa(atob(text))) }),
    );
    await fc.assert(
      fc.property(fc.array(value, { minLength: 1, maxLength: 4 }), (values) => {
        const expected = keyInNode(values);
        fc.pre(expected !== undefined);
        expect(hashInClient(values)).toBe(expected.hash);
      }),
      { numRuns: 500 },
    );
    expect(hashInClient([{ B: Uint8Array.of(0, 255, 16) }])).toBe(hashInClient([{ B: 'AP8Q' }]));
    expect(hashInClient([{ N: 'twelve' }])).toBeUndefined();
  });
});

describe('the keys of a request', () => {
  const valuesIn = (operation: string, input: object) =>
    requestKeys(operation, input)?.keys.map(({ table, index, attributeOf }) => [
      index ? `${table}/${index}` : table,
      attributeOf('pk'),
    ]);
  const [a, b] = [{ S: 'a' }, { S: 'b' }];
  const TableName = 'arn:aws:dynamodb:local:000000000000:table/Orders';

  test.each([
    'pk = :a',
    '#p=:a AND sk <= :b',
    'sk >= :b and ( :a = #p )',
    '((pk) = (:a)) AND begins_with(sk, :b)',
    'xpk = :b AND pk\n=\t:a',
    '#pk = :b AND pk = :a',
  ])('are found in the key condition %j', (KeyConditionExpression) => {
    const input = {
      TableName,
      IndexName: 'byDay',
      KeyConditionExpression,
      ExpressionAttributeNames: { '#p': 'pk', '#pk': 'sk' },
      ExpressionAttributeValues: { ':a': a, ':b': b },
    };
    expect(valuesIn('Query', input)).toEqual([['Orders/byDay', a]]);
  });

  test('are not looked for in the text of an operation that has none', () => {
    const routed = ['Query', 'BatchGetItem', 'Scan', 'GetRecords', 'constructor'].filter((name) =>
      isRouted(`DynamoDB_20120810.${name}`),
    );
    expect(routed).toEqual(['Query', 'BatchGetItem']);
  });

  test('are searched for in linear time', () => {
    const input = { TableName, KeyConditionExpression: 'a'.repeat(4_000_000) };
    expect(valuesIn('Query', input)).toEqual([['Orders', undefined]]);
  });

  test('are found in legacy conditions, transactions and batches, in their order', () => {
    const KeyConditions = { pk: { ComparisonOperator: 'EQ', AttributeValueList: [a] } };
    expect(valuesIn('Query', { TableName, KeyConditions })).toEqual([['Orders', a]]);
    const both = [
      ['Orders', a],
      ['Ships', b],
    ];
    const TransactItems = [
      { Update: undefined, Put: { TableName, Item: { pk: a } } },
      { ConditionCheck: { TableName: 'Ships', Key: { pk: b } } },
    ];
    expect(valuesIn('TransactWriteItems', { TransactItems })).toEqual(both);
    const writes = {
      [TableName]: [{ PutRequest: { Item: { pk: a } } }],
      Ships: [{ DeleteRequest: { Key: { pk: b } } }],
    };
    expect(valuesIn('BatchWriteItem', { RequestItems: writes })).toEqual(both);
    const reads = { Orders: { Keys: [{ pk: a }] }, Ships: { Keys: [{ pk: b }] } };
    expect(valuesIn('BatchGetItem', { RequestItems: reads })).toEqual(both);
  });
});

describe('a hint', () => {
  const hintOf = (id: number, ranges: readonly HintedRange[], version = 'v1'): RouteHint => ({
    id,
    key: KEY,
    routes: [{ version, nodes: ['n1', 'n2', 'n3'], ranges }],
  });

  test('is ASCII, and is refused unless it has the form of the manual', () => {
    const example = JSON.parse(/```json\n([^`]*)```/.exec(PAGE)?.[1] ?? '');
    const hint = { ...example, key: [{ name: 'größe\r\n\u007f⛵', type: 'N' }] };
    expect(hintText(hint)).toMatch(/^[ -~]+$/);
    expect(parseHint(hintText(hint))).toEqual(hint);
    const wrong = [
      null,
      { ...hint, key: [] },
      { ...hint, routes: [null] },
      hintOf(1, [[hex(2), hex(1)]]),
      hintOf(1, [['1', '']]),
      hintOf(1, [[hex(0), '']], 'a\r\nb: c'),
    ];
    for (const one of wrong) expect(parseHint(JSON.stringify(one))).toBeUndefined();
  });

  test('replaces the ranges that it overlaps, and all those of an earlier table', async () => {
    const range = fc.uniqueArray(fc.nat(20), { minLength: 2, maxLength: 2 });
    await fc.assert(
      fc.property(fc.array(fc.tuple(range, fc.nat(9))), (steps) => {
        const cache = new RouteCache();
        let model: { start: number; end: number; id: number; version: string }[] = [];
        for (const [i, [bounds, draw]] of steps.entries()) {
          const [start, end] = [Math.min(...bounds), Math.max(...bounds)];
          const added = { start, end, id: Number(draw === 0), version: `v${i}` };
          cache.learn('T', hintOf(added.id, [[hex(start), end === 20 ? '' : hex(end)]], `v${i}`));
          const kept = model.filter((one) => one.end <= start || one.start >= end);
          model = [...kept.filter(({ id }) => id === added.id), added];
        }
        for (let hash = 0; hash < 20; hash++) {
          const expected = model.find(({ start, end }) => start <= hash && hash < end);
          expect(cache.get('T')?.routeOf(hex(hash))?.version).toBe(expected?.version);
        }
      }),
    );
  });

  test('pushes the oldest tables out of a full cache', () => {
    const cache = new RouteCache();
    const names = Array.from({ length: RANGES_MAX }, (_, i) => `T${i}`);
    for (const name of names) cache.learn(name, hintOf(1, [[hex(0), '']]));
    expect(names.filter((name) => cache.get(name))).toEqual(names.slice(RANGES_MAX / 2));
  });
});

describe('the plan of a request', () => {
  const MEMBERS = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'].map(
    (name, i) => ({ entry: { name, zone: 'abcabc'[i] } }) as PoolMember,
  );
  /** The hash of the first key is in the lower half, and that of the second one in the upper half. */
  const [low, high] = [{ pk: { S: 'a' } }, { pk: { S: 'USER#0001' } }];
  const HINT = hintText({
    id: 1,
    key: KEY,
    routes: [
      { version: 'low', nodes: ['n1', 'n2', 'n3'], ranges: [[hex(0), '8000000000000000']] },
      { version: 'high', nodes: ['n5', 'n3', 'n4'], ranges: [['8000000000000000', '']] },
    ],
  });

  function taught(zone?: string) {
    const router = new KeyRouter({ zone });
    const first = router.plan('DynamoDB_20120810.GetItem', { TableName: 'Orders', Key: low });
    expect(first.header).toBe('none');
    first.learn?.(HINT);
    return (operation: string, input: object, ...without: readonly string[]) => {
      const { header, affinity = () => 0 } = router.plan(operation, input);
      const left = MEMBERS.filter(({ entry }) => !without.includes(entry?.name ?? ''));
      const most = Math.max(...left.map(affinity));
      const best = left
        .filter((member) => affinity(member) === most)
        .map(({ entry }) => entry?.name);
      return `${header}: ${best.join(' ')}`;
    };
  }

  test('[FO5] prefers the leader for writes, any replica for reads, and then the own zone', () => {
    const [anywhere, inB] = [taught(), taught('b')];
    const item = { TableName: 'Orders', Key: low };
    expect(anywhere('DeleteItem', item)).toBe('low: n1');
    expect(anywhere('DeleteItem', item, 'n1')).toBe('low: n2 n3');
    expect(anywhere('GetItem', { ...item, ConsistentRead: true })).toBe('low: n1 n2 n3');
    expect(inB('DeleteItem', item)).toBe('low: n1');
    expect(inB('GetItem', { ...item, ConsistentRead: true })).toBe('low: n2');
    expect(inB('GetItem', item, 'n2')).toBe('low: n1 n3');
    expect(inB('Scan', item)).toBe('undefined: n2 n5');
  });

  test('[FO5] sends a batch to the node that leads most of its keys, and asks about each table in turn', () => {
    const planOf = taught();
    const Orders = [low, high, high].map((Item) => ({ PutRequest: { Item } }));
    expect(planOf('BatchWriteItem', { RequestItems: { Orders } })).toBe('low: n5');
    const RequestItems = { Orders, Ships: Orders };
    expect(planOf('BatchWriteItem', { RequestItems })).toBe('none Ships: n5');
    const Keys = [low, high];
    expect(planOf('BatchGetItem', { RequestItems: { Orders: { Keys } } })).toBe('low: n3');
  });

  test('is made for any input', async () => {
    const planOf = taught();
    const names = ['Key', 'Item', 'RequestItems', 'Orders', 'Keys', 'TransactItems', 'pk', 'S'];
    const key = fc.constantFrom(...names, 'KeyConditions', 'KeyConditionExpression');
    const operation = fc.constantFrom(
      ...['PutItem', 'Query', 'TransactGetItems', 'BatchWriteItem', 'BatchGetItem'],
    );
    await fc.assert(
      fc.property(operation, fc.object({ key, maxDepth: 4 }), (name, input) => {
        expect(planOf(name, { TableName: 'Orders', ...input })).toMatch(/^(none|low|high|undef)/);
      }),
    );
  });
});
