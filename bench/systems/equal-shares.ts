/** Each node gets the same small share of a core, so that a machine with few cores can stand in for many. */
import { enter, processorGroup } from '../harness/control-group.ts';
import { type Cluster, poll } from './cluster.ts';

/** With Kubernetes' period of 100 ms, a node would stand still for most of a tick of Raft. */
const PERIOD_MS = 20;
/** V8 drops compiled code while a cluster waits for its turn, and a limited node would need a minute to get it back. */
export const STAYS_WARM = ['--no-memory-reducer', '--no-flush-bytecode'];

export function giveEqualShares(pids: Iterable<number>, percent: number): void {
  for (const pid of pids) enter(processorGroup(`${pid}`, percent / 100, PERIOD_MS), pid);
}

/** A node that has stalled hands its group over for half a minute. Another node would then do the work of two, and limit the rate. */
export async function untilBalanced(cluster: Cluster): Promise<void> {
  const isBalanced = async () => {
    const { nodes, groups } = await cluster.status('limit=0');
    const leaders = new Set(groups.filter(({ id }) => id > 0).map(({ leader }) => leader));
    return nodes.every(({ name }) => leaders.has(name));
  };
  if (await isBalanced()) return;
  const what = `each of ${cluster.nodes.length} nodes leads a group`;
  console.log(`[${process.uptime().toFixed(0)} s] waiting until ${what}`);
  await poll(what, isBalanced, 2_000);
}
