import http from 'node:http';
import https from 'node:https';
import { type Credentials, signedHeaders } from '../../platform/sigv4/index.ts';
import { RealDate } from '../../platform/timers/index.ts';
import { type Transport, Unreachable } from './api-client.ts';
import { exchange } from './exchange.ts';
import { reasonOf } from './waiting.ts';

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

/** Sends signed requests over connections that are kept open. */
export function connect(options: Endpoint): Required<Transport> {
  const { endpoint, streamsEndpoint, region, ca } = options;
  const { credentials = ANY_KEY, timeoutMs = TIMEOUT_MS } = options;
  const tables = connectionsTo(endpoint, ca);
  const streams = streamsEndpoint === undefined ? tables : connectionsTo(streamsEndpoint, ca);
  return {
    async send(target, text) {
      const { url, agent } = target.startsWith('DynamoDBStreams') ? streams : tables;
      const body = Buffer.from(text);
      const unsigned = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': target };
      const request = { method: 'POST', url, headers: unsigned, body };
      const headers = signedHeaders(request, credentials, RealDate.now(), region);
      return exchange({ url, headers, body, timeoutMs, agent }).catch((error: unknown) => {
        throw new Unreachable(`no node answers at ${url.origin}: ${reasonOf(error)}`);
      });
    },
    close() {
      tables.agent.destroy();
      streams.agent.destroy();
    },
  };
}

function connectionsTo(endpoint: string, ca: string | undefined) {
  const url = new URL(endpoint);
  const options: https.AgentOptions = { keepAlive: true, ca };
  return { url, agent: new (url.protocol === 'https:' ? https : http).Agent(options) };
}
