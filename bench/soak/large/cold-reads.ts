import type { SoakNode } from '../cluster.ts';
import { anonymousMib } from '../vitals.ts';
import { randomReadRate } from './device.ts';
import { readCold, readWarm } from './phases.ts';
import { engineFile, print, type Row } from './scene.ts';

const DEPTH = 16;
const DEVICE_MS = 2_000;

/** Random reads of items on the disk reach half of what the device can do, or of what the processors can do if that is less. */
export const coldReads: Row = async (scene) => {
  const { cluster, options, verdicts } = scene.stage;
  const device = Math.min(
    await randomReadRate(engineFile(cluster.nodes[0] as SoakNode), DEPTH, DEVICE_MS),
    cluster.nodes.length * (options.deviceReads ?? Number.POSITIVE_INFINITY),
  );
  const cold = await readCold(scene);
  const memory = cluster.nodes.map((node) => anonymousMib(cluster.pidOf(node)).toFixed(0));
  const warm = await readWarm(scene);
  print(`random reads of the device a second, ${DEPTH} in flight`, device.toFixed(0));
  for (const [name, { summary, bytesEach }] of Object.entries({ cold, warm })) {
    const { perSecond, p50, p99 } = summary;
    const figures = [perSecond.toFixed(0), p50.toFixed(1), p99.toFixed(1)];
    print(`${name} reads: a second, p50 ms, p99 ms`, ...figures);
    print('  KB read from the device for each', (bytesEach / 1000).toFixed(1));
  }
  print('MiB of memory of its own after the cold reads', ...memory);
  const share = cold.summary.perSecond / Math.min(device, warm.summary.perSecond);
  verdicts.atLeast('cold reads, of the device or of warm reads', Math.floor(100 * share), 50, '%');
  const failures = Object.values(cold.summary.failures).reduce((sum, count) => sum + count, 0);
  verdicts.atMost('cold reads that failed', failures, 0, '');
};
