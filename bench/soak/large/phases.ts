import { enter, readsGroup } from '../../harness/control-group.ts';
import { sleep } from '../../harness/proc.ts';
import type { Load } from '../load/load.ts';
import { type Summary, summaryOf } from '../load/summary.ts';
import { progressOf, secondsOf } from '../stage.ts';
import { deviceOf, load, PAGE_BYTES, readBytes } from './device.ts';
import { engineBytes, engineFile, randomReads, restartCold, type Scene } from './scene.ts';

/** The nodes compile their code in these seconds, in which they read a few items again and again. */
const WARM_UP_SECONDS = 3;
const WARM_UP_KEYS = 100;
/** Cold reads end when they may have brought this part of the files into memory. */
const CACHED_SHARE = 1 / 4;
/** Warm reads choose among all items if these have at most this many bytes. Otherwise they choose among a few, which fit into memory. */
const WARM_BYTES_MAX = 500e6;
const WARM_KEYS = 20_000;

export interface Reads {
  readonly summary: Summary;
  /** What the nodes have read from the device for each request. It includes their scrubs. */
  readonly bytesEach: number;
}

/** Starts something that runs beside the reads. It resolves with the function that ends it. */
export type Beside = () => Promise<() => Promise<unknown>>;

/** Restarts the nodes with an empty page cache, and reads random items for as long as at most a quarter of the data is in memory. */
export async function readCold(scene: Scene, beside?: Beside): Promise<Reads> {
  const { stage } = scene;
  await restartCold(scene, 'SIGTERM');
  const { cluster, options, settings } = stage;
  for (const node of options.deviceReads ? cluster.nodes : []) {
    const group = readsGroup(node.name, deviceOf(settings.directory), options.deviceReads ?? 0);
    enter(group, cluster.pidOf(node));
  }
  const reads = randomReads(scene);
  const few = { ...reads, keys: { ...reads.keys, count: WARM_UP_KEYS } };
  await (await stage.play('warm-up', few, WARM_UP_SECONDS)).stop();
  const pages = engineBytes(scene).reduce((sum, bytes) => sum + bytes, 0) / PAGE_BYTES;
  return measure(scene, 'cold reads', reads, CACHED_SHARE * pages, beside);
}

/** Reads random items that are in memory. */
export async function readWarm(scene: Scene, beside?: Beside): Promise<Reads> {
  const { stage, items, itemBytes } = scene;
  const count = itemBytes <= WARM_BYTES_MAX ? items : WARM_KEYS;
  const reads = { ...randomReads(scene), keys: { order: 'random', first: 0, count } } as const;
  if (count === items) for (const node of stage.cluster.nodes) load(engineFile(node));
  else {
    for (const { port } of stage.cluster.nodes) {
      const once = { ...reads, ports: [port], keys: { ...reads.keys, order: 'once' } } as const;
      await (await stage.loader.run(once)).ended;
    }
  }
  await (await stage.play('warm-up', reads, WARM_UP_SECONDS)).stop();
  return measure(scene, 'warm reads', reads, Number.POSITIVE_INFINITY, beside);
}

async function measure(
  { stage }: Scene,
  name: string,
  reads: Load,
  requestsMax: number,
  beside: Beside | undefined,
): Promise<Reads> {
  const { cluster, options } = stage;
  const read = () => cluster.nodes.reduce((sum, node) => sum + readBytes(cluster.pidOf(node)), 0);
  const before = read();
  const run = await stage.loader.run(reads, (second) => progressOf(name, second));
  const end = await beside?.();
  await secondsOf(run, 1);
  const hasRoom = () => {
    const { successes, perSecond } = summaryOf(run.seconds);
    return successes + perSecond <= requestsMax;
  };
  while (run.seconds.length < options.seconds && hasRoom()) await sleep(20);
  const summary = summaryOf(run.seconds);
  const bytesEach = (read() - before) / summary.successes;
  await end?.();
  await run.stop();
  return { summary, bytesEach };
}
