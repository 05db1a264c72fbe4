import { readFileSync, writeFileSync } from 'node:fs';
import * as sdk from '@aws-sdk/client-dynamodb';
import { describe, expect, test } from 'vitest';
import { OPERATIONS } from '../../../src/api/dynamodb/index.ts';
import { withTable } from '../../support/generated.ts';
import { N, S, TestApi, tableOf } from './helpers.ts';

const DOCUMENT = 'docs/compatibility.md';

/** Operations of DynamoDB Streams, for which there is another SDK. */
const STREAMS = OPERATIONS.filter(({ service }) => service.includes('Streams')).map(
  ({ name }) => name,
);

const SORTED = [...OPERATIONS].sort((a, b) => (a.name < b.name ? -1 : 1));

/** The page's words for the states of operations. */
const WORDS: Readonly<Record<string, string>> = {
  built: 'supported',
  empty: 'not supported, and answered as if unused',
  later: 'not supported, and refused',
};

/** One row for all operations with the same state and notes. */
const operations = ['built', 'empty', 'later'].flatMap((wanted) => {
  const inState = SORTED.filter(({ state }) => state === wanted);
  return [...new Set(inState.map(({ notes }) => notes))].map((text) => [
    inState
      .filter(({ notes }) => notes === text)
      .map(({ name }) => name)
      .join(', '),
    `**${WORDS[wanted]}**${text && `. ${text}`}`,
  ]);
});

/** The parameters of supported operations that are not supported themselves. */
const parameters = SORTED.flatMap(({ name, state, operation }) => {
  if (state !== 'built' || !operation) return [];
  const inState = (wanted: string) =>
    Array.from(operation.parameters, ([parameter, state]) => (state === wanted ? parameter : ''))
      .filter(Boolean)
      .sort()
      .join(', ');
  const cells = [
    [inState('kept'), inState('ignored')].filter(Boolean).join(', '),
    inState('later'),
  ];
  return cells.some(Boolean) ? [[name, ...cells]] : [];
});

test('docs/compatibility.md has the tables of the code', () => {
  const text = readFileSync(DOCUMENT, 'utf8');
  const generated = withTable(
    withTable(text, 'operations', [['operations', 'state'], ['---', '---'], ...operations]),
    'parameters',
    [['operation', 'without effect', 'refused'], ['---', '---', '---'], ...parameters],
  );
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync(DOCUMENT, generated);
  else expect(text).toBe(generated);
});

test('the table has every operation of the AWS SDK, each once', () => {
  const commands = Object.keys(sdk).flatMap((name) => /^(\w+)Command$/.exec(name)?.[1] ?? []);
  const names = OPERATIONS.map(({ name }) => name).sort();
  expect(names).toEqual([...commands, ...STREAMS].sort());
  expect(new Set(names).size).toBe(names.length);
});

/**
 * A type in the model of the AWS SDK: a number for scalars, or a list that begins with a kind. A structure has the
 * names and the types of its members at 4 and 5, a list the type of its elements at 4, and a map that of its values at 5.
 */
type Model = number | readonly [kind: number, ...rest: unknown[]];
const [LIST, MAP, STRUCTURE] = [1, 2, 3];

function modelOf(type: unknown): Model {
  // A member with traits, such as a token that the SDK fills in, is a pair of its type and these.
  if (Array.isArray(type) && type.length === 2) return modelOf(type[0]);
  return typeof type === 'function' ? modelOf(type()) : (type as Model);
}

/** The parameters of an operation, as a structure. */
function inputOf(operation: string): Extract<Model, readonly unknown[]> {
  const operations = sdk as unknown as Record<string, readonly unknown[]>;
  return modelOf(operations[`${operation}$`]?.[4]) as Extract<Model, readonly unknown[]>;
}

const MODELLED = OPERATIONS.flatMap(({ name, operation }) =>
  operation && !STREAMS.includes(name) ? [[name, operation] as const] : [],
);

