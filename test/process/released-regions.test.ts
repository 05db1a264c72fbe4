import { expect, onTestFinished, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { Era } from '../fixtures/era.ts';
import { itemsOf, levelOf } from '../fixtures/kept.ts';
import {
  IN_EAST,
  IN_WEST,
  itemsAfter,
  SHARED,
  startRegion,
  storeFlags,
  TABLE,
  unpackRegions,
  write,
} from '../fixtures/regions.ts';
import { ask, type Item } from '../fixtures/writer.ts';
import { type ClusterNode, PROGRAM, ProcessCluster, until } from './processes.ts';

const TOP_K = 100;
const POLL = { interval: 250 };

const idOf = ({ pk }: Item) => Number((pk as { S: string }).S);
const sorted = (items: readonly Item[]) => items.toSorted((a, b) => idOf(a) - idOf(b));
const versionsOf = (items: readonly Item[]) =>
  sorted(items).map(({ pk, version }) => [pk, version]);

/** The first coordinate of an item is its id, so that searches along that axis find the lowest or the highest ids. */
async function search(node: ClusterNode, TableName: string, IndexName: string, first: number) {
  const SearchVector = [first, 0, 0, 0, 0, 0, 0, 0].map((value) => ({ N: `${value}` }));
  const { body } = await ask(node, 'SearchVectors', {
    TableName,
    IndexName,
    SearchVector,
    TopK: TOP_K,
  });
  return versionsOf((body['SearchResults'] as { Item: Item }[]).map((result) => result.Item));
}

async function expectItems(node: ClusterNode, table: string, items: readonly Item[]) {
  await expect.poll(async () => sorted(await itemsOf(node, table)), POLL).toEqual(items);
  await expect
    .poll(() => search(node, table, 'EUCLIDEAN', -10_000), POLL)
    .toEqual(versionsOf(items.slice(0, TOP_K)));
  await expect
    .poll(() => search(node, table, 'DOT_PRODUCT', 1), POLL)
    .toEqual(versionsOf(items.slice(-TOP_K)));
}

test('[V1] two regions of 0.3.0 have all their items and vectors, exchange their backlogs, and restore from an encrypted store', async () => {
  const pair = await ProcessCluster.create(2);
  onTestFinished(() => pair.stop());
  const [east, west] = pair.nodes as [ClusterNode, ClusterNode];
  const { archivedAt, endedAt } = unpackRegions(5, east);
  const era = new Era(PROGRAM, endedAt + 10_000);
  const { stdout } = await era.run('backup', 'verify', ...storeFlags(east));
  expect(stdout).toMatch(/^backup \S+: ok.*\n +needs the master key.*\narchive \S+: ok/);

  await startRegion(pair, west, era);
  await expectItems(west, TABLE, itemsAfter(...SHARED, ...IN_WEST));
  await pair.process(west).end('SIGTERM');
  await startRegion(pair, east, era);
  await expectItems(east, TABLE, itemsAfter(...SHARED, ...IN_EAST));

  await startRegion(pair, west, era);
  for (const node of pair.nodes)
    await until('the level has risen', async () => (await levelOf(node)) === NEWEST_LEVEL);
  const later = [5, 15, 4] as const;
  await write(west, [later]);
  for (const node of pair.nodes)
    await expectItems(node, TABLE, itemsAfter(...SHARED, ...IN_WEST, ...IN_EAST, later));

  // The unpacked directories are copies, so that the cluster takes the backup and the archive for those of another.
  const [backup = '', archive = ''] = stdout.match(/\S+(?=: ok)/g) ?? [];
  const restore = ['restore', '--tables', TABLE, '--endpoint', `http://127.0.0.1:${east.httpPort}`];
  await era.run(...restore, '--suffix=-backup', backup);
  await expectItems(east, `${TABLE}-backup`, itemsAfter(...SHARED));
  await era.run(
    ...restore,
    '--suffix=-time',
    '--archive',
    archive,
    '--time',
    new Date(archivedAt).toISOString(),
  );
  await expectItems(east, `${TABLE}-time`, itemsAfter(...SHARED, ...IN_EAST));
});
