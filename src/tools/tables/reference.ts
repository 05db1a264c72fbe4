// Checks the names and values in a template against the references of CloudFormation and SAM, so that no misspelled setting counts as absent.

import { editDistance, nearestTo } from '../../base/options/index.ts';
import { isMembers, type Members, membersOf } from '../formats/index.ts';
import { BOOLEAN_NAME, booleanOf, INTEGER, NUMBER_NAME } from './definition.ts';
import { type Intrinsics, isCall, TABLE_TYPE } from './intrinsics.ts';
import { attempt, Mistake } from './mistake.ts';

const KEYS = `TableName KeySchema[] AttributeDefinitions[] LocalSecondaryIndexes[]:Index VectorIndexes[] BillingMode WarmThroughput TimeToLiveSpecification`;
const TABLE = `${KEYS} GlobalSecondaryIndexes[] ProvisionedThroughput OnDemandThroughput TableClass DeletionProtectionEnabled Tags[] PointInTimeRecoverySpecification`;
const READS = 'ReadOnDemandThroughputSettings ReadProvisionedThroughputSettings:Any';
const WRITES = 'WriteOnDemandThroughputSettings WriteProvisionedThroughputSettings:Any';
const INDEX = 'IndexName KeySchema[] Projection';
const ATTRIBUTES = `Type Condition:Any DependsOn:Any Metadata:Any Description:Any DeletionPolicy UpdateReplacePolicy:DeletionPolicy UpdatePolicy:Any CreationPolicy:Any Connectors:Any IgnoreGlobals:Any`;
const SECTIONS = `AWSTemplateFormatVersion Description Metadata Parameters Rules Mappings Conditions Transform Globals Resources Outputs Hooks`;

/**
 * The members of each type, as `NAME[]!:TYPE`. The brackets mark a list, and `!` a member without which its owner would do nothing. The type is
 * that of the member's name by default, and a single value if there is none. After `=` come the words that a value may be.
 */
const TYPES: Readonly<Record<string, string>> = {
  'AWS::DynamoDB::Table': `${TABLE} StreamSpecification SSESpecification ResourcePolicy ContributorInsightsSpecification KinesisStreamSpecification ImportSourceSpecification:Any`,
  'AWS::DynamoDB::GlobalTable': `${KEYS} ${READS} ${WRITES} GlobalSecondaryIndexes[]:GlobalIndex StreamSpecification:GlobalStream SSESpecification Replicas[] MultiRegionConsistency GlobalTableWitnesses:Any GlobalTableSourceArn TableType`,
  'AWS::Serverless::SimpleTable': `TableName PrimaryKey ProvisionedThroughput SSESpecification PointInTimeRecoverySpecification Tags:Map`,
  CreateTable: `${TABLE} StreamSpecification:ApiStream SSESpecification:ApiEncryption ResourcePolicy:Text Replicas:Any`,
  SimpleTable: 'SSESpecification',
  Parameter: `Type Default:Any AllowedValues[] AllowedPattern MinLength MaxLength MinValue MaxValue NoEcho Description:Any ConstraintDescription:Any Passed:Any`,
  Replicas: `Region! ${READS} GlobalSecondaryIndexes[]:ReplicaIndex TableClass DeletionProtectionEnabled DisassociationProtectionEnabled Tags[] PointInTimeRecoverySpecification ResourcePolicy ReplicaStreamSpecification SSESpecification:ReplicaEncryption ContributorInsightsSpecification KinesisStreamSpecification GlobalTableSettingsReplicationMode`,
  Index: INDEX,
  GlobalSecondaryIndexes: `${INDEX} ProvisionedThroughput OnDemandThroughput WarmThroughput ContributorInsightsSpecification`,
  GlobalIndex: `${INDEX} ${READS} ${WRITES} WarmThroughput`,
  ReplicaIndex: `IndexName ${READS} ContributorInsightsSpecification`,
  VectorIndexes: 'IndexName VectorAttribute Dimensions DistanceFunction SearchSchema[] Projection',
  VectorAttribute: 'AttributeName',
  SearchSchema: 'AttributeName SearchSchemaElementType',
  KeySchema: 'AttributeName KeyType',
  AttributeDefinitions: 'AttributeName AttributeType',
  PrimaryKey: 'Name Type:SimpleType',
  Projection: 'ProjectionType NonKeyAttributes[]',
  ProvisionedThroughput: 'ReadCapacityUnits WriteCapacityUnits',
  OnDemandThroughput: 'MaxReadRequestUnits MaxWriteRequestUnits',
  ReadOnDemandThroughputSettings: 'MaxReadRequestUnits',
  WriteOnDemandThroughputSettings: 'MaxWriteRequestUnits',
  WarmThroughput: 'ReadUnitsPerSecond WriteUnitsPerSecond',
  StreamSpecification: 'StreamViewType! ResourcePolicy Tags[]',
  GlobalStream: 'StreamViewType!',
  ApiStream: 'StreamEnabled! StreamViewType',
  ReplicaStreamSpecification: 'ResourcePolicy Tags[]',
  SSESpecification: 'SSEEnabled! SSEType KMSMasterKeyId',
  ApiEncryption: 'Enabled SSEType KMSMasterKeyId',
  ReplicaEncryption: 'KMSMasterKeyId',
  TimeToLiveSpecification: 'AttributeName Enabled!',
  PointInTimeRecoverySpecification: 'PointInTimeRecoveryEnabled RecoveryPeriodInDays',
  ResourcePolicy: 'PolicyDocument!:Any',
  Tags: 'Key! Value!',
  ContributorInsightsSpecification: 'Enabled Mode',
  KinesisStreamSpecification: 'StreamArn ApproximateCreationDateTimePrecision',
  AttributeType: '= S N B',
  SimpleType: '= String Number Binary',
  KeyType: '= HASH RANGE',
  ProjectionType: '= ALL KEYS_ONLY INCLUDE',
  BillingMode: '= PROVISIONED PAY_PER_REQUEST',
  TableClass: '= STANDARD STANDARD_INFREQUENT_ACCESS',
  StreamViewType: '= KEYS_ONLY NEW_IMAGE OLD_IMAGE NEW_AND_OLD_IMAGES',
  MultiRegionConsistency: '= EVENTUAL STRONG',
  DeletionPolicy: '= Delete Retain RetainExceptOnCreate Snapshot',
};
const TRIGGER = `StartingPosition MaximumRetryAttempts MaximumRecordAgeInSeconds FunctionResponseTypes FilterCriteria BatchSize MaximumBatchingWindowInSeconds BisectBatchOnFunctionError Enabled DestinationConfig`;
/** The other types of resources that are read, each with the properties whose absence would not be noticed. */
const OTHER_TYPES = new Map([
  ['AWS::Serverless::Function', 'Events Environment'],
  ['AWS::Lambda::Function', 'Environment'],
  ['AWS::Lambda::EventSourceMapping', TRIGGER],
  ['AWS::CloudFormation::Stack', 'Parameters'],
  ['AWS::Serverless::Application', 'Parameters'],
]);
const TABLE_TYPES = Object.keys(TYPES).filter((type) => TABLE_TYPE.test(type));
const RESOURCE_TYPES = [...TABLE_TYPES, ...OTHER_TYPES.keys()];
/** The properties that only a table has. */
const OF_TABLE =
  /^(KeySchema|GlobalSecondaryIndexes|BillingMode|(TimeToLive|PointInTimeRecovery|Stream|SSE)Specification|DeletionProtectionEnabled|ResourcePolicy)$/;

