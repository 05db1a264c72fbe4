import { existsSync, mkdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../harness/processes.ts';
import { row } from '../../harness/tables.ts';
import type { SoakNode } from '../cluster.ts';
import { type HashRange, keysIn } from '../keys.ts';
import type { Load } from '../load/load.ts';
import { BATCH_ITEMS } from '../load/request-maker.ts';
import type { Stage } from '../stage.ts';
import { coldStart, type Read } from './cold-start.ts';
import { writtenBytes } from './device.ts';

const COLUMN = 58;
/** The names of the attributes and the key. */
const ITEM_OVERHEAD_BYTES = 19;

/** A cluster of three nodes, each of which has all items. */
export interface Scene {
  readonly stage: Stage;
  readonly items: number;
  /** The size of all items, as DynamoDB counts it. */
  readonly itemBytes: number;
  /** What the device has written during the fill, for all nodes and for any other program. */
  readonly writtenBytes: number;
}

/** Measures one thing, prints its figures and adds its verdicts. */
export type Row = (scene: Scene) => Promise<void>;

export async function fill(stage: Stage): Promise<Scene> {
  const { options, settings } = stage;
  const size = options.valueBytes + ITEM_OVERHEAD_BYTES;
  const count = Math.ceil((options.gigabytes * 1e9) / size / BATCH_ITEMS) * BATCH_ITEMS;
  const scene = { stage, items: count, itemBytes: count * size, writtenBytes: Number.NaN };
  const kept = options.filled && join(options.filled, `${count}x${size}-${options.port}`);
  if (kept && existsSync(kept)) {
    await copyStopped(stage, kept, settings.directory);
    return scene;
  }
  const before = writtenBytes(settings.directory);
  await stage.fill(0, count);
  const written = writtenBytes(settings.directory) - before;
  if (kept) await copyStopped(stage, settings.directory, kept);
  return { ...scene, writtenBytes: written };
}

/** Kills the nodes, replaces one directory by a copy of the other, and starts them again. */
async function copyStopped({ cluster }: Stage, from: string, to: string): Promise<void> {
  await cluster.kill(...cluster.nodes);
  rmSync(to, { recursive: true, force: true });
  mkdirSync(to, { recursive: true });
  await run('cp', ['-a', `${from}/.`, to]);
  await run('sync', ['-f', to]);
  for (const node of cluster.nodes) cluster.startNode(node);
  for (const node of cluster.nodes) await cluster.ready(node);
}

export function engineFile({ directory }: SoakNode): string {
  return join(directory, 'engine', 'data.mdb');
}

export function engineBytes({ stage }: Scene): number[] {
  return stage.cluster.nodes.map((node) => statSync(engineFile(node)).size);
}

/** Consistent reads of random items, as fast as the connections can send them. */
export function randomReads({ stage, items }: Scene): Load {
  return stage.load('get', { order: 'random', first: 0, count: items }, { kind: 'full' });
}

/** Ends all nodes, and starts them with none of their files in memory. Resolves with the seconds until every shard serves through each. */
export async function restartCold({ stage }: Scene, by: 'SIGKILL' | 'SIGTERM'): Promise<number> {
  const { cluster, settings } = stage;
  const { tables } = await cluster.statusBy(cluster.nodes[0] as SoakNode);
  const shards: readonly HashRange[] = tables.flatMap((table) => table.shards);
  const keys = shards.flatMap((shard) => keysIn(shard, 1));
  const reads = keys.map(
    (key): Read => [
      'GetItem',
      { TableName: settings.table, Key: { pk: { S: key } }, ConsistentRead: true },
    ],
  );
  return coldStart(cluster, by, reads);
}

export function print(what: string, ...figures: readonly string[]): void {
  row([what], figures, COLUMN);
}
