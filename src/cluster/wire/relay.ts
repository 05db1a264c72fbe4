import type { ByteReader, ByteWriter } from '../../base/bytes/index.ts';
import type { Buggify } from '../../base/ports/index.ts';
import type { Responder } from './link.ts';
import type { Peers } from './peers.ts';
import type { PeerReply } from './peers-options.ts';

// The outcomes of a relayed request, as they are encoded.
const ANSWERED = 1;
const UNKNOWN = 2;
const DOWN = 3;
const CONGESTED = 4;

/** The maximum number of nodes that are asked to forward a request. If the target is down, asking all of them would be too much. */
const WAYS_TRIED = 3;

/** The maximum number of nodes that are asked whether they reach another one. They are spread evenly over the cluster. */
const WITNESSES_MAX = 32;

export interface RelayOptions {
  readonly peers: Pick<Peers, 'isUp' | 'request'> & Partial<Pick<Peers, 'steady'>>;
  /** The number of the service that forwards requests. */
  readonly service: number;
  /** Returns the nodes that may be asked. */
  readonly nodes: () => readonly string[];
  readonly buggify: Buggify;
}

/**
 * Sends requests to nodes, and lets another node forward them if this node cannot reach the target (F11). If only some connections
 * are cut, a leader may keep its majority, and nodes that cannot reach it would have to wait until the network works again. A
 * request is forwarded at most once.
 */
export class Relay {
  readonly #options: RelayOptions;
  /** For each target, the node that forwarded the last request successfully. */
  readonly #ways = new Map<string, string>();
  #turn = 0;

  constructor(options: RelayOptions) {
    this.#options = options;
  }

  /** Sends a request on the main stream, like `Peers.request`. */
  request(
    to: string,
    service: number,
    write: (writer: ByteWriter) => void,
    timeoutMs: number,
    settle: (reply: PeerReply) => void,
  ): void {
    const { peers, buggify } = this.#options;
    const isReached = peers.isUp(to, service) && !buggify('node: ask by way of another');
    const ways = isReached ? [] : this.#waysTo(to);
    if (ways.length === 0) {
      peers.request(to, service, write, timeoutMs, settle);
      return;
    }
    const wrapped = wrap(to, service, timeoutMs, write);
    const go = ([way, ...others]: readonly string[]) => {
      if (way === undefined) return settle('down');
      this.#by(way, wrapped, timeoutMs, (reply) => {
        if (typeof reply === 'object') this.#ways.set(to, way);
        else this.#ways.delete(to);
        // The target did not get the request, so another node can be asked.
        if (reply === 'down') go(others);
        else settle(reply);
      });
    };
    go(ways);
  }

  /** Whether this node or one of the nodes that it asks can reach `node`. The target must answer requests to `service`. */
  async hears(node: string, service: number, timeoutMs: number): Promise<boolean> {
    if (this.#options.peers.isUp(node)) return true;
    const wrapped = wrap(node, service, timeoutMs, () => {});
    const others = this.#others(node);
    const step = Math.ceil(others.length / WITNESSES_MAX);
    const first = step > 1 ? this.#turn++ % step : 0;
    const asked = others
      .filter((_, i) => i % step === first)
      .map(
        (way) =>
          new Promise<boolean>((resolve) => {
            this.#by(way, wrapped, timeoutMs, (reply) => resolve(typeof reply === 'object'));
          }),
      );
    return (await Promise.all(asked)).includes(true);
  }

  /** Forwards a request of another node. `payload` is a view. */
  onRequest(payload: ByteReader, respond: Responder): void {
    const to = payload.text();
    const service = payload.u8();
    const timeoutMs = payload.varint();
    const asked = payload.raw(payload.remaining);
    const write = (writer: ByteWriter) => writer.raw(asked);
    this.#options.peers.request(to, service, write, timeoutMs, (reply) =>
      respond((writer) => writeOutcome(writer, reply)),
    );
  }

  #by(
    way: string,
    wrapped: (writer: ByteWriter) => void,
    timeoutMs: number,
    settle: (reply: PeerReply) => void,
  ): void {
    const { peers, service } = this.#options;
    peers.request(way, service, wrapped, timeoutMs, (reply) =>
      settle(typeof reply === 'object' ? outcomeIn(reply) : reply),
    );
  }

  /** Returns the nodes that can be asked to forward a request. The one that succeeded last comes first, and the others take turns. */
  #waysTo(to: string): readonly string[] {
    const { peers } = this.#options;
    // While a node is down, the requests for it would otherwise wake all quiet links in turn.
    const nodes = peers.steady ?? this.#options.nodes();
    const known = this.#ways.get(to);
    const ways = known !== undefined && peers.isUp(known) ? [known] : [];
    const first = this.#turn;
    let isFirst = true;
    for (let i = 0; i < nodes.length && ways.length < WAYS_TRIED; i++) {
      const name = nodes[(first + i) % nodes.length] as string;
      if (name === to || name === known || !peers.isUp(name)) continue;
      ways.push(name);
      if (isFirst) this.#turn = first + i + 1;
      isFirst = false;
    }
    return ways;
  }

  #others(than: string): readonly string[] {
    const { peers, nodes } = this.#options;
    return nodes().filter((name) => name !== than && peers.isUp(name));
  }
}

function wrap(
  to: string,
  service: number,
  timeoutMs: number,
  write: (writer: ByteWriter) => void,
): (writer: ByteWriter) => void {
  return (writer) => write(writer.text(to).u8(service).varint(Math.ceil(timeoutMs)));
}

function writeOutcome(writer: ByteWriter, reply: PeerReply): void {
  if (typeof reply === 'object') writer.u8(ANSWERED).raw(reply.raw(reply.remaining));
  else if (reply === undefined) writer.u8(UNKNOWN);
  else writer.u8(reply === 'down' ? DOWN : CONGESTED);
}

function outcomeIn(reply: ByteReader): PeerReply {
  switch (reply.u8()) {
    case ANSWERED:
      return reply;
    case DOWN:
      return 'down';
    case CONGESTED:
      return 'congested';
    default:
      return undefined;
  }
}
