import { sleep } from '../harness/proc.ts';
import type { SoakNode } from './cluster.ts';
import { judgeServed, peakRequestsOf, separateCores } from './crowd.ts';
import { BATCH_ITEMS } from './load/request-maker.ts';
import { measure, printPhase, printPhaseHeader, type Stage } from './stage.ts';

/** A node accepts 10 000 connections. */
const CLIENTS = 9_900;
const WARM_UP_SECONDS = 10;
const SETTLE_SECONDS = 5;
/** After such a stop, clients with a timeout may give up even if they were served in time before. */
const STOP_MS = 1_200;

/**
 * One node has as many clients as it accepts. Like SDKs, they have one request each in progress. Without `--sdk`, they have no
 * timeout, so that all of them wait.
 */
export async function storm(stage: Stage): Promise<void> {
  const { cluster, options } = stage;
  await stage.fill(0, options.items + BATCH_ITEMS);
  const keys = { order: 'random', first: 0, count: options.items } as const;
  const node = cluster.nodes[0] as SoakNode;
  separateCores(stage);
  for (const work of options.works) {
    const clients = (count: number) => ({
      ...stage.load(work, keys, { kind: 'full' }, count, [node.port]),
      isSdk: options.isSdk,
    });
    const peak = async (from: number) =>
      measure(await stage.play('peak', clients(peakRequestsOf(work)), from), from, options.seconds);
    const before = await peak(WARM_UP_SECONDS);
    const crowd = await stage.play('crowd', clients(CLIENTS), SETTLE_SECONDS);
    process.kill(cluster.pidOf(node), 'SIGSTOP');
    await sleep(STOP_MS);
    process.kill(cluster.pidOf(node), 'SIGCONT');
    const during = await measure(crowd, crowd.seconds.length + SETTLE_SECONDS, options.seconds);
    const after = await peak(SETTLE_SECONDS);
    printPhaseHeader();
    printPhase(`${work}: peak before`, before);
    printPhase(`${work}: ${CLIENTS} clients`, during);
    printPhase(`${work}: peak after`, after);
    judgeServed(stage, work, { before, during, after });
  }
}
