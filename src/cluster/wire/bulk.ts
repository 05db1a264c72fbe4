import { Link, type LinkHandler } from './link.ts';
import type { PeersOptions } from './peers-options.ts';

/**
 * Opens a bulk stream to a peer. Snapshots and parts of shards are sent over a connection of their own. Raft messages to the same
 * node then neither wait behind them, nor for data that the network lost and must send again. Requests may be sent at once.
 */
export function dialBulk(
  options: PeersOptions,
  address: string,
  own: Pick<LinkHandler, 'onHello' | 'onQueued' | 'onDown'>,
): Link {
  const { clock, network, buggify } = options;
  const hello = options.hello();
  const connection = network.connect(address, {
    onOpen: () => {},
    onData: (chunk) => link.onData(chunk),
    onClose: (reason) => link.onClose(reason),
  });
  const handler = {
    ...own,
    // On a bulk stream, the peer only answers requests.
    onRaft: () => {},
    onRequest: () => {},
    position: () => 0,
    newestReplica: () => 0,
    onPosition: () => {},
    // The main connection reports these events.
    onRefusal: () => {},
    onOtherProtocol: () => {},
    onSilent: () => {},
  };
  const link = new Link(clock, connection, hello.clusterId, handler, buggify);
  link.sendHello({ ...hello, stream: 'bulk' });
  return link;
}
