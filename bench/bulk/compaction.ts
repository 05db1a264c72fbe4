/** The space that three nodes take after nine tenths of their orders were deleted and they were compacted. */
import { execFile } from 'node:child_process';
import { lstatSync, mkdtempSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Sample } from '../harness/comparison.ts';
import type { Build } from '../harness/run.ts';
import { Cluster, untilBalanced } from '../systems/cluster.ts';
import { countCosts, MICROSECONDS } from './cost.ts';
import type { Bucket } from './flotilla-round.ts';
import { Operator } from './operator.ts';

/** Each bucket becomes a table of its name. */
export type Tenths = Readonly<Record<'kept' | 'deleted', Bucket>>;

export async function measureCompaction(
  build: Build,
  parent: string,
  tenths: Tenths,
): Promise<Sample> {
  const buckets = Object.entries(tenths);
  const folders = buckets.map(([name, { folder }]) => `${name}=${folder}`).join();
  const flags = ['--backup-store', mkdtempSync(join(parent, 'store-')), '--buckets', folders];
  const cluster = await new Cluster(build, mkdtempSync(join(parent, 'compact-')), 3, flags).start();
  await untilBalanced(cluster);
  for (const [name, { items }] of buckets)
    await new Operator(cluster, items).importTable(name, name);
  const megabytes = (folder = '') =>
    cluster.nodes.reduce((sum, { directory }) => sum + allocatedIn(join(directory, folder)), 0) /
    1e6;
  const [before, engineBefore] = [megabytes(), megabytes('engine')];
  const costs = countCosts(cluster, tenths.deleted.items);
  await new Operator(cluster, tenths.deleted.items).deleteTable('deleted');
  const deletion = costs()[MICROSECONDS] ?? Number.NaN;
  const began = performance.now();
  const command = ['nodes', 'compact', '--endpoint', `http://127.0.0.1:${cluster.ports[0]}`];
  await promisify(execFile)(process.execPath, [join(build.tree, 'dist/cli/main.js'), ...command]);
  const seconds = (performance.now() - began) / 1000;
  const [after, engineAfter] = [megabytes(), megabytes('engine')];
  await cluster.remove();
  return {
    'µs for a deleted item': deletion,
    'seconds of the compaction': seconds,
    'MB before': before,
    'MB after': after,
    'allocated bytes ÷ before': after / before,
    'those of the engine ÷ before': engineAfter / engineBefore,
  };
}

function allocatedIn(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => lstatSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0)
    .reduce((sum, blocks) => sum + 512 * blocks, 0);
}
