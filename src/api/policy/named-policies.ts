const READS = [
  'BatchGetItem',
  'ConditionCheckItem',
  'Describe*',
  'GetItem',
  'GetRecords',
  'GetShardIterator',
  'List*',
  'PartiQLSelect',
  'Query',
  'Scan',
];

function allowing(...actions: readonly string[]): string {
  return JSON.stringify({
    Version: '2012-10-17',
    Statement: [{ Effect: 'Allow', Action: actions, Resource: '*' }],
  });
}

/** The policies that `--policy` takes by name. */
export const NAMED_POLICIES: ReadonlyMap<string, string> = new Map([
  ['admin', allowing('*')],
  ['read-write', allowing('dynamodb:*')],
  ['read-only', allowing(...READS.map((name) => `dynamodb:${name}`))],
  ['monitor', allowing('flotilla:GetMetrics', 'flotilla:GetStatus')],
]);
