import type { HttpRequest } from './request.ts';

const LOOPBACK = /^(localhost|127\.\d+\.\d+\.\d+|\[::1\])$/;

/**
 * The headers that the AWS SDKs for browsers send, and those that they read. A browser hides all
 * others from a page.
 */
const SENT =
  'authorization, content-type, x-amz-date, x-amz-target, x-amz-user-agent, x-amz-security-token, x-amz-content-sha256, ' +
  'amz-sdk-invocation-id, amz-sdk-request';
const READ = 'x-amzn-RequestId, x-amz-crc32, Date';
/** No browser remembers the response to a preflight for longer. */
const PREFLIGHT_SECONDS = '86400';

/**
 * Decides which pages may call the API. With every POST, a browser names the site of the page in
 * the header Origin, which no page can change. Clients that are not browsers send no Origin.
 */
export class Origins {
  readonly #named: ReadonlySet<string>;
  readonly #ownHost: string;

  /**
   * `named` has sites as browsers write them, such as `http://localhost:5173`. `address` is the
   * `host:port` of the listener.
   */
  constructor(named: readonly string[], address: string) {
    this.#named = new Set(named);
    this.#ownHost = hostOf(address);
  }

  /** Whether pages of any other site may call the API at all (W2). */
  get areNamed(): boolean {
    return this.#named.size > 0;
  }

  /**
   * Whether a request with this Origin is accepted (W1): its site was named, or it comes from this
   * node's own pages. It is not enough that Origin and Host name the same site, since the owner of
   * any name can make it resolve to this node (DNS rebinding).
   */
  admit(origin: string, host: string | undefined): boolean {
    if (this.#named.has(origin)) return true;
    const site = /^https?:\/\/(.+)$/.exec(origin)?.[1];
    if (site === undefined || site !== host?.toLowerCase()) return false;
    const name = hostOf(site);
    return LOOPBACK.test(name) || name === this.#ownHost;
  }

  /**
   * The headers to add to each response: name, value, name, value. There are none if no site was
   * named.
   */
  headersFor(request: HttpRequest): readonly string[] {
    if (!this.areNamed) return [];
    const vary = ['Vary', 'Origin'];
    const origin = request.header('origin');
    if (origin === undefined || !this.#named.has(origin)) return vary;
    const headers = [...vary, 'Access-Control-Allow-Origin', origin];
    if (request.method !== 'OPTIONS') return [...headers, 'Access-Control-Expose-Headers', READ];
    return [
      ...headers,
      'Access-Control-Allow-Methods',
      'POST',
      'Access-Control-Allow-Headers',
      request.header('access-control-request-headers') ?? SENT,
      'Access-Control-Max-Age',
      PREFLIGHT_SECONDS,
    ];
  }
}

/** The host of an address that may have a port. */
function hostOf(address: string): string {
  return address.replace(/:\d+$/, '').toLowerCase();
}
