import { OK } from '../../../load/client.ts';
import { KB, NOISY, nestedMaps } from '../requests.ts';
import type { Row } from '../scene.ts';

const FAILED = 'ConditionalCheckFailedException';
/** The error of an expression that exceeds the budget. */
const REFUSED = 'ValidationException';
const RESPONSE_MS = 1000;
/** Two maps or one string fill most of an item. */
const MAP_BYTES = 190 * KB;
const STRING_BYTES = 390 * KB;

interface Case {
  readonly name: string;
  /** The partition key of its item. */
  readonly key: string;
  readonly expression: string;
  readonly values?: object;
  /** Whether it is so plain that no budget may refuse it. */
  readonly isPlain?: boolean;
}

function repeated(term: string, times: number, separator: string): string {
  return Array.from({ length: times }, () => term).join(separator);
}

/** The string is all `a`, so that this almost matches at each position. */
const NEEDLE = { ':part': { S: `${'a'.repeat(30)}b${'a'.repeat(30)}` } };

/** No term decides its expression early. An expression has at most 300 operators and 4 KB, and IN has at most 100 operands. */
const CASES: readonly Case[] = [
  { name: '1 comparison', key: 'equal', expression: 'original = duplicate', isPlain: true },
  {
    name: '150 comparisons',
    key: 'equal',
    expression: repeated('original = duplicate', 150, ' AND '),
  },
  {
    name: '400 in IN',
    key: 'unequal',
    expression: repeated(`original IN (${repeated('duplicate', 100, ',')})`, 4, ' OR '),
  },
  {
    name: '1 contains',
    key: 'string',
    expression: 'contains(letters, :part)',
    values: NEEDLE,
    isPlain: true,
  },
  {
    name: '150 contains',
    key: 'string',
    expression: repeated('contains(letters,:part)', 150, ' OR '),
    values: NEEDLE,
  },
];

export const expressions: Row = {
  name: 'expressions',
  input:
    'conditions and filters of 4 KB compare large maps hundreds of times, or have 150 contains on a long string',
  async play(scene) {
    await scene.createTable(NOISY);
    const original = nestedMaps(MAP_BYTES);
    for (const Item of [
      { pk: { S: 'equal' }, original, duplicate: original },
      { pk: { S: 'unequal' }, original, duplicate: nestedMaps(MAP_BYTES, 2) },
      { pk: { S: 'string' }, letters: { S: 'a'.repeat(STRING_BYTES) } },
    ])
      await scene.must('PutItem', { TableName: NOISY, Item });
    await scene.startQuiet();

    let [slowest, inconsistent] = [0, 0];
    for (const each of CASES) {
      for (const { use, operation, parameters } of requestsOf(each)) {
        const errors = each.isPlain ? [FAILED] : [FAILED, REFUSED];
        const tally = scene.tally(`${use}, ${each.name}`, ...errors);
        for (const port of scene.cluster.ports)
          await scene.insist(tally, port, operation, parameters);
        slowest = Math.max(slowest, tally.slowest());
        const isConsistent = [OK, ...errors].some(
          (kind) => tally.count(kind) === scene.cluster.ports.length,
        );
        if (!isConsistent) inconsistent++;
      }
    }
    scene.targets.atMost('slowest response to an expression', slowest, RESPONSE_MS, 'ms');
    scene.checks.atMost('expressions without the same result through all nodes', inconsistent, 0);
  },
};

function requestsOf({ key, expression, values }: Case) {
  const condition = {
    TableName: NOISY,
    Key: { pk: { S: key } },
    UpdateExpression: 'ADD n :one',
    ConditionExpression: expression,
    ExpressionAttributeValues: { ...values, ':one': { N: '1' } },
  };
  const filter = {
    TableName: NOISY,
    KeyConditionExpression: 'pk = :pk',
    FilterExpression: expression,
    ExpressionAttributeValues: { ...values, ':pk': { S: key } },
    Select: 'COUNT',
  };
  return [
    { use: 'condition', operation: 'UpdateItem', parameters: condition },
    { use: 'filter', operation: 'Query', parameters: filter },
  ];
}
