import { isMembers, type Members, mapMembers, membersOf, objectsOf } from '../formats/index.ts';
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
  readonly isRetained?: true;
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
  /** The input of CreateTable. */
  readonly input: Members;
  /** The attribute that has the time at which an item expires. */
  readonly timeToLive: string | undefined;
  /** The period of point-in-time recovery, if that is on. */
  readonly recoveryDays: number | undefined;
  /** The replicas in the regions of the cluster, in their order. None unless one of them is in another region than the first. */
  readonly replicas: readonly DeclaredReplica[];
  /** The replicas in other regions than those of the cluster, if the caller has asked for them. */
  readonly elsewhere: readonly DeclaredReplica[];
  /** The names of the settings that have no effect. */
  readonly ignored: readonly string[];
}

/** Reads the input of CreateTable, or the description of a table. The result shares no object with it. `regions` are those of the cluster. */
export function definitionOf(
  given: Members,
  regions: readonly string[] = [],
  extras: readonly Extra[] = [],
): Definition {
  const table = typed(given, '') as Members;
  const named = regions.length > 0 ? objectsOf(table[REPLICAS]).map(replicaOf) : [];
  const absent = named.filter(({ region }) => !regions.includes(region));
  const elsewhere = extras.includes('replicas') ? absent : [];
  const replicas = regions.flatMap((name) => named.find(({ region }) => region === name) ?? []);
  const own = replicas.find(({ region }) => region === regions[0]);
  const isAlone = replicas.every((replica) => replica === own);
  const used = [TIME_TO_LIVE, RECOVERY, ...(regions.length > 0 ? [REPLICAS] : [])];
  const ignored = Object.keys(table).filter(
    (name) =>
      !CREATE_TABLE_MEMBERS.includes(name) && !REPORTED.includes(name) && !used.includes(name),
  );
  const input = mapMembers(table, (value, name) =>
    CREATE_TABLE_MEMBERS.includes(name) ? value : undefined,
  );
  return {
    input: { ...input, ...summarized(table), ...billingOf(table), ...own?.regional },
    timeToLive: timeToLiveOf(table[TIME_TO_LIVE]),
    // If the first region has no replica, its table stands for those that are declared.
    recoveryDays:
      recoveryDaysOf(table[RECOVERY]) ??
      (
        own ??
        objectsOf(table[REPLICAS])
          .map(replicaOf)
          .find((one) => one.recoveryDays)
      )?.recoveryDays,
    replicas: isAlone ? [] : replicas,
    elsewhere,
    ignored: [
      ...ignored,
      ...(elsewhere === absent ? [] : absent).map(({ region }) => `the replica in ${region}`),
      ...(elsewhere.length > 0 && own && hasMembers(own.overrides)
        ? ['the overrides of this replica']
        : []),
    ],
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
