import { isMembers, type Members, mapMembers, membersOf, objectsOf } from '../formats/index.ts';
import type { Ignored } from './ignored.ts';
import { isOfRecord } from './record.ts';
import { RECOVERY, recoveryDaysOf } from './recovery.ts';
import { type DeclaredReplica, hasMembers, replicaOf } from './replica-definitions.ts';

/** The members of the input of CreateTable that are passed on. */
export const CREATE_TABLE_MEMBERS: readonly string[] = [
  'TableName',
  'KeySchema',
  'AttributeDefinitions',
  'GlobalSecondaryIndexes',
  'LocalSecondaryIndexes',
  'VectorIndexes',
  'BillingMode',
  'ProvisionedThroughput',
  'OnDemandThroughput',
  'WarmThroughput',
  'StreamSpecification',
  'SSESpecification',
  'TableClass',
  'DeletionProtectionEnabled',
  'ResourcePolicy',
  'Tags',
];

/** CloudFormation has this beside them. It takes a call of UpdateTimeToLive. */
export const TIME_TO_LIVE = 'TimeToLiveSpecification';

/** The regions of a global table, in CloudFormation and in descriptions. Each takes a call of UpdateTable. */
export const REPLICAS = 'Replicas';

/** The member that has the {@link Provenance} of a template's table. */
export const PROVENANCE = 'Flotilla::Provenance';

/** What a template says of a table besides its input of CreateTable. */
export interface Provenance {
  /** The logical id of its resource. */
  readonly id?: string;
  readonly policies?: Policies;
  /** Set if its `UpdateReplacePolicy` keeps the old table when it is replaced. */
  readonly isRetained?: boolean;
  /** For each name under which other stacks can import the table, the attribute that they get: `Ref`, `Arn` or `StreamArn`. */
  readonly exports?: Readonly<Record<string, string>>;
}

export interface Policies {
  readonly table?: string | undefined;
  readonly stream?: string | undefined;
}

/** The settings that often refer to things in AWS. They are listed as ignored, unless the caller asks for them. With `place`, a global table needs a replica in the cluster's region. */
export type Extra = 'policy' | 'encryption' | 'replicas' | 'place';

/** The members of a description that report the state of a table, and are not settings. */
export const REPORTED = [
  'TableStatus',
  'CreationDateTime',
  'TableSizeBytes',
  'ItemCount',
  'TableArn',
  'TableId',
  'LatestStreamLabel',
  'LatestStreamArn',
  'BillingModeSummary',
  'TableClassSummary',
];

/** YAML and CloudFormation give numbers and Booleans as text. */
export const NUMBER_NAME = /Units(PerSecond)?$|^Dimensions$|InDays$/;
export const BOOLEAN_NAME = /Enabled$/;
export const INTEGER = /^-?\d+(\.0*)?$/;
const TEXT_NAME = /Name$|^(Key|Value|NonKeyAttributes)$/;

/** Undefined if the value is no Boolean, in any spelling. */
export function booleanOf(value: unknown): boolean | undefined {
  const text = String(value);
  return /^(true|yes|false|no)$/i.test(text) ? /^[ty]/i.test(text) : undefined;
}

export interface Definition {
  readonly name: string;
  /** The input of CreateTable. */
  readonly input: Members;
  /** The attribute that has the time at which an item expires. */
  readonly timeToLive?: string | undefined;
  /** The period of point-in-time recovery, if that is on. */
  readonly recoveryDays?: number | undefined;
  /** The replicas in the regions of the cluster, in their order. None unless one of them is in another region than the first. */
  readonly replicas?: readonly DeclaredReplica[];
  /** The replicas in other regions than those of the cluster, if the caller has asked for them. */
  readonly elsewhere?: readonly DeclaredReplica[];
}

/** What the readers of tables need to know of the cluster and the caller. */
export interface Target {
  /** Those of the cluster, with its own first. */
  readonly regions: readonly string[] | undefined;
  readonly extras: readonly Extra[];
  /** Gets the settings that have no effect. */
  readonly ignored: Ignored;
}

