import { type Clock, wait } from '../../../base/ports/index.ts';
import {
  type ClusterMap,
  controllerNodesOf,
  type NodeName,
} from '../../../state/controller/index.ts';
import type { Peers } from '../../wire/index.ts';
import type { ControllerRequests } from '../controller/controller-requests.ts';

const TIMEOUT_MS = 4_000;
const PAUSE_MS = 200;
/** After this many attempts without a response, the operator gets a notice. */
const NOTICE_TURNS = 50;

export interface NewestMapOptions {
  readonly self: NodeName;
  readonly clock: Clock;
  readonly peers: Pick<Peers, 'follow' | 'up'>;
  readonly ask: ControllerRequests['ask'];
  readonly isStopped: () => boolean;
  readonly notice: (message: string) => void;
}

/**
 * Returns the map that was the newest one at some moment after the call, as confirmed by a majority of the controller. Any replica that it
 * does not name was removed, however new it was on this node. Undefined if the node stops first.
 */
export async function newestMap(options: NewestMapOptions): Promise<ClusterMap | undefined> {
  const { self, clock, peers, ask, isStopped, notice } = options;
  let leader: NodeName | undefined;
  // This map may be old. It only says which nodes have the controller, and their addresses.
  let map: ClusterMap | undefined;
  for (let turn = 0; !isStopped(); turn++) {
    const candidates = [self, ...(map && turn % 4 > 0 ? controllerNodesOf(map) : peers.up())];
    const node = leader ?? (candidates[turn % candidates.length] as NodeName);
    leader = undefined;
    const reply = await ask(node, { kind: 'map', consistent: true }, TIMEOUT_MS);
    if (reply.kind === 'map') return reply.map;
    if (reply.kind === 'not-leader' && reply.leader !== '') leader = reply.leader;
    const old = await ask(node, { kind: 'map', consistent: false }, TIMEOUT_MS);
    if (old.kind === 'map' && old.map.number > (map?.number ?? 0)) {
      map = old.map;
      peers.follow(map.nodes.map(({ name, peer }) => ({ name, address: peer })));
    }
    if (turn % NOTICE_TURNS === NOTICE_TURNS - 1) {
      notice('waits for the controller, to know what this node holds');
    }
    await wait(clock, PAUSE_MS);
  }
  return undefined;
}
