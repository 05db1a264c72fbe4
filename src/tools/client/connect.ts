import { randomBytes } from 'node:crypto';
import { agentFor, exchange } from '../../platform/exchange/index.ts';
import { type Credentials, signedHeaders } from '../../platform/sigv4/index.ts';
import { performance, RealDate } from '../../platform/timers/index.ts';
import { ApiClient, apiHeaders, type Transport } from './api-client.ts';
import type { Host, Retries } from './backoff.ts';
import { Unreachable } from './errors.ts';
import { pause, reasonOf } from './waiting.ts';

/** A node gives up a request after 8 s. */
const TIMEOUT_MS = 12_000;
/** A cluster without authentication takes any key. */
const ANY_KEY = { accessKeyId: 'local', secretAccessKey: 'local' };

export interface Endpoint {
  /** An http or https URL. */
  readonly endpoint: string;
  /** The URL of the Streams API if it has one of its own, as at AWS. */
  readonly streamsEndpoint?: string | undefined;
  /** The region that signatures name. The default is `local`, which every Flotilla cluster accepts. */
  readonly region?: string | undefined;
  readonly credentials?: Credentials | undefined;
  /** The certificate authority to trust, in PEM. */
  readonly ca?: string | undefined;
  /** The time for a request with its whole response. */
  readonly timeoutMs?: number | undefined;
}

const NODE: Host = { now: performance.now, pause, newId: () => randomBytes(16).toString('hex') };

/** A client that runs on Node.js. */
export function clientOn(transport: Transport, retries: Retries): ApiClient {
  return new ApiClient(transport, retries, NODE);
}

/** Sends signed requests over connections that are kept open. */
export function connect(options: Endpoint): Required<Transport> {
  const { endpoint, streamsEndpoint, region, ca } = options;
  const { credentials = ANY_KEY, timeoutMs = TIMEOUT_MS } = options;
  const tables = connectionsTo(endpoint, ca);
  const streams = streamsEndpoint === undefined ? tables : connectionsTo(streamsEndpoint, ca);
  return {
    async send(target, text, invocationId) {
      const { url, agent } = target.startsWith('DynamoDBStreams') ? streams : tables;
      const unsigned = {
        method: 'POST',
        url,
        headers: apiHeaders(target, invocationId),
        body: Buffer.from(text),
      };
      const headers = signedHeaders(unsigned, credentials, RealDate.now(), region);
      try {
        const { status, body } = await exchange({ ...unsigned, headers, timeoutMs, agent });
        return { status, text: new TextDecoder().decode(body) };
      } catch (error) {
        throw new Unreachable(`no node answers at ${url.origin}: ${reasonOf(error)}`);
      }
    },
    close() {
      tables.agent.destroy();
      streams.agent.destroy();
    },
  };
}

function connectionsTo(endpoint: string, ca: string | undefined) {
  const url = new URL(endpoint);
  return { url, agent: agentFor(url, { ca }) };
}
