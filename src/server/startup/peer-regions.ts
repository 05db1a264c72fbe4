import type { Agent } from 'node:http';
import type { RegionFailure, Regions } from '../../base/ports/index.ts';
import { agentFor, exchange } from '../../platform/exchange/index.ts';
import { type Credentials, signedHeaders } from '../../platform/sigv4/index.ts';
import { RealDate } from '../../platform/timers/index.ts';
import { connect, jsonIn, reasonOf, type Send } from '../../tools/client/index.ts';
import { MESSAGE_TYPE, REGIONS_PATH } from '../http/index.ts';

/** The cluster of another region, as the operator has named it. */
export interface PeerRegion {
  readonly region: string;
  /** The URLs of its API: some of its nodes, or a load balancer. */
  readonly endpoints: readonly string[];
  /** An access key of that cluster. Undefined if it runs without authentication. */
  readonly credentials?: Credentials | undefined;
  /** The certificate authority to trust, in PEM. By default, those of the system are trusted. */
  readonly ca?: string | undefined;
}

/** A node gives up a request after 8 s. */
const TIMEOUT_MS = 12_000;
const RESPONSE_BYTES_MAX = 64 * 1024;
/** An endpoint that has not answered is passed over for so many milliseconds, while there are others. */
const AVOID_MS = 10_000;
const REFUSALS =
  /#(AccessDenied|InvalidSignature|UnrecognizedClient|MissingAuthenticationToken|IncompleteSignature|ExpiredToken)Exception$/;

interface Endpoint {
  readonly url: URL;
  readonly agent: Agent;
  readonly api: ReturnType<typeof connect>;
  failedAt: number;
}

/** Reaches the other regions through their public ports, with signed requests. It contacts nothing but the endpoints that it is given. */
export class PeerConnections implements Regions {
  readonly own: string;
  readonly peers: readonly string[];
  readonly forwarders: ReadonlyMap<string, Send>;
  readonly #peers: ReadonlyMap<
    string,
    PeerRegion & { readonly open: readonly Endpoint[]; turn: number }
  >;

  constructor(own: string, peers: readonly PeerRegion[]) {
    this.own = own;
    this.peers = peers.map(({ region }) => region);
    this.#peers = new Map(
      peers.map((peer) => [peer.region, { ...peer, open: endpointsOf(peer), turn: 0 }]),
    );
    this.forwarders = new Map(
      this.peers.map((region) => [region, (...request) => this.#forward(region, request)]),
    );
  }

  async send(region: string, body: Uint8Array): Promise<Uint8Array | RegionFailure> {
    const endpoint = this.#next(region);
    if (!endpoint) return { kind: 'unreachable', reason: `${region} is not among the peers` };
    const { url, agent } = endpoint;
    const credentials = this.#peers.get(region)?.credentials;
    const unsigned = { method: 'POST', url, headers: { 'content-type': MESSAGE_TYPE }, body };
    const headers = credentials
      ? signedHeaders(unsigned, credentials, RealDate.now(), 'local')
      : unsigned.headers;
    try {
      const response = await exchange({
        ...unsigned,
        headers,
        agent,
        timeoutMs: TIMEOUT_MS,
        bytesMax: () => RESPONSE_BYTES_MAX,
      });
      if (response.status === 200) return response.body;
      const { __type: type = '', message, Message } = Object(jsonIn(response.body.toString()));
      const reason = `${url.origin} answers ${response.status}: ${String(message ?? Message ?? 'it is no node').slice(0, 200)}`;
      return { kind: REFUSALS.test(String(type)) ? 'refused' : 'unreachable', reason };
    } catch (error) {
      endpoint.failedAt = RealDate.now();
      return {
        kind: 'unreachable',
        reason: `no node answers at ${url.origin}: ${reasonOf(error)}`,
      };
    }
  }

  close(): void {
    for (const { agent, api } of [...this.#peers.values()].flatMap(({ open }) => open)) {
      agent.destroy();
      api.close();
    }
  }

  async #forward(region: string, request: Parameters<Send>): ReturnType<Send> {
    const endpoint = this.#next(region);
    if (!endpoint) throw new RangeError(`${region} is not among the peers`);
    return endpoint.api.send(...request).catch((error: unknown) => {
      endpoint.failedAt = RealDate.now();
      throw error;
    });
  }

  /** The endpoints take turns, so that all nodes of the peer share the work. */
  #next(region: string): Endpoint | undefined {
    const peer = this.#peers.get(region);
    if (!peer) return undefined;
    const well = peer.open.filter(
      ({ failedAt }) => Math.abs(RealDate.now() - failedAt) >= AVOID_MS,
    );
    const candidates = well.length > 0 ? well : peer.open;
    return candidates[peer.turn++ % candidates.length];
  }
}

function endpointsOf({ endpoints, credentials, ca }: PeerRegion): Endpoint[] {
  return endpoints.map((endpoint) => {
    const url = new URL(REGIONS_PATH, endpoint);
    // Named credentials keep the client from looking for those of AWS.
    const api = connect({
      endpoint,
      credentials: credentials ?? { accessKeyId: 'local', secretAccessKey: 'local' },
      ca,
    });
    return { url, agent: agentFor(url, { ca }), api, failedAt: 0 };
  });
}
