import { connect } from 'node:net';
import { evict } from '../../harness/device.ts';
import { sleep } from '../../harness/proc.ts';
import { giveUp } from '../../harness/processes.ts';
import { OK } from '../../load/client.ts';
import type { Cluster, ClusterNode } from '../../systems/cluster.ts';

const POLL_MS = 20;
const GIVE_UP_MS = 600_000;

export type Read = readonly [operation: string, content: object];

/**
 * Kills nodes, and starts them with none of their files in memory. `reads` has a request for each shard. Resolves with the seconds from
 * the start until each node has answered all of them.
 */
export async function coldStart(
  cluster: Cluster,
  nodes: readonly ClusterNode[],
  reads: readonly Read[],
): Promise<number> {
  await cluster.kill(...nodes);
  for (const { directory } of nodes) evict(directory);
  const began = performance.now();
  for (const node of nodes) cluster.startNode(node);
  await Promise.all(
    nodes.map(async ({ name, port }) => {
      const pause = () => {
        if (performance.now() - began > GIVE_UP_MS) giveUp(`${name} does not serve again`);
        return sleep(POLL_MS);
      };
      // Requests that are refused would take a tenth of the processors from the nodes.
      while (!(await listens(port))) await pause();
      for (const read of reads) {
        while ((await cluster.client.attempt(port, ...read)).kind !== OK) await pause();
      }
    }),
  );
  return (performance.now() - began) / 1000;
}

function listens(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.once('connect', () => socket.destroy()).once('close', (hadError) => resolve(!hadError));
    socket.on('error', () => {});
  });
}
