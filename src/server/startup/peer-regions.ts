import type { Agent } from 'node:http';
import { REGION } from '../../api/policy/index.ts';
import type { RegionFailure, Regions } from '../../base/ports/index.ts';
import { agentFor, exchange, type Response } from '../../platform/exchange/index.ts';
import { type Credentials, signedHeaders } from '../../platform/sigv4/index.ts';
import { RealDate } from '../../platform/timers/index.ts';
import { apiHeaders, jsonIn, reasonOf, type Send } from '../../tools/client/index.ts';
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
/** The regions of a local cluster forward all requests, whose responses may be large. */
const RESPONSE_BYTES_MAX = 64 * 1024 * 1024;
/** An endpoint that has not answered is passed over for so many milliseconds, while there are others. */
const AVOID_MS = 10_000;
const REFUSALS =
  /#(AccessDenied|InvalidSignature|UnrecognizedClient|MissingAuthenticationToken|IncompleteSignature|ExpiredToken)Exception$/;

interface Endpoint {
  readonly origin: string;
  readonly agent: Agent;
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

  async send(region: string, message: Uint8Array): Promise<Uint8Array | RegionFailure> {
    try {
      const headers = { 'content-type': MESSAGE_TYPE };
      const { status, body } = await this.#post(region, REGIONS_PATH, headers, message);
      if (status === 200) return body;
      const { __type: type, message: lower, Message: upper } = Object(jsonIn(body.toString()));
      const text = String(lower ?? upper ?? 'it is no node').slice(0, 200);
      if (status === 404)
        return {
          kind: 'unreachable',
          reason: 'its endpoint is no node with --peers and a build that has global tables',
          isUnserved: true,
        };
      const kind = REFUSALS.test(String(type)) ? 'refused' : 'unreachable';
      return { kind, reason: `the response has the status ${status}: ${text}` };
    } catch (error) {
      return { kind: 'unreachable', reason: reasonOf(error) };
    }
  }

  close(): void {
    for (const { open } of this.#peers.values()) for (const { agent } of open) agent.destroy();
  }

  async #forward(region: string, [target, text, id]: Parameters<Send>): ReturnType<Send> {
    const { status, body } = await this.#post(region, '/', apiHeaders(target, id), text);
    return { status, text: body.toString() };
  }

  /** Every cluster takes signatures for the region `local` as its own. */
  async #post(
    region: string,
    path: string,
    given: Readonly<Record<string, string>>,
    body: Uint8Array | string,
  ): Promise<Response> {
    const endpoint = this.#next(region);
    if (!endpoint) throw new RangeError(`${region} is not among the peers`);
    const { origin, agent } = endpoint;
    const credentials = this.#peers.get(region)?.credentials;
    const unsigned = { method: 'POST', url: new URL(path, origin), headers: given, body };
    const headers = credentials
      ? signedHeaders(unsigned, credentials, RealDate.now(), REGION)
      : given;
    try {
      return await exchange({
        ...unsigned,
        headers,
        agent,
        timeoutMs: TIMEOUT_MS,
        bytesMax: () => RESPONSE_BYTES_MAX,
      });
    } catch (error) {
      endpoint.failedAt = RealDate.now();
      throw new Error(`no node answers at ${origin}: ${reasonOf(error)}`);
    }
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

function endpointsOf({ endpoints, ca }: PeerRegion): Endpoint[] {
  return endpoints.map((origin) => ({
    origin,
    agent: agentFor(new URL(origin), { ca }),
    failedAt: 0,
  }));
}
