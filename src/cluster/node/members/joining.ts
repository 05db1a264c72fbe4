import { FLOOR_LEVEL } from '../../../base/levels/index.ts';
import { type Clock, wait } from '../../../base/ports/index.ts';
import {
  type ClusterMap,
  type ControllerRequest,
  controllerNodesOf,
  type NodeName,
  type NodeRecord,
} from '../../../state/controller/index.ts';
import { callsOfRound, type Peers } from '../../wire/index.ts';
import type { ControllerRequests } from '../controller/controller-requests.ts';
import { addressesIn } from '../lists/node-lists.ts';
import type { ClusterDiscovery } from './cluster-discovery.ts';

const TIMEOUT_MS = 4_000;
/**
 * The backoff grows linearly in steps of this size. A connection, or the leader that another node has named, is usually available at
 * once.
 */
const FIRST_PAUSE_MS = 25;
const PAUSE_MS = 200;
/** After this many attempts, the node dials the given addresses again and forgets what it knows about the controller. */
const TURNS_OF_A_ROUND = 15;
/** A node that waits for a higher level logs a warning about once a minute. */
const TURNS_OF_A_WARNING = 20 * TURNS_OF_A_ROUND;

export interface JoiningOptions {
  readonly self: NodeRecord;
  /** `--join`: the addresses of some nodes of the cluster. */
  readonly addresses: readonly string[];
  readonly clock: Clock;
  readonly peers: Pick<Peers, 'call' | 'callOnAll' | 'follow' | 'missed' | 'up'>;
  readonly ask: ControllerRequests['ask'];
  readonly isStopped: () => boolean;
  /** Whether the log is ready. A node that joins gets replicas and shards at once, and has to write megabytes. */
  readonly isPrepared: () => boolean;
  /** Called if the cluster does not accept this node, with the reason in one line. */
  readonly refuse: (reason: string, isRemoved?: boolean) => void;
  /** Set for a node that waits if it is not accepted. */
  readonly newcomer?: Pick<ClusterDiscovery, 'note' | 'obstacle'> | undefined;
  readonly notice: (message: string) => void;
  /** The default is `notice`. */
  readonly warn?: ((message: string) => void) | undefined;
}

/**
 * Adds a node with an empty directory to a running cluster (C7). Any node that it reaches has a map, the map names the nodes of the
 * controller, and the controller adds the new node. Resolves with a map that has the new node. Nothing is written here, and after a crash
 * the node can ask again. Resolves with undefined if the node stops or is refused.
 */
export async function joinCluster(options: JoiningOptions): Promise<ClusterMap | undefined> {
  const { self, clock, peers, ask, isStopped, isPrepared, refuse, notice, warn = notice } = options;
  const { newcomer } = options;
  const addresses = options.addresses.filter((address) => address !== self.peer);
  let map: ClusterMap | undefined;
  let leader: NodeName | undefined;
  let isAdded = false;
  let tooLow: string | undefined;
  let waits = 0;
  const pause = () => wait(clock, Math.min(PAUSE_MS, FIRST_PAUSE_MS * ++waits));
  while (!isPrepared() && !isStopped()) await pause();
  waits = 0;
  for (let turn = 0; !isStopped(); turn++) {
    if (turn % TURNS_OF_A_ROUND === 0) {
      const called = callsOfRound(addresses, Math.max(0, turn / TURNS_OF_A_ROUND - 1));
      const missed = called.map((address) => {
        const reason = peers.missed(address);
        return reason ? `${address} (${reason})` : address;
      });
      for (const address of callsOfRound(addresses, turn / TURNS_OF_A_ROUND)) peers.call(address);
      map = undefined;
      const { obstacle } = newcomer ?? {};
      if (obstacle !== undefined) notice(`waits to be let in: ${obstacle}`);
      else if (turn > 0 && tooLow === undefined)
        notice(`waits for ${missed.join(', ')} to be let in`);
      else if (turn % TURNS_OF_A_WARNING === TURNS_OF_A_ROUND && tooLow) warn(tooLow);
    }
    const candidates = map ? controllerNodesOf(map) : peers.up();
    const node = leader ?? candidates[turn % candidates.length];
    leader = undefined;
    if (node !== undefined) {
      const request: ControllerRequest =
        map && !isAdded && tooLow === undefined
          ? { kind: 'command', command: { kind: 'add-node', node: self } }
          : // Only the controller has the newest map, and without a map the node does not know its members.
            { kind: 'map', consistent: isAdded && map !== undefined };
      const reply = await ask(node, request, TIMEOUT_MS);
      if (isStopped()) break;
      switch (reply.kind) {
        case 'map':
          map = reply.map;
          peers.follow(addressesIn(map.nodes));
          peers.callOnAll();
          if (map.nodes.some(({ incarnation }) => incarnation === self.incarnation)) return map;
          // `nodes forget` may have gone back to a map from before this node was added.
          isAdded = false;
          tooLow = levelObstacle(map);
          if (tooLow === undefined) continue;
          break;
        case 'outcome':
          if (reply.outcome.kind === 'refused') {
            const isRemoved = map?.removed.some((gone) => gone.incarnation === self.incarnation);
            if (newcomer && !isRemoved) {
              newcomer.note(reply.outcome.reason, 1);
              // Each attempt is an entry in the controller's log.
              await wait(clock, TIMEOUT_MS);
              map = undefined;
              break;
            }
            refuse(reply.outcome.reason, isRemoved);
            return undefined;
          }
          isAdded = true;
          continue;
        case 'not-leader':
          if (reply.leader !== '') leader = reply.leader;
          break;
        case 'unavailable':
          break;
      }
    }
    await pause();
  }
  return undefined;
}

/** The node waits instead of exiting, since the level of a new or restarted cluster rises by itself. */
function levelObstacle({ level }: ClusterMap): string | undefined {
  if (level >= FLOOR_LEVEL) return undefined;
  return `this node cannot join until the cluster has risen from level ${level} to ${FLOOR_LEVEL}: see docs/upgrading.md`;
}
