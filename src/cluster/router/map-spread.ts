import { wait } from '../../base/ports/index.ts';
import type { ClusterMap, NodeName } from '../../state/controller/index.ts';
import type { ClusterClient } from './cluster-client.ts';

const WAIT_MS_MAX = 3_000;
const PAUSE_MS = 50;

/**
 * Waits until every node has this map or a newer one, and has recorded that on its disk. Resolves with the nodes that have not
 * confirmed it in time.
 */
export async function awaitMapEverywhere(
  map: ClusterMap,
  { cluster, clock }: ClusterClient,
): Promise<NodeName[]> {
  const end = clock.monotonic() + WAIT_MS_MAX;
  const request = { kind: 'watch', after: map.number - 1, durable: true } as const;
  const hasMap = (name: NodeName, timeoutMs: number) =>
    new Promise<boolean>((resolve) => {
      // A request to this node itself has no timeout, and its disk may hang.
      const timer = clock.after(timeoutMs, () => resolve(false));
      void cluster.askController(name, request, timeoutMs).then(({ kind }) => {
        timer.cancel();
        resolve(kind === 'map');
      });
    });
  const missing = map.nodes.map(async ({ name }) => {
    for (let leftMs = WAIT_MS_MAX; leftMs > 0; leftMs = Math.floor(end - clock.monotonic())) {
      if (await hasMap(name, leftMs)) return [];
      await wait(clock, PAUSE_MS);
    }
    return [name];
  });
  return (await Promise.all(missing)).flat();
}
