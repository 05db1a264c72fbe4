import type { KeyAttribute, Table, TableSpec } from '../../../state/controller/index.ts';
import { authorize } from '../access/authorize.ts';
import type { Call } from '../call.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import { boolean, type Decoded, oneOf, string } from '../decode/shape.ts';
import { managedTableName } from '../decode/table-name.ts';
import { jsonBytes } from '../encode/body.ts';
import { describeTable } from '../encode/table-description.ts';
import { ApiError, invalidValue, notBuilt, validationError } from '../errors.ts';
import { definedBy } from '../key-attributes.ts';
import { checkEncryption } from '../plan/encryption.ts';
import { globalIndex, planGlobalIndexes } from '../plan/global-indexes.ts';
import { checkIndexes } from '../plan/index-projection.ts';
import {
  attributeDefinitions,
  FIRST_NOT_HASH,
  keySchema,
  refuseDuplicateDefinitions,
  requireDefined,
  SAME_KEY_NAMES,
  SECOND_NOT_RANGE,
} from '../plan/key-schema.ts';
import { localIndexes, planLocalIndexes } from '../plan/local-indexes.ts';
import { bindPolicy, planPolicy } from '../plan/resource-policy.ts';
import { planNewStream, streamSpecification } from '../plan/stream.ts';
import { failureError } from '../plan/table.ts';
import { planSettings, settingsParameters } from '../plan/table-settings.ts';
import { planTags, tagList } from '../plan/tags.ts';
import { planUnits, refuseUnits, throughput } from '../plan/throughput.ts';
import { checkVectorIndexes, planVectorIndex, vectorIndex } from '../plan/vector-indexes.ts';
import { operation } from '../request/operation.ts';
import { ofTable } from '../request/parameters.ts';
import { tableIn } from '../table-calls.ts';
import { checkWarmThroughput } from '../warm-throughput.ts';

export const createParameters = {
  TableName: required(managedTableName()),
  AttributeDefinitions: required(attributeDefinitions),
  KeySchema: required(keySchema),
  BillingMode: optional(oneOf('PROVISIONED', 'PAY_PER_REQUEST')),
  ProvisionedThroughput: optional(throughput),
  GlobalSecondaryIndexes: optional(list(globalIndex)),
  LocalSecondaryIndexes: optional(localIndexes),
  StreamSpecification: optional(streamSpecification),
  Tags: optional(tagList),
  DeletionProtectionEnabled: optional(boolean()),
  ...settingsParameters,
  ResourcePolicy: optional(string()),
  GlobalTableSourceArn: optional(string(), 'later'),
  GlobalTableSettingsReplicationMode: optional(string(), 'later'),
  VectorIndexes: optional(list(vectorIndex)),
};

const input = ofTable(structure('CreateTableInput', createParameters));

type Parameters = Decoded<typeof input>;

export const createTable = operation('CreateTable', input, run, (receipt, _, call) =>
  responseOf(call, tableIn(receipt)),
);

async function run(parameters: Parameters, call: Call): Promise<Uint8Array> {
  const { TableName: name, ResourcePolicy: policy } = parameters;
  const spec = planTable(parameters);
  const planned = policy === undefined ? undefined : planPolicy(policy);
  refuseLater(parameters);
  // The policy in the request gives no right to create its own table.
  const guarded = { name, tags: spec.tags };
  const factsOf = () => ({ requestTags: spec.tags });
  authorize(call, 'CreateTable', guarded, factsOf);
  if (spec.tags.length > 0) authorize(call, 'TagResource', guarded, factsOf);
  if (planned) authorize(call, 'PutResourcePolicy', guarded, factsOf);
  checkEncryption(call, spec.encryption !== undefined);

  call.table = name;
  const outcome = await call.database.catalogue.createTable(
    planned ? { ...spec, policy: await bindPolicy(call, planned) } : spec,
    call,
  );
  switch (outcome.kind) {
    case 'created':
      return responseOf(call, outcome.table);
    case 'exists':
      throw new ApiError('ResourceInUseException', `Table already exists: ${name}`);
    default:
      throw failureError(outcome, 'write');
  }
}

async function responseOf(call: Call, table: Table): Promise<Uint8Array> {
  await call.database.catalogue.settled(table);
  return jsonBytes({ TableDescription: describeTable(call.arnScope, table, undefined) });
}

