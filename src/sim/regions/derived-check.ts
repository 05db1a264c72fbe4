// Checks that a region's stream and vector index agree with its items, once the world is at rest.

import { utf8Text } from '../../base/bytes/index.ts';
import { itemJson } from '../../state/store/index.ts';
import { StreamFollower } from '../streams/follower.ts';
import { RebuiltTable } from '../streams/rebuilt-table.ts';
import type { World } from '../world.ts';
import { TABLE } from './region-clients.ts';
import type { RegionWorlds } from './region-worlds.ts';
import { versionsIn } from './replica-check.ts';

const STREAM_ROUNDS = 16;
const HITS_MAX = 100;

type Item = Readonly<Record<'pk' | 'v', { readonly S: string }>>;

/** Each region has a stream of its own, with the changes of all regions. */
export async function streamDifferences(
  regions: RegionWorlds,
  region: string,
  hasSmallJournals: boolean,
): Promise<readonly string[]> {
  const ask = async (operation: string, input: object) => {
    const { error, body } = await regions.call(region, operation, input);
    return error ?? body;
  };
  const { body } = await regions.call<{ Table?: { LatestStreamArn?: string } }>(
    region,
    'DescribeTable',
    { TableName: TABLE },
  );
  const arn = body.Table?.LatestStreamArn;
  if (hasSmallJournals || arn === undefined) return [];
  const rebuilt = new RebuiltTable(['pk']);
  const follower = new StreamFollower(arn, (record) => rebuilt.take(record));
  // A shard is read after its parent, and a table has split and moved at most this many times.
  for (let rounds = 0; rounds < STREAM_ROUNDS; rounds++) await follower.round(ask);
  return [...rebuilt.faults, ...rebuilt.differences(itemsIn(regions.world(region)))].map(
    (text) => `${region}: ${text}`,
  );
}

/** A search of the vector index must find the region's items, as many as it may return. */
export async function searchDifferences(
  regions: RegionWorlds,
  region: string,
): Promise<readonly string[]> {
  const { error, body } = await regions.call<{ SearchResults?: { Item: Item }[] }>(
    region,
    'SearchVectors',
    {
      TableName: TABLE,
      IndexName: 'by-shape',
      SearchVector: [{ N: '0' }, { N: '0' }],
      TopK: HITS_MAX,
    },
  );
  const nameOf = ({ pk, v }: Item) => `${pk.S}=${v.S}`;
  const items = itemsIn(regions.world(region)).map(nameOf);
  const found = (body.SearchResults ?? []).map(({ Item }) => nameOf(Item));
  const right = new Set(found.filter((one) => items.includes(one))).size;
  return !error && right === found.length && right === Math.min(items.length, HITS_MAX)
    ? []
    : [`${region}: a search gives ${error ?? found} for the items ${items}`];
}

export function itemsIn(world: World): readonly Item[] {
  return (versionsIn(world, TABLE) ?? []).flatMap(({ item }) =>
    item ? JSON.parse(utf8Text(itemJson(item))) : [],
  );
}
