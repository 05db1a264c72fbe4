import type { SoakNode } from '../cluster.ts';
import { LoadProcess } from '../load/load-process.ts';
import { summaryOf } from '../load/summary.ts';
import { type Beside, readCold, readWarm } from './phases.ts';
import { print, type Row } from './scene.ts';

const PER_SECOND = 150;
const FACTOR_MAX = 1.5;

/** One item is read again and again. Reads of other items from the disk delay it little more than reads from memory, and depose no leader. */
export const cachedKey: Row = async (scene) => {
  const { stage } = scene;
  const { cluster, verdicts } = stage;
  const reader = new LoadProcess('reader of one key');
  const key = { order: 'random', first: 0, count: 1 } as const;
  const load = stage.load(
    'get',
    key,
    { kind: 'paced', perSecond: PER_SECOND },
    cluster.ports.length,
  );
  const terms = async () => {
    const { groups } = await cluster.statusBy(cluster.nodes[0] as SoakNode);
    return groups.reduce((sum, { term }) => sum + term, 0);
  };
  const results: { p50: number; p99: number; elections: number }[] = [];
  const beside: Beside = async () => {
    const before = await terms();
    const run = await reader.run(load);
    return async () => {
      await run.stop();
      results.push({ ...summaryOf(run.seconds), elections: (await terms()) - before });
    };
  };
  await readCold(scene, beside);
  await readWarm(scene, beside);
  const [cold, warm] = results as [(typeof results)[0], (typeof results)[0]];
  for (const [name, { p50, p99 }] of Object.entries({ cold, warm })) {
    print(`a cached key beside ${name} reads: p50 ms, p99 ms`, p50.toFixed(2), p99.toFixed(2));
  }
  const what = 'p50 of a cached key beside cold reads, to warm ones';
  verdicts.atMost(what, cold.p50 / warm.p50, FACTOR_MAX, '', 2);
  verdicts.atMost('elections during cold reads', cold.elections, 0, '');
};
