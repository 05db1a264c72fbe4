import type { ByteReader } from '../../base/bytes/index.ts';
import type { Buggify, Clock, Network, Random } from '../../base/ports/index.ts';
import type { ReplicaId } from '../../raft/index.ts';
import type { PeerAddress } from './address-book.ts';
import type { Hello, PeerRejection } from './hello.ts';
import type { LinkHandler, Responder } from './link.ts';

/**
 * The response to a request, as a view that is valid within the call. It is undefined if it is not known whether the request was
 * executed. With `down`, `congested` and `too-large`, the request was not sent.
 */
export type PeerReply = ByteReader | 'down' | 'congested' | 'too-large' | undefined;

export interface ClosedLink {
  /** Undefined if the other side has dialed, and has not been accepted. */
  readonly peer: string | undefined;
  /** Only with the `main` link is the peer lost. A link is in its `handshake` until the hello of the other side is accepted. */
  readonly role: 'main' | 'replaced' | 'bulk' | 'handshake';
  /** For the operator. */
  readonly cause: string;
  /** Whether the peer has stopped in good order, or is no member any more. */
  readonly isPlanned: boolean;
}

export interface PeersHandler
  extends Pick<LinkHandler, 'onHello' | 'onRaft' | 'position' | 'newestReplica'> {
  /** A peer has refused this node. */
  onRefusal(name: string, refusal: PeerRejection): void;
  /** A peer uses another version of the protocol. This is reported once, until the peer connects or uses yet another version. */
  onOtherProtocol(name: string, version: number): void;
  /** A connection is established, and both hellos were exchanged. */
  onUp(hello: Hello): void;
  onRequest(from: string, service: number, payload: ByteReader, respond: Responder): void;
  /** Called with the `position` and the `newestReplica` of a peer. */
  onPosition(hello: Hello, position: number, newestReplica: ReplicaId): void;
  /** A peer has sent nothing for a second, not even a keep-alive. */
  onSilent(name: string): void;
  /** The link to a peer has become suspect, or works again (R11). */
  onSuspicion?(name: string, isSuspect: boolean): void;
  /** A message for a peer fits into no frame, and was dropped (N2). */
  onTooLarge?(name: string, bytes: number): void;
  /** The connection to a peer is lost. `refused` is true if no process listens at its address, which means that it has exited (R10). */
  onDown(name: string, refused: boolean): void;
  /** Called for every link that closes while this node runs, before `onDown`. */
  onClosed?(link: ClosedLink): void;
}

export interface PeersOptions {
  readonly self: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  readonly handler: PeersHandler;
  /** The addresses of other nodes that were given at the start. If the node forms a cluster, `follow` sets them as well. */
  readonly given?: readonly PeerAddress[];
  /** Addresses that were given at the start without the names of their nodes. */
  readonly calls?: readonly string[];
  /** The services for whose requests clients wait. They are not left to wait on a suspect link. */
  readonly watchedServices?: readonly number[];
  /** Returns the hello of this node. It is called for each connection. */
  readonly hello: () => Hello;
  /** There is something to send. `flush` must be called at the end of the turn. */
  readonly onQueued: () => void;
  readonly buggify: Buggify;
}
