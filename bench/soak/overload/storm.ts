import { sleep } from '../../harness/proc.ts';
import type { ClusterNode } from '../../systems/cluster.ts';
import type { Keys } from '../load/load.ts';
import { measure, printPhase, printPhaseHeader, type Stage } from '../stage.ts';
import { judgeServed, type Options, peakRequestsOf, separateCores } from './crowd.ts';

/** A node accepts 10 000 connections. */
const CLIENTS = 9_900;
const SETTLE_SECONDS = 5;
/** After such a stop, clients with a timeout may give up even if they were served in time before. */
const STOP_MS = 1_200;

/**
 * One node has as many clients as it accepts. Like SDKs, they have one request each in progress. Without `--sdk`, they have no
 * timeout, so that all of them wait.
 */
export async function storm(stage: Stage<Options>, keys: Keys): Promise<void> {
  const { cluster, options } = stage;
  const count = Math.min(CLIENTS, options.crowd);
  const settling = Math.min(SETTLE_SECONDS, options.seconds);
  const node = cluster.nodes[0] as ClusterNode;
  separateCores(stage);
  for (const work of options.work) {
    const clients = (connections: number) => ({
      ...stage.load(work, keys, { kind: 'full' }, connections, [node.port]),
      isSdk: options.sdk,
    });
    const peak = async (from: number) =>
      measure(
        await stage.play('peak', clients(Math.min(count, peakRequestsOf(work))), from),
        from,
        options.seconds,
      );
    const before = await peak(options['warm-up']);
    const crowd = await stage.play('crowd', clients(count), settling);
    process.kill(cluster.pidOf(node), 'SIGSTOP');
    await sleep(STOP_MS);
    process.kill(cluster.pidOf(node), 'SIGCONT');
    const during = await measure(crowd, crowd.seconds.length + settling, options.seconds);
    const after = await peak(settling);
    printPhaseHeader();
    printPhase(`${work}: peak before`, before);
    printPhase(`${work}: ${count} clients`, during);
    printPhase(`${work}: peak after`, after);
    judgeServed(stage, work, { before, during, after });
  }
}
