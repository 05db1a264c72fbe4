import { expect, test } from 'vitest';
import { Ignored } from '../../../src/tools/tables/ignored.ts';
import { tablesOfTemplate } from '../../../src/tools/tables/template.ts';

const table = (TableName?: unknown) => ({
  Type: 'AWS::DynamoDB::Table',
  Properties: { TableName },
});
const namesIn = (Resources: object) =>
  tablesOfTemplate(
    { body: { Resources }, parameters: {} },
    { ignored: new Ignored(), regions: undefined, extras: [] },
  ).map((one) => one['TableName']);

test('a name may refer to another table or to the id of the stack', () => {
  const joined = (part: unknown) => ({ 'Fn::Join': ['-', [part, 'old']] });
  const stack = { 'Fn::Select': [1, { 'Fn::Split': ['/', { Ref: 'AWS::StackId' }] }] };
  const tables = {
    DB: table(),
    Orders: table('orders'),
    A: table(joined({ Ref: 'Orders' })),
    B: table(joined({ Ref: 'DB' })),
    C: table(joined(stack)),
  };
  expect(namesIn(tables)).toEqual(['DB_', 'orders', 'orders-old', 'DB_-old', 'local-old']);
});

test('names that refer to each other are refused', () => {
  expect(() => namesIn({ A: table({ Ref: 'B' }), B: table({ Ref: 'A' }) })).toThrow(
    'depends on itself',
  );
});
