import { partitionKeyValues, sortConditionOf, valuesFor } from '../../api/dynamodb/index.ts';
import { type AttributeValue, type Condition, namesInCondition } from '../../state/item/index.ts';
import { ApiRefusal } from '../../tools/client/index.ts';
import { type Members, membersOf, objectsOf } from '../../tools/formats/index.ts';
import { itemOf, type Search, type Table } from '../../tools/transfer/index.ts';
import { Printer } from './printer.ts';
import { meets, type Statement } from './statement.ts';

/**
 * Chooses how the items of a statement are found: by the table's key, else by a global index, else by a Scan. All reads are consistent (M7).
 * Therefore an index is used only if the endpoint can wait for it, as Flotilla can and DynamoDB cannot.
 */
export async function searchFor(table: Table, statement: Statement): Promise<Search> {
  const byKey = queriesOf(table, statement);
  if (byKey) return byKey;
  for (const index of objectsOf(table.description['GlobalSecondaryIndexes'])) {
    const search = queriesOf(table, statement, index);
    if (!search) continue;
    const [operation, input] = search.queries?.[0] ?? [];
    if (!operation) return search;
    const probe = { TableName: table.name, ...input, Limit: 1 };
    try {
      await table.client.once().call(operation, probe);
      return search;
    } catch (error) {
      // The index is being built or far behind, or the endpoint or the rights of the key do not allow this.
      if (!(error instanceof ApiRefusal)) throw error;
    }
  }
  const { terms } = statement.where;
  const local = terms.filter((term) => namesInCondition(term).length === 0);
  const input = inputOf(table, terms, local);
  const unfiltered = { input: inputOf(table, terms, terms) };
  return { way: 'a Scan', input, unfiltered, matches: matcherOf(local) };
}

/** A Query for each partition key that the condition allows. Undefined unless they find every matching item exactly once. */
function queriesOf(table: Table, statement: Statement, index?: Members): Search | undefined {
  const { where, update = [] } = statement;
  const schema = objectsOf((index ?? table.description)['KeySchema']);
  const names = schema.map((key) => String(key['AttributeName']));
  const [partitionKey = '', sortKey] = names;
  const partitions = partitionKeyValues(where, partitionKey);
  if (!partitions || names.length > 2 || schema[1]?.['KeyType'] === 'HASH') return undefined;
  const range = where.terms.map((term) => sortKey && rangeOf(table, sortKey, term)).find(Boolean);
  const values = [...partitions.values()];
  const keyConditions = values
    .filter((value) => isKeyValue(table, partitionKey, value))
    .map((value) => [equality(partitionKey, value), ...(range ? [range] : [])]);
  if (index) {
    const { ProjectionType, NonKeyAttributes = [] } = membersOf(index['Projection']);
    const projected = [...names, ...table.keyNames, ...(NonKeyAttributes as string[])];
    const isComplete =
      keyConditions.length === values.length &&
      (ProjectionType === 'ALL' || namesInCondition(where).every((n) => projected.includes(n))) &&
      // The index lacks the items without its sort key, and those in which that is empty.
      (!sortKey || table.keyNames.includes(sortKey) || (range && !allowsEmpty(sortKey, range)));
    // An item that the update moves within the index could be found again.
    const mayReturn =
      update.some(({ path }) => names.includes(path[0])) &&
      !keyConditions.every((terms) => statement.ends({ kind: 'and', terms }));
    if (!isComplete || mayReturn) return undefined;
  }
  // The filter of a Query must not name its key.
  const local = where.terms.filter((term) => {
    const read = namesInCondition(term);
    return read.length === 0 || read.some((name) => names.includes(name));
  });
  const ofIndex = index && { IndexName: index['IndexName'], ConsistentRead: false };
  const queriesWithout = (terms: readonly Condition[]): Search['queries'] & object =>
    keyConditions.map((key) => [
      index ? 'FlotillaQueryIndex' : 'Query',
      { ...inputOf(table, where.terms, terms, key), ...ofIndex },
    ]);
  return {
    way: index ? `the index ${index['IndexName']}` : 'the key',
    queries: queriesWithout(local),
    unfiltered: { queries: queriesWithout(where.terms) },
    matches: matcherOf(local),
  };
}

/** The endpoint filters by all terms but the `local` ones. It returns only the key, and the attributes that those need. */
function inputOf(
  { keyNames }: Table,
  terms: readonly Condition[],
  local: readonly Condition[],
  key: readonly Condition[] = [],
): object {
  const printer = new Printer('expression');
  const textOf = (all: readonly Condition[]) =>
    all.length > 0 ? printer.condition({ kind: 'and', terms: all }) : undefined;
  const returned = new Set([...keyNames, ...local.flatMap(namesInCondition)]);
  return {
    KeyConditionExpression: textOf(key),
    FilterExpression: textOf(terms.filter((term) => !local.includes(term))),
    ProjectionExpression: Array.from(returned, (name) => printer.name(name)).join(),
    ...printer.placeholders,
  };
}

function matcherOf(terms: readonly Condition[]): Search['matches'] {
  return (item) => terms.length === 0 || meets({ kind: 'and', terms }, itemOf(item));
}

/** The term as a condition on a sort key, if it can be one. */
function rangeOf(table: Table, name: string, term: Condition): Condition | undefined {
  const equal = valuesFor(name, term);
  const range = equal?.length === 1 ? { operator: '=' as const, values: equal } : undefined;
  const { operator, values = [] } = range ?? sortConditionOf(name, term) ?? {};
  if (!operator || !values.every((value) => isKeyValue(table, name, value))) return undefined;
  if (operator === 'between' || operator === 'begins_with') return term;
  return { ...equality(name, values[0] as AttributeValue), comparator: operator };
}

function equality(name: string, value: AttributeValue): Extract<Condition, { kind: 'compare' }> {
  const left = { kind: 'path', path: [name] } as const;
  return { kind: 'compare', comparator: '=', left, right: { kind: 'value', value } };
}

function isKeyValue({ keys }: Table, name: string, value: AttributeValue): boolean {
  const isEmpty = (value.type === 'S' || value.type === 'B') && value.value.length === 0;
  return !isEmpty && keys.some((key) => key.name === name && key.type === value.type);
}

function allowsEmpty(name: string, range: Condition): boolean {
  const empty = [
    { type: 'S', value: '' },
    { type: 'B', value: new Uint8Array() },
  ] as const;
  return empty.some((value) => meets(range, new Map([[name, value]])));
}
