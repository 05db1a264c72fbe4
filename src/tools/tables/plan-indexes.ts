// The steps for the keys, the indexes and the throughput of a table. `wanted` is an input of CreateTable, and `live` is a description.

import { GLOBAL_INDEXES_MAX, VECTOR_INDEXES_MAX } from '../../state/controller/index.ts';
import { type Members, membersOf, objectsOf, vectorIndexIn } from '../formats/index.ts';
import { type Step, update } from './step.ts';

const KINDS = [
  { list: 'GlobalSecondaryIndexes', most: GLOBAL_INDEXES_MAX },
  { list: 'VectorIndexes', most: VECTOR_INDEXES_MAX },
] as const;

/** The members of each kind of throughput. A maximum of -1 is none, and warm throughput is only raised, as in DynamoDB. */
const UNITS = {
  ProvisionedThroughput: { ReadCapacityUnits: undefined, WriteCapacityUnits: undefined },
  OnDemandThroughput: { MaxReadRequestUnits: -1, MaxWriteRequestUnits: -1 },
  WarmThroughput: { ReadUnitsPerSecond: undefined, WriteUnitsPerSecond: undefined },
};

interface Index {
  readonly name: string;
  readonly kind: (typeof KINDS)[number];
  readonly members: Members;
  /** All that cannot be changed without building the index again. */
  readonly shape: string;
}

/** Such as `customer:S, time:N`, for a table or an index of it. */
export function keySchemaText(table: Members, { KeySchema } = table): string {
  const types = typesOf(table);
  const part = (role: string) =>
    objectsOf(KeySchema)
      .filter(({ KeyType }) => KeyType === role)
      .map(({ AttributeName: name }) => `${name}:${types.get(name)}`)
      .join('+');
  return [part('HASH'), part('RANGE')].filter((text) => text !== '').join(', ');
}

/** The attributes in the keys of these tables and indexes. */
export function keyNamesIn(owners: readonly Members[]): Set<unknown> {
  const keys = owners.flatMap((one) => objectsOf(one['KeySchema'] ?? one['SearchSchema']));
  return new Set(keys.map((key) => key['AttributeName']));
}

/** Why the table can become what is wanted only by being created again, if that is so. */
export function fixedDifference(wanted: Members, live: Members): string | undefined {
  if (keySchemaText(wanted) !== keySchemaText(live))
    return `its key changes from (${keySchemaText(live)}) to (${keySchemaText(wanted)})`;
  const local = (table: Members) =>
    objectsOf(table['LocalSecondaryIndexes'])
      .map((index) =>
        JSON.stringify([index['IndexName'], keySchemaText(table, index), projectionOf(index)]),
      )
      .sort()
      .join();
  return local(wanted) === local(live) ? undefined : 'its local indexes change';
}

/** The settings `throughput`, `/INDEX` and `/INDEX:throughput` of an input of CreateTable. */
export function indexSettingsOf(input: Members): Record<string, string | undefined> {
  const unitsOf = ({ ProvisionedThroughput, OnDemandThroughput }: Members) => {
    const units = { ...membersOf(ProvisionedThroughput), ...membersOf(OnDemandThroughput) };
    const names = Object.keys({ ...UNITS.ProvisionedThroughput, ...UNITS.OnDemandThroughput });
    const set = names.filter((name) => Number(units[name]) > 0);
    return set.map((name) => `${name} ${units[name]}`).join(', ') || undefined;
  };
  const ofIndexes = indexesOf(input).flatMap(({ name, shape, members }) => [
    [`/${name}`, shape],
    [`/${name}:throughput`, unitsOf(members)],
  ]);
  return { throughput: unitsOf(input), ...Object.fromEntries(ofIndexes) };
}

