import type { Clock } from '../../../base/ports/index.ts';
import type { ClusterMap } from '../../../state/controller/index.ts';
import type { Peers } from '../../wire/index.ts';
import { hostFinder, namesIn } from '../lists/node-lists.ts';
import { NOTHING } from '../rpc/codecs.ts';
import type { PeerService, Rpc } from '../rpc/rpc.ts';
import { ClusterClock, type ShownTime } from './cluster-clock.ts';

const WALL_TIME: PeerService<undefined, ShownTime> = {
  number: 14,
  route: 'direct',
  timeoutMs: 3_000,
  request: NOTHING,
  response: {
    write(writer, { wall, remembered }) {
      writer.f64(wall);
      if (remembered !== undefined) writer.f64(remembered);
    },
    read: (reader) => ({
      wall: reader.f64(),
      remembered: reader.remaining > 0 ? reader.f64() : undefined,
    }),
  },
};

/** Makes the cluster's clock on this node, which reads the clocks of other nodes and shows them its own. */
export function connectedClock(
  rpc: Rpc,
  peers: Peers,
  clock: Clock,
  map: () => ClusterMap,
): ClusterClock {
  const cluster = new ClusterClock({
    self: rpc.self,
    clock,
    members: () => namesIn(map().nodes),
    hosts: () => hostFinder(map().nodes),
    canAsk: (node) => peers.isUp(node),
    ask: (node, settle) => void rpc.ask(node, WALL_TIME, undefined).then(settle),
  });
  rpc.serve(WALL_TIME, () => ({ wall: clock.wall(), remembered: cluster.remembered }));
  return cluster;
}
