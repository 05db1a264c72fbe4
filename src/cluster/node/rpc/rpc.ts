import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import { type Feature, supports } from '../../../base/levels/index.ts';
import type { Buggify } from '../../../base/ports/index.ts';
import type { NodeName } from '../../../state/controller/index.ts';
import {
  newestLevelOf,
  type PeerReply,
  type Peers,
  Relay,
  type Responder,
} from '../../wire/index.ts';
import type { Codec } from './codecs.ts';

/** The address of an RPC service. */
export interface Endpoint {
  /** Its number on the wire. The numbers 1 to 28 are taken, and none is ever used for another service. */
  readonly number: number;
  /** `relayed` goes through a third node if necessary (F11), and `direct` never does. `bulk` takes the connection for large messages. */
  readonly route: 'relayed' | 'direct' | 'bulk';
}

/** An RPC service between nodes. Each is defined next to its handler. */
export interface PeerService<Request, Response> extends Endpoint {
  /** A connected peer whose build lacks this feature is not asked, since it would not answer. */
  readonly feature?: Feature;
  readonly timeoutMs: number;
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
}

/** Handles a peer's request. `payload` is valid only during the call. */
type Receiver = (payload: ByteReader, respond: Responder, from: NodeName) => void;

export const RELAYED: Endpoint = { number: 10, route: 'direct' };
const PRESENCE: Endpoint = { number: 11, route: 'direct' };
const PRESENCE_TIMEOUT_MS = 1_000;

export interface RpcOptions {
  readonly self: NodeName;
  readonly peers: Peers;
  /** All nodes of the newest map. */
  readonly nodes: () => readonly NodeName[];
  /** Called if a handler rejects. */
  readonly fatal: (error: unknown) => void;
  readonly buggify: Buggify;
}

/** Sends requests to nodes by name, and passes the requests of other nodes to their handlers. */
export class Rpc {
  readonly self: NodeName;
  readonly #options: RpcOptions;
  readonly #relay: Relay;
  readonly #receivers: (Receiver | undefined)[] = [];
  readonly #handlers = new Map<Endpoint, (request: never, from: NodeName) => unknown>();

  constructor(options: RpcOptions) {
    const { self, peers, nodes, buggify } = options;
    this.self = self;
    this.#options = options;
    this.#relay = new Relay({ peers, service: RELAYED.number, nodes, buggify });
    this.receive(RELAYED, (payload, respond) => this.#relay.onRequest(payload, respond));
    this.receive(PRESENCE, (_, respond) => respond(() => {}));
  }

  /** Resolves with undefined if the node does not answer. A request to this node itself does not use the network. */
  ask<Request, Response>(
    node: NodeName,
    service: PeerService<Request, Response>,
    request: Request,
  ): Promise<Response | undefined> {
    if (node === this.self) {
      const response = this.#handlers.get(service)?.(request as never, node);
      return Promise.resolve(response as Response | undefined);
    }
    const hello = this.#options.peers.hello(node);
    if (hello && service.feature && !supports(newestLevelOf(hello), service.feature))
      return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const write = (writer: ByteWriter) => service.request.write(writer, request);
      this.send(node, service, write, service.timeoutMs, (reply) =>
        resolve(typeof reply === 'object' ? service.response.read(reply) : undefined),
      );
    });
  }

  /** Registers the handler of a service. Until then requests for it time out. */
  serve<Request, Response>(
    service: PeerService<Request, Response>,
    handle: (request: Request, from: NodeName) => Response | Promise<Response>,
  ): void {
    this.#handlers.set(service, handle);
    this.receive(service, (payload, respond, from) => {
      const answer = (response: Response) =>
        respond((writer) => service.response.write(writer, response));
      const response = handle(service.request.read(payload), from);
      if (response instanceof Promise) response.then(answer).catch(this.#options.fatal);
      else answer(response);
    });
  }

  /** Sends an encoded request. It is for callers that must know why there is no response, or are on the path of every request. */
  send(
    node: NodeName,
    { number, route }: Endpoint,
    write: (writer: ByteWriter) => void,
    timeoutMs: number,
    settle: (reply: PeerReply) => void,
  ): void {
    if (route === 'relayed') this.#relay.request(node, number, write, timeoutMs, settle);
    else {
      const stream = route === 'bulk' ? 'bulk' : 'main';
      this.#options.peers.request(node, number, write, timeoutMs, settle, stream);
    }
  }

  /** Registers a receiver that decodes the requests of {@link send} itself. */
  receive({ number }: Endpoint, receiver: Receiver): void {
    invariant(!this.#receivers[number], `two services have the number ${number}`);
    this.#receivers[number] = receiver;
  }

  /** Whether a peer responds on its own connection. */
  responds(node: NodeName): Promise<boolean> {
    return new Promise((resolve) => {
      const settle = (reply: PeerReply) => resolve(typeof reply === 'object');
      this.send(node, PRESENCE, () => {}, PRESENCE_TIMEOUT_MS, settle);
    });
  }

  /** Whether this node, or any node that it reaches, can reach the node. */
  isHeard(node: NodeName): Promise<boolean> {
    if (node === this.self) return Promise.resolve(true);
    return this.#relay.hears(node, PRESENCE.number, PRESENCE_TIMEOUT_MS);
  }

  /** A newer peer may ask for what this version does not know. Its request then times out. */
  onRequest(from: NodeName, service: number, payload: ByteReader, respond: Responder): void {
    this.#receivers[service]?.(payload, respond, from);
  }
}