test.each(MODELLED)('%s has the parameters of the AWS SDK', (name, operation) => {
  const [, , , , names] = inputOf(name);
  expect([...operation.parameters.keys()].sort()).toEqual([...(names as string[])].sort());
});

/** Requests with a wrong JSON type in one place each, for every place at any depth that the model has. */
function* wrongTypes(type: unknown, wrap: (value: unknown) => unknown): Generator<unknown> {
  const model = modelOf(type);
  // Any type but one of its own has errors of its own.
  if (typeof model === 'number' || model[2] === 'AttributeValue') return;
  const [kind, , , , first, second] = model;
  if (kind === LIST) yield* wrongTypes(first, (value) => wrap([value]));
  if (kind === MAP) yield* wrongTypes(second, (value) => wrap({ name: value }));
  if (kind !== STRUCTURE) return;
  for (const [i, name] of (first as string[]).entries()) {
    const member = (second as unknown[])[i];
    // A list or a map of scalars is a number in the model, too.
    const isScalar = typeof modelOf(member) === 'number';
    yield wrap({ [name]: isScalar ? { name: 1 } : 'x' });
    yield* wrongTypes(member, (value) => wrap({ [name]: value }));
  }
}

test.each(MODELLED.filter(([name]) => !name.startsWith('List') && !name.startsWith('Describe')))(
  '[DB4] %s reads every member of its parameters',
  async (name, { parameters: states }) => {
    const api = new TestApi();
    for (const request of wrongTypes(inputOf(name), (value) => value)) {
      const [parameter = ''] = Object.keys(request as object);
      if (states.get(parameter) === 'later') continue;
      expect(await api.error(name, { TableName: 'tab', ...(request as object) })).toMatch(
        /^SerializationException: /,
      );
    }
  },
);

test('an operation that is to come says where to read about it', async () => {
  const api = new TestApi();
  for (const { name, state } of OPERATIONS) {
    if (state !== 'later') continue;
    expect(await api.invalid(name, {})).toBe(
      `The operation ${name} is not supported yet: see ${DOCUMENT}`,
    );
  }
});

describe('a parameter that is to come says so, too', () => {
  /** A value of its type; the other types are texts. */
  const VALUES: Readonly<Record<string, unknown>> = {
    GlobalTableWitnessUpdates: [{}],
    StreamSpecification: { StreamEnabled: true },
  };
  const later = OPERATIONS.flatMap(({ name, operation }) =>
    Array.from(operation?.parameters ?? [])
      .filter(([, state]) => state === 'later')
      .map(([parameter]) => [name, parameter] as const),
  );

  test.each(later)('%s: %s', async (operation, parameter) => {
    const api = new TestApi();
    const ofRestore = { TargetTableName: 'copy', BackupArn: 'x'.repeat(37) };
    const request =
      operation === 'CreateTable' ? tableOf('tab', 'pk:S') : { TableName: 'tab', ...ofRestore };
    const value = VALUES[parameter] ?? 'x';
    expect(await api.invalid(operation, { ...request, [parameter]: value })).toBe(
      `The parameter ${parameter} is not supported yet: see ${DOCUMENT}`,
    );
  });
});

test('[DB50] the statements of the document work', async () => {
  const [, statements = ''] = /```sql\n(.*?)```/s.exec(readFileSync(DOCUMENT, 'utf8')) ?? [];
  const api = new TestApi();
  await api.table('movies', 'director:S year:N');
  const answers = [];
  for (const Statement of statements.trim().split('\n')) {
    const Parameters = Statement.includes('?') ? [S('a')] : undefined;
    answers.push((await api.ok('ExecuteStatement', { Statement, Parameters }))['Items']);
  }
  const info = { M: { genres: { SS: ['crime'] } } };
  expect(answers).toEqual([
    [],
    [{ director: S('a'), year: N(1999), views: N(1), info }],
    [{ views: N(1), genres: { SS: ['crime'] } }],
  ]);
});
