import type { Buggify, Clock, Network } from '../../base/ports/index.ts';
import type { Hello, PeerRejection } from './hello.ts';
import { Link } from './link.ts';

export interface BulkOptions {
  readonly clock: Clock;
  readonly network: Network;
  /** `host:port` of the peer. */
  readonly address: string;
  /** The hello of this node. */
  readonly hello: Hello;
  onHello(hello: Hello): PeerRejection | undefined;
  onQueued(): void;
  /** The connection is closed or could not be opened. */
  onDown(cause: string): void;
  readonly buggify: Buggify;
}

/**
 * Opens a bulk stream to a peer. Snapshots and parts of shards are sent over a connection of their own. Raft messages to the same
 * node then neither wait behind them, nor for data that the network lost and must send again. Requests may be sent at once.
 */
export function dialBulk(options: BulkOptions): Link {
  const { clock, network, address, hello, buggify } = options;
  const connection = network.connect(address, {
    onOpen: () => {},
    onData: (chunk) => link.onData(chunk),
    onClose: (reason) => link.onClose(reason),
  });
  const handler = {
    onHello: options.onHello,
    onQueued: options.onQueued,
    onDown: (_: boolean, cause: string) => options.onDown(cause),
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
