import { type FeatureLevel, supports } from '../../../base/levels/index.ts';
import { BUCKETS_MS, SAMPLE_MS, type Sample } from '../../../base/monitor/index.ts';
import type { ClusterMap, NodeName } from '../../../state/controller/index.ts';
import type { Services } from '../rpc/services.ts';

/** The response of `GET /_flotilla/history`. */
export interface ClusterHistory {
  readonly sampleMs: number;
  /** The upper bounds of all buckets of a sample but the last. */
  readonly bucketsMs: readonly number[];
  readonly nodes: readonly {
    readonly name: NodeName;
    /** `older` is a node whose level has no history. Only a node that is `up` has samples. */
    readonly state: 'up' | 'down' | 'older';
    readonly samples: readonly Sample[];
  }[];
}

interface Sources {
  readonly self: NodeName;
  readonly map: ClusterMap;
  /** Undefined for a node to which there is no connection. */
  levelOf(node: NodeName): FeatureLevel | undefined;
}

/** Collects the samples of the last `ms` from all nodes. */
export async function collectHistory(
  cluster: Sources,
  services: Pick<Services, 'askForHistory'>,
  ms: number,
): Promise<ClusterHistory> {
  const { self, map } = cluster;
  const asked = map.nodes.map(async ({ name }): Promise<ClusterHistory['nodes'][number]> => {
    const level = cluster.levelOf(name);
    if (name !== self && !supports(level ?? map.level, 'history')) {
      return { name, state: level === undefined ? 'down' : 'older', samples: [] };
    }
    const samples = await services.askForHistory(name, ms);
    return { name, state: samples ? 'up' : 'down', samples: samples ?? [] };
  });
  return { sampleMs: SAMPLE_MS, bucketsMs: BUCKETS_MS, nodes: await Promise.all(asked) };
}