/** Without `intrinsics`, the values of functions are not known or not used. Serverless Framework removes the members that are null. */
type Context = { readonly intrinsics?: Intrinsics | undefined; readonly dropsNull: boolean };

/** Throws the first {@link Mistake} in the parameters and tables of a template, also in those that a condition leaves out. */
export function checkTemplate(body: Members, intrinsics: Intrinsics, dropsNull: boolean): void {
  const context = { intrinsics, dropsNull };
  checkNames(body, SECTIONS, []);
  checkPlaces(body, []);
  for (const [name, parameter] of Object.entries(membersOf(body['Parameters'])))
    check(parameter, 'Parameter', ['Parameters', name], context);
  intrinsics.checkGiven();
  const globals = membersOf(body['Globals']);
  checkNames(globals, 'SimpleTable Function', ['Globals']);
  check(globals['SimpleTable'], 'SimpleTable', ['Globals', 'SimpleTable'], context);
  for (const [id, given] of Object.entries(membersOf(body['Resources']))) {
    const resource = membersOf(given);
    const { Type } = resource;
    if (TABLE_TYPE.test(String(Type))) {
      const isUsed = attempt(() => intrinsics.exists(resource));
      const members = `${ATTRIBUTES} Properties:${Type}`;
      checkMembers(resource, members, ['Resources', id], isUsed ? context : { dropsNull });
    } else checkResource(id, resource);
  }
}

/** For a resource that is no table. Throws if it was meant to be one, or if a trigger or a nested stack would miss a setting. */
export function checkResource(id: string, resource: Members): void {
  const [type, path] = [String(resource['Type']), ['Resources', id]];
  const [used, properties] = [OTHER_TYPES.get(type), membersOf(resource['Properties'])];
  checkNames(resource, `${ATTRIBUTES} Properties`, path, used);
  checkNames(properties, used ?? '', [...path, 'Properties']);
  const hasKeys = 'Type' in resource && 'KeySchema' in properties && !/Custom|MODULE$/.test(type);
  if (hasKeys || /^AWS::DynamoDB::/i.test(type) || isMisspelled(type, RESOURCE_TYPES))
    throw unknown(type, RESOURCE_TYPES, [...path, 'Type'], 'type of resource');
  // A service may change a resource of the framework without naming its type, but the framework makes no tables.
  if (!('Type' in resource) && Object.keys(properties).some((name) => OF_TABLE.test(name)))
    throw new Mistake(path, `${id} has the properties of a table, but no Type`);
  for (const [name, event] of Object.entries(membersOf(used && properties['Events']))) {
    const [{ Type, Properties }, at] = [membersOf(event), [...path, 'Events', name]];
    if (Type !== 'DynamoDB') continue;
    checkNames(membersOf(event), 'Properties', at, TRIGGER);
    checkNames(membersOf(Properties), TRIGGER, at);
  }
}

