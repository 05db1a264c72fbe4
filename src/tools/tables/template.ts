import { type Members, mapMembers, membersOf } from '../formats/index.ts';
import { CREATE_TABLE_MEMBERS, TIME_TO_LIVE } from './definition.ts';
import { errorAt } from './error-at.ts';
import { Intrinsics, nameFor } from './intrinsics.ts';

/** Takes note of something that has no effect, and of the table or resource that has it. */
export type Ignore = (what: string, owner: string) => void;

/** For each type of resource that is a table, how its evaluated properties become an input of CreateTable. */
const TYPES = new Map<unknown, (properties: Members) => Members>([
  ['AWS::DynamoDB::Table', ofTable],
  // It has autoscaling instead of a throughput, which is closest to a table on demand.
  ['AWS::DynamoDB::GlobalTable', (table) => ofTable({ ...table, BillingMode: 'PAY_PER_REQUEST' })],
  ['AWS::Serverless::SimpleTable', ofSimpleTable],
]);
const NESTED_STACKS: readonly unknown[] = [
  'AWS::CloudFormation::Stack',
  'AWS::Serverless::Application',
];

/** These properties have another form than in CreateTable, and refer to things in AWS. */
const ONLY_IN_AWS = ['SSESpecification', 'ResourcePolicy'];
const SIMPLE_TYPES = new Map<unknown, string>([
  ['String', 'S'],
  ['Number', 'N'],
  ['Binary', 'B'],
]);

export function isTemplate(document: Members): boolean {
  return 'Resources' in document || 'AWSTemplateFormatVersion' in document;
}

/** The tables of a CloudFormation template as inputs of CreateTable. A table without a name gets the logical id of its resource. */
export function tablesOfTemplate(
  template: Members,
  parameters: Readonly<Record<string, string>>,
  ignore: Ignore,
): Members[] {
  const intrinsics = new Intrinsics(template, parameters);
  return Object.entries(membersOf(template['Resources'])).flatMap(([id, resource]) => {
    const { Type, Condition, Properties } = membersOf(resource);
    if (NESTED_STACKS.includes(Type)) ignore('nested stack', id);
    if (id.startsWith('Fn::')) ignore('macro', id);
    const convert = TYPES.get(Type);
    if (!convert) return [];
    try {
      if (Condition !== undefined && !intrinsics.holds(Condition)) return [];
      const table = convert(evaluated(membersOf(Properties), intrinsics, id, ignore));
      return [{ ...table, TableName: table['TableName'] ?? nameFor(id) }];
    } catch (error) {
      throw errorAt(`the resource ${id}`, error);
    }
  });
}

/** Only the properties that have an effect are evaluated, since the others often refer to resources in AWS. */
function evaluated(properties: Members, intrinsics: Intrinsics, id: string, ignore: Ignore) {
  const ignored: string[] = [];
  const result = mapMembers(properties, (value, name) => {
    const isUsed = [...CREATE_TABLE_MEMBERS, TIME_TO_LIVE, 'PrimaryKey'].includes(name);
    try {
      if (isUsed && !ONLY_IN_AWS.includes(name)) return intrinsics.evaluate(value) ?? undefined;
    } catch (error) {
      if (name !== 'Tags') throw errorAt(name, error);
    }
    ignored.push(name);
    return undefined;
  });
  for (const name of ignored) ignore(name, String(result['TableName'] ?? id));
  return result;
}

function ofTable(table: Members): Members {
  const { StreamViewType } = membersOf(table['StreamSpecification']);
  const stream = StreamViewType ? { StreamEnabled: true, StreamViewType } : undefined;
  return { ...table, StreamSpecification: stream };
}

function ofSimpleTable({ PrimaryKey, Tags, ...table }: Members): Members {
  const { Name = 'id', Type = 'String' } = membersOf(PrimaryKey);
  const AttributeType = SIMPLE_TYPES.get(Type);
  if (!AttributeType) throw new Error('PrimaryKey: the Type must be String, Number or Binary');
  return {
    ...table,
    KeySchema: [{ AttributeName: Name, KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: Name, AttributeType }],
    Tags: Object.entries(membersOf(Tags)).map(([Key, Value]) => ({ Key, Value: String(Value) })),
  };
}
