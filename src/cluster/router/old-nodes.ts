import { type Feature, levelFor } from '../../base/levels/index.ts';
import type { ClusterClient } from './cluster-client.ts';
import type { OldNodes } from './types.ts';

/**
 * Waits until the cluster has the level, because a new cluster gets it a moment after it was formed. Resolves with the nodes that do not
 * support it if that takes too long.
 */
export async function oldNodesOf(
  client: ClusterClient,
  feature: Feature,
): Promise<OldNodes | undefined> {
  const level = levelFor(feature);
  const { cluster } = client;
  const attempts = client.begin();
  while (cluster.map.level < level) {
    if (attempts.remainingMs <= 0) {
      const nodes = cluster.map.nodes.map(({ name }) => name);
      return {
        kind: 'old-nodes',
        nodes: nodes.filter((node) => (cluster.levelOf(node) ?? 0) < level),
      };
    }
    await attempts.pause();
    await client.refreshMap();
  }
  return undefined;
}
