import { type FeatureLevel, supports } from '../../../base/levels/index.ts';
import { BUCKETS_MS, SAMPLE_MS, type Sample } from '../../../base/monitor/index.ts';
import type { ClusterMap, NodeName } from '../../../state/controller/index.ts';
import { json, VARINT } from '../rpc/codecs.ts';
import type { PeerService, Rpc } from '../rpc/rpc.ts';

/** Asks a node for the samples that it has taken in the given number of milliseconds. */
export const HISTORY: PeerService<number, readonly Sample[]> = {
  number: 15,
  feature: 'history',
  route: 'relayed',
  timeoutMs: 1_000,
  request: VARINT,
  response: json(),
};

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
  rpc: Rpc,
  ms: number,
): Promise<ClusterHistory> {
  const { self, map } = cluster;
  const asked = map.nodes.map(async ({ name }): Promise<ClusterHistory['nodes'][number]> => {
    const level = cluster.levelOf(name);
    if (name !== self && !supports(level ?? map.level, 'history')) {
      return { name, state: level === undefined ? 'down' : 'older', samples: [] };
    }
    const samples = await rpc.ask(name, HISTORY, ms);
    return { name, state: samples ? 'up' : 'down', samples: samples ?? [] };
  });
  return { sampleMs: SAMPLE_MS, bucketsMs: BUCKETS_MS, nodes: await Promise.all(asked) };
}