/** Reads the input of CreateTable, or the description of a table. The result shares no object with it. Undefined: it has no name. */
export function definitionOf(
  given: Members,
  { regions = [], extras, ignored }: Target,
): Definition | undefined {
  const table = typed(given, '') as Members;
  const name = table['TableName'];
  if (typeof name !== 'string') return undefined;
  const named = objectsOf(table[REPLICAS]).map(replicaOf);
  const absent = named.filter(({ region }) => regions.length > 0 && !regions.includes(region));
  const elsewhere = extras.includes('replicas') ? absent : [];
  const replicas = regions.flatMap((one) => named.find(({ region }) => region === one) ?? []);
  const own = replicas.find(({ region }) => region === regions[0]);
  const used = [TIME_TO_LIVE, RECOVERY, ...REPORTED, ...(regions.length > 0 ? [REPLICAS] : [])];
  const passed = mapMembers(table, (value, member) => {
    if (CREATE_TABLE_MEMBERS.includes(member)) return value;
    return used.includes(member) ? undefined : ignored.add(member, name);
  });
  if (elsewhere !== absent)
    for (const { region } of absent) ignored.add(`the replica in ${region}`, name);
  if (elsewhere.length > 0 && own && hasMembers(own.overrides))
    ignored.add('the overrides of this replica', name);
  const input: Members = { ...passed, ...summarized(table), ...billingOf(table), ...own?.regional };
  const reserved = objectsOf(input['Tags']).find(({ Key }) => isOfRecord(String(Key)));
  if (reserved) throw new Error(`the tag ${reserved['Key']} of ${name} is reserved`);
  // If the first region of a local cluster has no replica, its table stands for those that are declared.
  const standIn = extras.includes('place') ? undefined : named.find((one) => one.recoveryDays);
  return {
    name,
    input,
    timeToLive: timeToLiveOf(table[TIME_TO_LIVE]),
    recoveryDays: recoveryDaysOf(table[RECOVERY]) ?? (own ?? standIn)?.recoveryDays,
    replicas: replicas.every((replica) => replica === own) ? [] : replicas,
    elsewhere,
  };
}

function timeToLiveOf(specification: unknown): string | undefined {
  if (specification === undefined) return undefined;
  const { Enabled, AttributeName } = membersOf(specification);
  if (Enabled === false) return undefined;
  if (Enabled === true && typeof AttributeName === 'string' && AttributeName !== '')
    return AttributeName;
  throw new Error(`${TIME_TO_LIVE} needs Enabled, as true or false, and an AttributeName`);
}

function summarized({ TableClassSummary }: Members): Members {
  const { TableClass } = membersOf(TableClassSummary);
  return TableClass === undefined ? {} : { TableClass };
}

/** The description of a table on demand has a throughput of zero, and so have its indexes. CreateTable refuses that. */
function billingOf(table: Members): Members {
  const throughputOf = ({ ProvisionedThroughput: units }: Members) => {
    const { ReadCapacityUnits, WriteCapacityUnits } = membersOf(units);
    return ReadCapacityUnits === 0 && WriteCapacityUnits === 0 ? undefined : units;
  };
  const ProvisionedThroughput = throughputOf(table);
  const indexes = table['GlobalSecondaryIndexes'];
  return {
    BillingMode: table['BillingMode'] ?? (ProvisionedThroughput ? undefined : 'PAY_PER_REQUEST'),
    ProvisionedThroughput,
    GlobalSecondaryIndexes: Array.isArray(indexes)
      ? indexes.map((index: unknown) =>
          isMembers(index) ? { ...index, ProvisionedThroughput: throughputOf(index) } : index,
        )
      : indexes,
  };
}

/** Gives each value the type that its name asks for. Members that are null or an empty list are left out. */
function typed(value: unknown, name: string): unknown {
  if (Array.isArray(value)) {
    return value.length === 0 ? undefined : value.map((one) => typed(one, name));
  }
  if (isMembers(value)) return mapMembers(value, typed);
  if (value === null || value === undefined) return undefined;
  if (typeof value !== 'string') return TEXT_NAME.test(name) ? String(value) : value;
  if (NUMBER_NAME.test(name) && INTEGER.test(value)) return Number(value);
  return BOOLEAN_NAME.test(name) ? (booleanOf(value) ?? value) : value;
}