/** The input `wanted`, with those of the settings above that stay taken from the input `live`. */
export function withLiveSettings(
  wanted: Members,
  live: Members,
  stays: (name: string) => boolean,
): Members {
  const unitsOf = ({ ProvisionedThroughput, OnDemandThroughput }: Members) => ({
    ProvisionedThroughput,
    OnDemandThroughput,
  });
  const [declared, present] = [indexesOf(wanted), indexesOf(live)];
  const foreign = present.filter(({ name }) => stays(`/${name}`));
  const billed = stays('throughput') ? live : wanted;
  // A change of the billing mode ends the units that others have given to an index.
  const endsUnits = billingOf(billed) !== billingOf(live);
  const own = declared.filter(({ name }) => !stays(`/${name}`));
  const indexes = [...own, ...foreign].map((index) => {
    const list = stays(`/${index.name}:throughput`) && !endsUnits ? present : declared;
    const source = list.find(({ name }) => name === index.name) ?? (endsUnits ? undefined : index);
    return { ...index, members: { ...index.members, ...unitsOf(source?.members ?? {}) } };
  });
  const lists = KINDS.map((kind) => {
    const list = indexes.filter((index) => index.kind === kind).map(({ members }) => members);
    return [kind.list, list.length > 0 ? list : undefined];
  });
  const used = keyNamesIn([
    wanted,
    ...objectsOf(wanted['LocalSecondaryIndexes']),
    ...indexes.map(({ members }) => members),
  ]);
  // An attribute that the template defines and never uses stays, so that the definition is refused.
  const unused = keyNamesIn(declared.map(({ members }) => members)).difference(used);
  const added = keyNamesIn(foreign.map(({ members }) => members)).difference(typesOf(wanted));
  const AttributeDefinitions = [
    ...objectsOf(wanted['AttributeDefinitions']).filter((one) => !unused.has(one['AttributeName'])),
    ...objectsOf(live['AttributeDefinitions']).filter((one) => added.has(one['AttributeName'])),
  ];
  const billing = { BillingMode: billed['BillingMode'], ...unitsOf(billed) };
  return { ...wanted, ...billing, ...Object.fromEntries(lists), AttributeDefinitions };
}

export function planIndexes(wanted: Members, live: Members): Step[] {
  const declared = indexesOf(wanted);
  const present = indexesOf(live).filter(({ members }) => members['IndexStatus'] !== 'DELETING');
  const isIn = (list: readonly Index[], { name, shape }: Index) =>
    list.some((one) => one.name === name && one.shape === shape);
  const added = declared.filter((index) => !isIn(present, index));
  const obsolete = present.filter((index) => !isIn(declared, index));
  const [types, liveTypes] = [typesOf(wanted), typesOf(live)];
  const needsRoom =
    billingOf(wanted) !== billingOf(live) ||
    [...types].some(([name, type]) => (liveTypes.get(name) ?? type) !== type) ||
    KINDS.some(
      (kind) => [...present, ...added].filter((one) => one.kind === kind).length > kind.most,
    );
  const successorsOf = ({ name }: Index) => added.filter((one) => one.name === name);
  const remove = (index: Index) =>
    deleteIndex(wanted, index.members, successorsOf(index).length > 0);
  const create = ({ members }: Index) => createIndex(wanted, members);
  // Nobody needs to wait for an index that is to go. Any other one serves its queries for as long as possible.
  const abandoned = obsolete.filter(({ members }) => members['IndexStatus'] === 'CREATING');
  const complete = obsolete.filter((index) => !abandoned.includes(index));
  const [early, late] = needsRoom ? [complete, []] : [[], complete];
  const rebuilt = late.flatMap(successorsOf);
  const waits = indexesOf(live).flatMap(({ name, members: { IndexStatus } }) => {
    const end = { CREATING: 'built', DELETING: 'deleted' }[String(IndexStatus)];
    const isAwaited = end && !abandoned.some((one) => one.name === name);
    return isAwaited ? { text: `wait until the index ${name} is ${end}` } : [];
  });
  const kept = declared.filter((index) => index.kind === KINDS[0] && isIn(present, index));
  return [
    ...abandoned.map(remove),
    ...waits,
    ...early.map(remove),
    ...planThroughput(wanted, live, kept, present),
    ...added.filter((index) => !rebuilt.includes(index)).map(create),
    ...late.flatMap((index) => [remove(index), ...successorsOf(index).map(create)]),
  ];
}

