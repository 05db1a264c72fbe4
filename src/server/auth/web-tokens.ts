// Verifies the tokens of OpenID providers. Anybody may send a token, so that the work and the requests which one can cause are bounded, and
// a token never chooses the address that is contacted (A15).
import { readFile } from 'node:fs/promises';
import {
  createLocalJWKSet,
  decodeJwt,
  errors,
  type JWTPayload,
  type JWTVerifyGetKey,
  jwtVerify,
} from 'jose';
import { providerName } from '../../api/policy/index.ts';
import { TokenBucket } from '../../base/budgets/index.ts';
import type { Clock } from '../../base/ports/index.ts';
import { exchange } from '../../platform/exchange/index.ts';
import { sessionTags } from './session-request.ts';
import { StsError } from './sts-error.ts';
import type { VerifyToken } from './token-service.ts';

/** None of these has a shared secret, with which the public key could be made to sign. */
const ALGORITHMS = ['RS', 'PS', 'ES']
  .flatMap((kind) => [256, 384, 512].map((bits) => kind + bits))
  .concat('EdDSA');
const CLOCK_TOLERANCE_SECONDS = 60;
/** The XML of a response cannot have control characters. */
const SUBJECT = /^\P{C}{1,255}$/u;
const AUDIENCES_MAX = 16;
const TAGS_CLAIM = 'https://aws.amazon.com/tags';

/** A provider is asked at most this often, whatever tokens arrive. */
const PAUSE_MS = 10_000;
/** A key that the provider has withdrawn counts for this long. */
const FRESH_MS = 5 * 60_000;
/** While the provider cannot be reached, its last keys count for this long. */
const STALE_MS = 24 * 3_600_000;
const FETCH_MS_MAX = 3_000;
const DOCUMENT_BYTES_MAX = 256 * 1024;

/** Verifications a second, which take about a tenth of a core in all. One address cannot use up those of the others. */
const RATES = { node: 500, address: 100 };
const ADDRESSES_MAX = 10_000;

export interface Issuer {
  /** The claim `iss` of its tokens. */
  readonly url: string;
  /** The URL or the file of its key set. By default, its discovery document names the URL. */
  readonly keys?: string | undefined;
  /** For the API server of Kubernetes: the directory with its `ca.crt`, and with the `token` that it asks for. */
  readonly serviceAccount?: string | undefined;
}

export interface WebTokenOptions {
  readonly issuers: readonly Issuer[];
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly timeOfDay: () => number;
  readonly warn: (message: string) => void;
}

/** Also begins to fetch the keys, so that a provider which fails later has left them here, and a wrong URL shows at the start. */
export function webTokenVerifier({
  issuers,
  clock,
  timeOfDay,
  warn,
}: WebTokenOptions): VerifyToken {
  const keySets = new Map(
    issuers.map((issuer) => [providerName(issuer.url), new KeySet(issuer, clock, warn)]),
  );
  for (const keySet of keySets.values()) void keySet.refresh();
  const admits = rateLimit(clock);
  return async (token, address) => {
    if (!admits(address)) throw new StsError('Throttling', 'Rate exceeded');
    try {
      const { iss = '' } = decodeJwt(token);
      const provider = providerName(String(iss));
      const keySet = keySets.get(provider);
      if (!keySet) throw invalid('its issuer is not in --oidc-issuers');
      const { url } = keySet.issuer;
      const { payload } = await jwtVerify(token, keySet.find, {
        issuer: [url, url.endsWith('/') ? url.slice(0, -1) : `${url}/`],
        algorithms: ALGORITHMS,
        requiredClaims: ['exp', 'sub', 'aud'],
        currentDate: new Date(timeOfDay()),
        clockTolerance: CLOCK_TOLERANCE_SECONDS,
      });
      const { sub: subject, aud } = payload;
      const audiences = [aud].flat().filter((one) => typeof one === 'string');
      if (typeof subject !== 'string' || !SUBJECT.test(subject) || audiences.length > AUDIENCES_MAX)
        throw invalid(
          `it must have a subject of 1 to 255 printable characters, and at most ${AUDIENCES_MAX} audiences`,
        );
      return { provider, issuer: iss, subject, audiences, tags: sessionTags(tagsIn(payload)) };
    } catch (error) {
      if (error instanceof StsError) throw error;
      if (error instanceof errors.JWTExpired)
        throw new StsError('ExpiredTokenException', 'The web identity token has expired');
      // The library's other errors are about the provider's key, such as one that is too short.
      throw invalid((error as Error).message.slice(0, 200));
    }
  };
}

/** AWS reads tags from one nested claim, or from a claim for each tag. */
function tagsIn(payload: JWTPayload): [string, unknown][] {
  const prefix = `${TAGS_CLAIM}/principal_tags/`;
  const nested = Object.entries<unknown>(Object(Object(payload[TAGS_CLAIM]).principal_tags));
  const flat = Object.entries(payload)
    .filter(([claim]) => claim.startsWith(prefix))
    .map(([claim, value]) => [claim.slice(prefix.length), value] as const);
  return [...nested, ...flat].map(([key, value]) => [
    key,
    Array.isArray(value) && value.length === 1 ? value[0] : value,
  ]);
}

