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
  'SearchVectors',
];

/** The actions that another region forwards for tools such as Terraform, and those that `flotilla regions compare` needs. */
const FOR_PEERS = [
  'CreateTableReplica',
  'DeleteTableReplica',
  'DescribeContinuousBackups',
  'DescribeContributorInsights',
  'DescribeTable',
  'DescribeTimeToLive',
  'GetItem',
  'GetResourcePolicy',
  'ListTagsOfResource',
  'Scan',
  'TagResource',
  'UntagResource',
  'UpdateContinuousBackups',
  'UpdateContributorInsights',
  'UpdateTable',
  'UpdateTimeToLive',
];

function allowPolicy(...actions: readonly string[]): string {
  return JSON.stringify({
    Version: '2012-10-17',
    Statement: [{ Effect: 'Allow', Action: actions, Resource: '*' }],
  });
}

/** The policies that `--policy` takes by name. */
export const NAMED_POLICIES: ReadonlyMap<string, string> = new Map([
  ['admin', allowPolicy('*')],
  ['read-write', allowPolicy('dynamodb:*')],
  ['read-only', allowPolicy(...READS.map((name) => `dynamodb:${name}`))],
  ['monitor', allowPolicy('flotilla:GetMetrics', 'flotilla:GetStatus')],
  ['replicate', allowPolicy('flotilla:Replicate', ...FOR_PEERS.map((name) => `dynamodb:${name}`))],
]);

/** `read-only` without the right to search vectors, as builds before level 5 wrote it. */
const EARLIER_READ_ONLY = allowPolicy(
  ...READS.filter((name) => name !== 'SearchVectors').map((name) => `dynamodb:${name}`),
);

/** The name of the policy with this text, if it has one. */
export function namedPolicyOf(text: string): string | undefined {
  if (text === EARLIER_READ_ONLY) return 'read-only';
  return [...NAMED_POLICIES].find(([, named]) => named === text)?.[0];
}