/** The same for an input of CreateTable. */
export function checkInput(input: Members): void {
  check(input, 'CreateTable', [String(input['TableName'])], { dropsNull: true });
}

/** Whether a word is not among the known ones, but within two letters of one. */
function isMisspelled(word: string, known: readonly string[]): boolean {
  const isNear = (one: string) => editDistance(word.toLowerCase(), one.toLowerCase()) <= 2;
  return !known.includes(word) && known.some(isNear);
}

export function unknown(word: string, known: readonly string[], path: string[], what: string) {
  const nearest = nearestTo(word, known);
  const advice = nearest ? `did you mean ${nearest}?` : `expected one of ${known.join(', ')}`;
  return new Mistake(
    path,
    `${word} is no ${what}: ${known.length > 0 ? advice : 'there is none'}`,
    word,
  );
}

/**
 * For an object to which other tools may add members. Refused are only those that are one of `members` misspelled, and those among `inner`,
 * which belong one level further in. Both are lists with spaces.
 */
export function checkNames(owner: Members, members: string, path: string[], inner = ''): void {
  const known = members.match(/(?<!:)\b\w+/g) ?? [];
  for (const name of Object.keys(owner)) {
    const at = [...path, name];
    if (isMisspelled(name, known)) throw unknown(name, known, at, 'member of a template');
    if (inner.split(' ').includes(name))
      throw new Mistake(at, `${name} must be indented below ${known.at(-1)}`);
  }
}

/** Throws for a table that is indented wrongly, or was appended to another section. `Metadata` may have one for its anchor. */
function checkPlaces(owner: Members, path: string[]): void {
  for (const [name, value] of Object.entries(owner)) {
    if (name === 'Metadata' || !isMembers(value)) continue;
    // Further in, a connector of SAM may name the type of its destination.
    const isTable =
      TABLE_TYPE.test(String(value['Type'])) && (path.length < 3 || 'Properties' in value);
    if (isTable && path.join() !== 'Resources')
      throw new Mistake([...path, name], `the table ${name} must be directly under Resources`);
    checkPlaces(value, [...path, name]);
  }
}

function check(given: unknown, type: string, path: string[], context: Context): void {
  const { intrinsics, dropsNull } = context;
  const isComputed = isMembers(given) && isCall(given);
  const choice = membersOf(given)['Fn::If'];
  if (isComputed && Array.isArray(choice)) {
    const holds = attempt(() => intrinsics?.holds(choice[0]));
    check(choice[1], type, path, holds === true ? context : { dropsNull });
    check(choice[2], type, path, holds === false ? context : { dropsNull });
    return;
  }
  // A function that fails is reported where its value is needed.
  const value = isComputed ? attempt(() => intrinsics?.evaluate(given)) : given;
  if (value === undefined || type === 'Any' || (value === null && dropsNull)) return;
  const name = String(path.at(-1));
  const need = (isRight: boolean, what: string) => {
    if (!isRight) throw new Mistake(path, `${name} must be ${what}`);
  };
  const text = TYPES[type];
  if (type.endsWith('[]')) {
    need(Array.isArray(value), 'a list');
    for (const one of value as unknown[]) check(one, type.slice(0, -2), path, context);
  } else if (type === 'Map' || (text !== undefined && !text.startsWith('='))) {
    need(isMembers(value), 'an object, whose members are indented below it');
    if (text !== undefined) checkMembers(value as Members, text, path, context);
  } else {
    need(typeof value !== 'object', 'a single value');
    const [word, words] = [String(value), text?.split(' ').slice(1)];
    if (words && !words.includes(word)) throw unknown(word, words, path, `value of ${name}`);
    need(!BOOLEAN_NAME.test(type) || booleanOf(word) !== undefined, 'true or false');
    need(!NUMBER_NAME.test(type) || INTEGER.test(word), 'a whole number');
  }
}

function checkMembers(value: Members, members: string, path: string[], context: Context): void {
  const fields = members.split(' ').map((one) => /^(\w+)(\[\])?(!)?(?::(.*))?$/.exec(one) ?? []);
  const known = fields.map(([, name = '']) => name);
  const owner = path.findLast((name) => name !== 'Properties');
  const stranger = Object.keys(value).find((name) => !known.includes(name));
  if (stranger !== undefined) {
    const at = [...path, stranger];
    if (TYPES[String(value['Type'])]?.split(/\W+/).includes(stranger))
      throw new Mistake(at, `${stranger} must be indented below the Properties of ${owner}`);
    throw unknown(stranger, known, at, `member of ${owner}`);
  }
  for (const [, name = '', list = '', isRequired, type = name] of fields) {
    if (isRequired && value[name] === undefined) throw new Mistake(path, `${owner} lacks ${name}`);
    check(value[name], type + list, [...path, name], context);
  }
}