/** The library's own remote set forgets its keys when the provider is down, and asks a failing provider again for each token. */
class KeySet {
  readonly issuer: Issuer;
  readonly #clock: WebTokenOptions['clock'];
  readonly #warn: WebTokenOptions['warn'];
  #keys: JWTVerifyGetKey | undefined;
  #fetchedAt = Number.NEGATIVE_INFINITY;
  #askedAt = Number.NEGATIVE_INFINITY;
  #refreshing = Promise.resolve();
  #failure: string | undefined;

  constructor(issuer: Issuer, clock: WebTokenOptions['clock'], warn: WebTokenOptions['warn']) {
    this.issuer = issuer;
    this.#clock = clock;
    this.#warn = warn;
  }

  readonly find: JWTVerifyGetKey = async (header, token) => {
    const lookUp = async () => {
      if (!this.#keys || this.#ageMs > STALE_MS) throw new errors.JWKSNoMatchingKey();
      return this.#keys(header, token);
    };
    const isUnknown = (error: unknown) => error instanceof errors.JWKSNoMatchingKey;
    if (this.#ageMs > FRESH_MS) {
      const refreshed = this.refresh();
      // Sign-ins do not keep waiting for a provider that is known to fail.
      if (this.#failure === undefined) await refreshed;
    }
    try {
      return await lookUp();
    } catch (error) {
      if (!isUnknown(error)) throw error;
    }
    const began = this.#clock.monotonic();
    await this.refresh();
    return lookUp().catch((error: unknown) => {
      // Unless the provider has just been heard, it may have a new key that this node has yet to see.
      if (!isUnknown(error) || this.#fetchedAt >= began) throw error;
      throw new StsError(
        'IDPCommunicationError',
        `This node has no current keys of ${this.issuer.url}: try again`,
      );
    });
  };

  /** Resolves when the latest attempt has ended. It never rejects. */
  refresh(): Promise<void> {
    const now = this.#clock.monotonic();
    if (now - this.#askedAt < PAUSE_MS) return this.#refreshing;
    this.#askedAt = now;
    this.#refreshing = this.#load().catch((error: Error) => {
      const failure = error.cause instanceof Error ? error.cause.message : error.message;
      if (failure !== this.#failure)
        this.#warn(`the keys of the issuer ${this.issuer.url} cannot be read: ${failure}`);
      this.#failure = failure;
    });
    return this.#refreshing;
  }

  get #ageMs(): number {
    return this.#clock.monotonic() - this.#fetchedAt;
  }

  async #load(): Promise<void> {
    const signal = AbortSignal.timeout(FETCH_MS_MAX);
    const text = await this.#read(this.issuer.keys ?? (await this.#discover(signal)), signal);
    this.#keys = createLocalJWKSet(JSON.parse(text));
    this.#fetchedAt = this.#clock.monotonic();
    this.#failure = undefined;
  }

  async #read(place: string, signal: AbortSignal): Promise<string> {
    const read = (file: string) => readFile(file, { encoding: 'utf8', signal });
    const { serviceAccount } = this.issuer;
    if (!serviceAccount) return /^https?:/.test(place) ? download(place, signal) : read(place);
    const { status, body } = await exchange({
      method: 'GET',
      url: new URL(place),
      ca: await read(`${serviceAccount}/ca.crt`),
      // The kubelet replaces the token before it expires.
      headers: { authorization: `Bearer ${(await read(`${serviceAccount}/token`)).trim()}` },
      body: '',
      timeoutMs: FETCH_MS_MAX,
    });
    if (status !== 200) throw new Error(`${place} responds with ${status}`);
    return body.toString();
  }

  async #discover(signal: AbortSignal): Promise<string> {
    const { url } = this.issuer;
    const document = await download(
      `${url.replace(/\/$/, '')}/.well-known/openid-configuration`,
      signal,
    );
    const place = URL.parse(JSON.parse(document).jwks_uri);
    if (place?.origin === new URL(url).origin) return place.href;
    throw new Error(
      'its jwks_uri is missing or on another host: if you trust that one, name it as ISSUER=URL',
    );
  }
}

async function download(url: string, signal: AbortSignal): Promise<string> {
  const response = await fetch(url, { signal, redirect: 'error' });
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response.body ?? []) {
    bytes += chunk.length;
    if (bytes > DOCUMENT_BYTES_MAX)
      throw new Error(`${url} sends more than ${DOCUMENT_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  if (!response.ok) throw new Error(`${url} responds with ${response.status}`);
  return Buffer.concat(chunks).toString();
}

function rateLimit(clock: Pick<Clock, 'monotonic'>): (address: string) => boolean {
  const ofNode = new TokenBucket(RATES.node, clock.monotonic());
  const byAddress = new Map<string, TokenBucket>();
  return (address) => {
    const now = clock.monotonic();
    if (byAddress.size >= ADDRESSES_MAX) byAddress.clear();
    const own = byAddress.getOrInsertComputed(address, () => new TokenBucket(RATES.address, now));
    if (
      own.refill(now, RATES.address, RATES.address) < 1 ||
      ofNode.refill(now, RATES.node, RATES.node) < 1
    )
      return false;
    own.tokens--;
    ofNode.tokens--;
    return true;
  };
}

function invalid(reason: string): StsError {
  return new StsError('InvalidIdentityToken', `The web identity token is refused: ${reason}`);
}
