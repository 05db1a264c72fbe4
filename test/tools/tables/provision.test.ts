import { expect, test } from 'vitest';
import { localClient } from '../../../src/tools/tables/local-client.ts';
import { createTables } from '../../../src/tools/tables/provision.ts';
import { vectorIndex, vectorTable } from '../../support/vectors.ts';

/** Creates a table with one item on a node whose first responses are these errors. Resolves with the operations that were called. */
async function operationsAfter(errors: readonly string[]): Promise<string[]> {
  const called: string[] = [];
  const api = localClient(async (target) => {
    const error = errors[called.length];
    called.push(target.replace(/.*\./, ''));
    const output = error ? { __type: error } : { Table: { TableStatus: 'ACTIVE' } };
    return { status: error ? 400 : 200, text: JSON.stringify(output) };
  });
  const table = {
    name: 'ships',
    input: { TableName: 'ships' },
    items: [{ pk: { S: 'a' } }],
    timeToLive: undefined,
  };
  await createTables([api], [table], () => {});
  return called;
}

test('a table that a client creates at the same moment is not filled', async () => {
  const errors = ['ResourceNotFoundException', 'ResourceInUseException'];
  expect(await operationsAfter(errors)).not.toContain('PutItem');
});

test('a table is filled if its creation had to be repeated', async () => {
  const errors = ['ResourceNotFoundException', 'InternalServerError', 'ResourceInUseException'];
  expect(await operationsAfter(errors)).toContain('PutItem');
});

test.each([
  [{}, 0],
  [{ Dimensions: 3 }, 1],
  [{ Projection: { ProjectionType: 'KEYS_ONLY' } }, 1],
])('a table that exists is reported if its vector index differs by %j', async (change, count) => {
  const Table = vectorTable('docs', [vectorIndex('all', change)]);
  const api = localClient(async (target) => {
    const isRefused = target.endsWith('CreateTable');
    const output = isRefused ? { __type: 'ResourceInUseException' } : { Table };
    return { status: isRefused ? 400 : 200, text: JSON.stringify(output) };
  });
  const input = vectorTable('docs', [vectorIndex('all')]);
  const notices: string[] = [];
  const table = { name: 'docs', input, items: [], timeToLive: undefined };
  await createTables([api], [table], (line) => notices.push(line));
  expect(notices).toHaveLength(count);
});