/** ImportTable has only some of the parameters. */
type Definition = Pick<Parameters, 'TableName' | 'AttributeDefinitions' | 'KeySchema'> &
  Partial<Parameters>;

/** The table that the parameters describe, without its policy. */
export function planTable(parameters: Definition): TableSpec {
  const tags = planTags(parameters.Tags ?? []);
  const billing = planBilling(parameters);
  const spec = {
    name: parameters.TableName,
    ...billing,
    ...planKey(parameters, billing.billingMode),
    deletionProtection: parameters.DeletionProtectionEnabled ?? false,
    ...planSettings(parameters, billing.billingMode),
    stream: parameters.StreamSpecification && planNewStream(parameters.StreamSpecification),
    tags,
  };
  checkWarmThroughput('table', spec.billingMode, spec);
  return spec;
}

function planBilling(
  parameters: Definition,
): Pick<TableSpec, 'billingMode' | 'readCapacity' | 'writeCapacity'> {
  const { BillingMode: billingMode = 'PROVISIONED', ProvisionedThroughput: units } = parameters;
  if (billingMode === 'PAY_PER_REQUEST') refuseUnits(units);
  else if (units === undefined) {
    throw invalidValue(
      'ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED',
    );
  }
  return { billingMode, ...planUnits(units) };
}

function planKey(
  parameters: Definition,
  billingMode: TableSpec['billingMode'],
): Pick<TableSpec, 'partitionKey' | 'sortKey' | 'localIndexes' | 'globalIndexes'> {
  const { KeySchema: schema, AttributeDefinitions: definitions } = parameters;
  const types = new Map(definitions.map((one) => [one.AttributeName, one.AttributeType]));
  const names = schema.map((element) => element.AttributeName);
  const [first, second] = schema;
  if (first === undefined) throw validationError('Invalid KeySchema: it is empty');
  const sameName = second?.AttributeName === first.AttributeName;

  if (
    second &&
    (!names.every((name) => types.has(name)) || (sameName && definitions.length === 1))
  ) {
    throw validationError('Invalid KeySchema: Some index key attribute have no definition');
  }
  requireDefined(names, types);
  if (sameName) throw validationError(SAME_KEY_NAMES);
  refuseDuplicateDefinitions(definitions);
  if (first.KeyType !== 'HASH') throw validationError(FIRST_NOT_HASH);
  if (second && second.KeyType !== 'RANGE') throw validationError(SECOND_NOT_RANGE);
  const keyAttribute = (name: string): KeyAttribute => ({ name, type: types.get(name) ?? 'S' });
  const key = {
    partitionKey: keyAttribute(first.AttributeName),
    sortKey: second && keyAttribute(second.AttributeName),
  };
  const { LocalSecondaryIndexes: local, GlobalSecondaryIndexes: global } = parameters;
  const localIndexes = local && planLocalIndexes(local, key, types);
  const globalIndexes = [
    ...(global ? planGlobalIndexes(global, types, billingMode) : []),
    ...(parameters.VectorIndexes ?? []).map((index) => planVectorIndex(index, types)),
  ];
  checkIndexes([...globalIndexes, ...(localIndexes ?? [])]);
  checkVectorIndexes({ ...key, billingMode, localIndexes, globalIndexes });
  const indexKeys = [
    ...(localIndexes ?? []).map((index) => index.sortKey),
    ...globalIndexes.flatMap(definedBy),
  ];
  const used = new Set([...names, ...indexKeys.map(({ name }) => name)]);
  if (definitions.length !== used.size) {
    throw invalidValue(
      local || globalIndexes.length > 0
        ? `Some AttributeDefinitions are not used. AttributeDefinitions: [${[...types.keys()].join(', ')}], keys used: [${[...used].join(', ')}]`
        : 'Number of attributes in KeySchema does not exactly match number of attributes defined in AttributeDefinitions',
    );
  }
  return {
    ...key,
    ...(localIndexes && { localIndexes }),
    ...(globalIndexes.length > 0 && { globalIndexes }),
  };
}

const NOT_BUILT = ['GlobalTableSourceArn', 'GlobalTableSettingsReplicationMode'] as const;

/** Refuses what DynamoDB does and Flotilla cannot do yet. Such a parameter is never ignored. */
function refuseLater(parameters: Parameters): void {
  for (const name of NOT_BUILT) {
    if (parameters[name] !== undefined) throw notBuilt(`The parameter ${name}`);
  }
}
