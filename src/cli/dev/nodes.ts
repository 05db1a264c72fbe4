import type { Cluster, ClusterNode } from '../../public-types.ts';
import type { DevNodeState, NodeAction } from '../../server/http/index.ts';

/** The nodes of `flotilla dev`, as the buttons of the console see them. */
export interface DevNodes {
  readonly isInMemory: boolean;
  readonly all: readonly { readonly name: string; readonly endpoint: string }[];
  stateOf(name: string): DevNodeState;
  /** Begins an action that fits the state of the node. The state changes at once. */
  begin(action: NodeAction, name: string): void;
}

/** The nodes of `--memory` share this process. They cannot get signals, so they are cut off from each other instead. */
export function nodesInMemory(cluster: Cluster, onError: (error: unknown) => void): DevNodes {
  /** The cluster carries out its calls in their order, and each action has its own object here. */
  const states = new Map<string, { state: DevNodeState }>();
  const steps: Record<NodeAction, readonly [DevNodeState, (node: ClusterNode) => Promise<void>[]]> =
    {
      // A node that is cut off hands nothing over when it stops.
      'kill-node': ['killed', (node) => [node.isolate(), node.stop()]],
      'pause-node': ['paused', (node) => [node.isolate()]],
      'resume-node': ['starting', (node) => [node.reconnect()]],
      'restart-node': ['starting', (node) => [node.reconnect(), node.restart()]],
    };
  return {
    isInMemory: true,
    all: cluster.nodes,
    stateOf: (name) => states.get(name)?.state ?? 'running',
    begin(action, name) {
      const [state, calls] = steps[action];
      const entry = { state };
      states.set(name, entry);
      void Promise.all(cluster.nodes.filter((node) => node.name === name).flatMap(calls))
        .catch(onError)
        .then(() => {
          if (state === 'starting') entry.state = 'running';
        });
    },
  };
}
