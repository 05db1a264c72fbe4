import type { Clock } from '../../../base/ports/index.ts';
import {
  type ClusterMap,
  CONTROLLER_GROUP,
  controllerNodesOf,
  type NodeName,
} from '../../../state/controller/index.ts';
import type { ControllerRequests } from '../controller/controller-requests.ts';
import type { Replicas } from '../hosting/replicas.ts';

const TIMEOUT_MS = 4_000;
const PAUSE_MS = 200;
/** The last request of each round goes to any node, which need not have a replica of the controller. */
const ASKS_OF_A_ROUND = 4;

interface Watching {
  readonly self: NodeName;
  readonly knownMap: ClusterMap;
  readonly replicas: Pick<Replicas, 'controller' | 'nodeOf' | 'roster'>;
  learnMap(map: ClusterMap): void;
  readonly askController: ControllerRequests['ask'];
}

/**
 * Keeps the map of a node up to date if no replica of the controller on this node does.
 *
 * A controller replica that has a leader gets every change itself. One that was removed in the meantime has no leader any more, and
 * one that does not know its leader's address cannot respond and gets nothing. In these cases the node asks the controller's members
 * in turn. While they fail, it sometimes asks any other node, which has a map, too: when a node comes back, all members that it knew may have
 * been replaced. These include the connected nodes that it does not know yet. It may need one of their replicas for a majority of
 * the controller.
 */
export function watchMap(
  node: Watching,
  clock: Clock,
  stopped: () => boolean,
  connected: () => readonly NodeName[],
): void {
  let turn = 0;
  let emptySince: number | undefined;
  const ask = async () => {
    if (stopped()) return;
    const { replicas } = node;
    const { controller, roster } = replicas;
    const isForAll = turn % ASKS_OF_A_ROUND === ASKS_OF_A_ROUND - 1;
    const all = () => [...new Set([...roster.nodes.map(({ name }) => name), ...connected()])];
    const known = isForAll ? all() : controllerNodesOf(roster);
    const others = known.filter((name) => name !== node.self);
    const at = isForAll ? Math.floor(turn / ASKS_OF_A_ROUND) : turn;
    const other = others[at % others.length];
    const isLed = controller && replicas.nodeOf(CONTROLLER_GROUP, controller.replica.leader);
    // A new replica usually gets its snapshot at once, but it may have to wait for those of large groups.
    const isEmpty = controller?.replica.raft.config.incoming.length === 0;
    emptySince = isEmpty ? (emptySince ?? clock.monotonic()) : undefined;
    const isWaiting = emptySince !== undefined && clock.monotonic() - emptySince >= TIMEOUT_MS;
    if ((!isLed || isWaiting) && other !== undefined) {
      const request = { kind: 'watch', after: node.knownMap.number } as const;
      const reply = await node.askController(other, request, TIMEOUT_MS);
      if (reply.kind === 'map') {
        node.learnMap(reply.map);
        void ask(); // it answers: stay with it
        return;
      }
      if (reply.kind === 'unchanged') {
        // The controller works, so that only its members are asked. They take turns, since one of them may be cut off.
        turn += turn % ASKS_OF_A_ROUND === ASKS_OF_A_ROUND - 2 ? 2 : 1;
        void ask();
        return;
      }
    }
    turn++;
    clock.after(PAUSE_MS, () => void ask());
  };
  void ask();
}
