import { errorSummary } from '../../client/index.ts';
import { membersOf, objectsOf } from '../../formats/index.ts';
import { comparable, kindOf, liveTable, setSettings } from '../../tables/index.ts';
import type { Safeguard } from '../portable.ts';
import { Table } from '../table.ts';
import { enabledStreamArn } from './schema.ts';

/** Gives the target a safeguard of the source, or throws the reason why it lacks it. It may be repeated. */
type Step = (source: Table, target: Table) => Promise<void>;

const STEPS: Readonly<Record<Safeguard, Step>> = {
  policy: copyPolicies,
  recovery: (source, target) => copy('recovery', source, target),
  // Policies may depend on tags.
  tags: (source, target) => copy('tags', source, target),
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
        `${errorSummary(error)}; correct that, or add --without ${name} to --finish to switch without the ${name} of the source`,
      );
    });
}

async function copy(kind: string, source: Table, target: Table): Promise<void> {
  const { settings } = await liveTable(source.client, source.description, [kind]);
  // Only AWS may set tags with its prefix.
  const own = Object.entries(settings).filter(
    ([name, value]) => value !== undefined && kindOf(name) === kind && !name.startsWith('tag:aws:'),
  );
  if (own.length > 0) await setSettings(target.client, target.name, Object.fromEntries(own));
}

/** The target's ARNs take the place of those of the source, since a statement for another ARN has no effect in DynamoDB. */
async function copyPolicies(source: Table, stale: Table): Promise<void> {
  const target = (await Table.find(stale.client, stale.name)) ?? stale;
  const [from = '', to] = [enabledStreamArn(source), enabledStreamArn(target)];
  const { settings: written } = await liveTable(source.client, source.description, ['policy']);
  for (const name of to === undefined ? ['policy'] : ['stream-policy', 'policy']) {
    const text = name === 'policy' ? written[name] : written[name]?.replaceAll(from, String(to));
    if (text === undefined) continue;
    const renamed = { [name]: text.replaceAll(arnOf(source), arnOf(target)) };
    const { settings } = await liveTable(target.client, target.description, ['policy']);
    const present = comparable(settings, name);
    if (present === undefined) await setSettings(target.client, target.name, renamed);
    else if (![written, renamed].some((one) => comparable(one, name) === present))
      throw new Error(
        `${name === 'policy' ? arnOf(target) : to} has another policy than the source`,
      );
  }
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