/** `table` has the name, and the definitions of the index's attributes. */
export function createIndex(table: Members, index: Members): Step {
  const { AttributeDefinitions } = table;
  const input = { AttributeDefinitions, [updatesOf(index)]: [{ Create: index }] };
  return update(table, `build the index ${index['IndexName']}`, input);
}

export function deleteIndex(table: Members, index: Members, isRebuilt: boolean): Step {
  const { IndexName } = index;
  const text = `delete the index ${IndexName}${isRebuilt ? ', whose definition has changed' : ''}`;
  const what = `its queries fail${isRebuilt ? ' until it is built again' : ''}`;
  const loss = { name: `${table['TableName']}/${IndexName}`, what };
  return update(table, text, { [updatesOf(index)]: [{ Delete: { IndexName } }] }, { loss });
}

function updatesOf({ VectorAttribute }: Members): string {
  return VectorAttribute ? 'VectorIndexUpdates' : 'GlobalSecondaryIndexUpdates';
}

/** One call changes all, since a change of the billing mode must name the throughput of each index. */
function planThroughput(
  wanted: Members,
  live: Members,
  kept: readonly Index[],
  present: readonly Index[],
): Step[] {
  const BillingMode = billingOf(wanted);
  const own = {
    ...(BillingMode !== billingOf(live) && { BillingMode }),
    ...unitsFor(wanted, live),
  };
  const updates = kept.flatMap(({ name, members }) => {
    const units = unitsFor(members, membersOf(present.find((one) => one.name === name)?.members));
    return Object.keys(units).length > 0 ? { IndexName: name, ...units } : [];
  });
  const parts = [
    ...Object.keys(own),
    ...updates.map(({ IndexName }) => `the throughput of the index ${IndexName}`),
  ];
  if (parts.length === 0) return [];
  const GlobalSecondaryIndexUpdates = updates.map((Update) => ({ Update }));
  const input = updates.length > 0 ? { ...own, GlobalSecondaryIndexUpdates } : own;
  return [update(wanted, `change ${parts.join(', ')}`, input)];

  function unitsFor(declared: Members, described: Members): Members {
    const changed = Object.entries(UNITS).flatMap(([kind, defaults]) => {
      if (kind === 'OnDemandThroughput' && BillingMode === 'PROVISIONED') return [];
      const [units, now] = [declared, described].map(
        (owner): Members => ({ ...defaults, ...membersOf(owner[kind]) }),
      ) as [Members, Members];
      if (kind === 'WarmThroughput') {
        const names = Object.keys(defaults);
        if (!names.some((name) => Number(units[name]) > Number(now[name] ?? 0))) return [];
        const most = (name: string) => Math.max(Number(units[name] ?? 1), Number(now[name] ?? 1));
        return [[kind, Object.fromEntries(names.map((name) => [name, most(name)]))]];
      }
      const differs = (name: string) => units[name] !== undefined && units[name] !== now[name];
      return Object.keys(defaults).some(differs) ? [[kind, units]] : [];
    });
    return Object.fromEntries(changed);
  }
}

function billingOf({ BillingMode, BillingModeSummary }: Members): unknown {
  return BillingMode ?? membersOf(BillingModeSummary)['BillingMode'] ?? 'PROVISIONED';
}

function indexesOf(table: Members): Index[] {
  return KINDS.flatMap((kind) =>
    objectsOf(table[kind.list]).map((members) => {
      const key = kind === KINDS[0] ? keySchemaText(table, members) : vectorIndexIn(table, members);
      const shape = JSON.stringify([key, projectionOf(members)]);
      return { name: String(members['IndexName']), kind, members, shape };
    }),
  );
}

function typesOf({ AttributeDefinitions }: Members): Map<unknown, unknown> {
  return new Map(
    objectsOf(AttributeDefinitions).map((one) => [one['AttributeName'], one['AttributeType']]),
  );
}

function projectionOf({ Projection }: Members): unknown[] {
  const { ProjectionType, NonKeyAttributes } = membersOf(Projection);
  return [ProjectionType, Array.isArray(NonKeyAttributes) ? NonKeyAttributes.toSorted() : []];
}
