import { isDeepStrictEqual } from 'node:util';
import { ignoring, jsonIn, reasonOf } from '../../client/index.ts';
import { type Members, membersOf, objectsOf } from '../../formats/index.ts';
import { describedRecoveryDays, enableRecovery } from '../../tables/index.ts';
import type { Safeguard } from '../portable.ts';
import { Table } from '../table.ts';
import { streamOf } from './schema.ts';

/** Gives the target a safeguard of the source, or throws the reason why it lacks it. It may be repeated. */
type Step = (source: Table, target: Table) => Promise<void>;

const STEPS: Readonly<Record<Safeguard, Step>> = {
  policy: copyPolicies,
  recovery: copyRecovery,
  tags: copyTags,
  indexes: checkIndexes,
  encryption: checkEncryption,
  replicas: checkReplicas,
};

/** Rejects unless the target then has each of these safeguards that the source has. The message names the way out. */
export async function ensureSafeguards(
  names: readonly Safeguard[],
  source: Table,
  target: Table,
): Promise<void> {
  for (const name of names)
    await STEPS[name](source, target).catch((error: unknown) => {
      throw new Error(
        `${reasonOf(error)}; correct that, or add --without ${name} to --finish to switch without the ${name} of the source`,
      );
    });
}

/** A service that does not know the operation has no such setting. Any other failure leaves that open, and counts. */
async function orNothing(read: Promise<Members>): Promise<Members> {
  const lacking = ignoring('UnknownOperation', 'UnsupportedOperation', 'PolicyNotFound');
  return (await read.catch(lacking)) ?? {};
}

async function copyPolicies(source: Table, target: Table): Promise<void> {
  const [from, to] = [arnOf(source), arnOf(target)];
  const stream = streamOf(source);
  // The policy of the table may forbid any further call, so that it comes last.
  if (stream !== undefined) {
    const own = streamOf((await Table.find(target.client, target.name)) ?? target);
    if (own !== undefined)
      await copyPolicy(source, stream, target, own, (text) =>
        text.replaceAll(stream, own).replaceAll(from, to),
      );
  }
  await copyPolicy(source, from, target, to, (text) => text.replaceAll(from, to));
}

/** `renamed` puts the target's ARNs in place of those of the source, since a statement for another ARN has no effect in DynamoDB. */
async function copyPolicy(
  source: Table,
  from: string,
  target: Table,
  to: string,
  renamed: (text: string) => string,
): Promise<void> {
  const policyOf = async ({ client }: Table, ResourceArn: string) =>
    (await orNothing(client.call('GetResourcePolicy', { ResourceArn })))['Policy'];
  const text = await policyOf(source, from);
  if (typeof text !== 'string') return;
  const Policy = renamed(text);
  const present = await policyOf(target, to);
  if (typeof present !== 'string')
    await target.client.call('PutResourcePolicy', { ResourceArn: to, Policy }, 'ResourceInUse');
  else if (![text, Policy].some((one) => isDeepStrictEqual(jsonIn(one), jsonIn(present))))
    throw new Error(`${to} has another policy than the source`);
}

async function copyRecovery(source: Table, target: Table): Promise<void> {
  const days = describedRecoveryDays(await orNothing(source.call('DescribeContinuousBackups')));
  if (days > 0) await enableRecovery(target.client, target.name, days);
}

/** Policies may depend on tags. */
async function copyTags(source: Table, target: Table): Promise<void> {
  let NextToken: unknown;
  do {
    const page = await orNothing(
      source.client.call('ListTagsOfResource', { ResourceArn: arnOf(source), NextToken }),
    );
    // Only AWS may set these.
    const Tags = objectsOf(page['Tags']).filter(({ Key }) => !String(Key).startsWith('aws:'));
    if (Tags.length > 0)
      await target.client.call('TagResource', { ResourceArn: arnOf(target), Tags });
    NextToken = page['NextToken'];
  } while (NextToken);
}

/** The target is described anew, since the migration may have had to delete an index and to build it again. */
async function checkIndexes(source: Table, target: Table): Promise<void> {
  const present = indexesOf((await Table.find(target.client, target.name)) ?? target);
  const missing = indexesOf(source).filter((name) => !present.includes(name));
  if (missing.length > 0)
    throw new Error(`the table of the target lacks the indexes ${missing.join(', ')}`);
}

function indexesOf({ description }: Table): string[] {
  return ['GlobalSecondaryIndexes', 'LocalSecondaryIndexes', 'VectorIndexes']
    .flatMap((member) => objectsOf(description[member]))
    .filter((index) => index['IndexStatus'] !== 'DELETING')
    .map((index) => String(index['IndexName']));
}

/** The key belongs to the account of the source, so that only the user can choose one for the target. */
async function checkEncryption(source: Table, target: Table): Promise<void> {
  const isEncrypted = ({ description }: Table) =>
    ['ENABLED', 'UPDATING'].includes(String(membersOf(description['SSEDescription'])['Status']));
  if (isEncrypted(source) && !isEncrypted(target))
    throw new Error('the source has an SSESpecification, and the table of the target has none');
}

/** The regions of the target have names of their own, so that only the user can choose them. */
async function checkReplicas(source: Table, target: Table): Promise<void> {
  const isGlobal = ({ description }: Table) => objectsOf(description['Replicas']).length > 0;
  if (isGlobal(source) && !isGlobal(target))
    throw new Error('the source has replicas, and the table of the target has none');
}

function arnOf({ description }: Table): string {
  return String(description['TableArn']);
}
