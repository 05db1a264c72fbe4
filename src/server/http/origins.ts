import { isIP } from 'node:net';
import { hostIn, isLoopback, isUnspecified } from '../../base/addresses/index.ts';
import type { HttpRequest } from './request.ts';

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
  readonly #ownHosts: ReadonlySet<string>;
  readonly #isOnAllAddresses: boolean;

  /**
   * `named` has sites as browsers write them, such as `http://localhost:5173`. `address` is the
   * `host:port` of the listener, and `hosts` are further names under which browsers reach it.
   */
  constructor(named: readonly string[], address: string, hosts: readonly string[] = []) {
    this.#named = new Set(named);
    this.#ownHosts = new Set([address, ...hosts].map(lowerCaseHost));
    this.#isOnAllAddresses = isUnspecified(address);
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
    return this.#named.has(origin) || (isSameSite(origin, host) && this.#isOwn(host));
  }

  /**
   * Why a request is refused on a path that is only for the node's own pages and for programs (W1), or undefined if it is not. A page
   * sends no Origin with a GET to its own site, so the Host of every browser is checked, while programs may use any. `isLinked` lets
   * pages of other sites lead to the path.
   */
  refusal(request: HttpRequest, isLinked: boolean): string | undefined {
    const origin = request.header('origin');
    if (origin === undefined && !isOfBrowser(request)) return undefined;
    const host = request.header('host');
    if (origin !== undefined && !isSameSite(origin, host)) return FOREIGN;
    if (!this.#isOwn(host)) {
      const name = /^[\w.:[\]-]+$/.test(host ?? '') ? lowerCaseHost(host ?? '') : 'NAME';
      return `This node does not serve browsers under the host name ${name}. If the name is yours, start the node with --console-hosts ${name}`;
    }
    const site = request.headerValues('sec-fetch-site') ?? 'none';
    return isLinked || site === 'none' || site === 'same-origin' ? undefined : FOREIGN;
  }

  /** Whether the request comes from a page that may call neither the API nor the administration. A browser sends an Origin with every POST. */
  isOfForeignPage(request: HttpRequest): boolean {
    const origin = request.header('origin');
    if (origin !== undefined) return !this.admit(origin, request.header('host'));
    return request.method !== 'POST' && this.refusal(request, false) !== undefined;
  }

  /** An IP address cannot be rebound, so each one that leads to a listener on all addresses is the node's own. */
  #isOwn(host: string | undefined): boolean {
    const name = lowerCaseHost(host ?? '');
    if (isLoopback(name) || this.#ownHosts.has(name)) return true;
    return this.#isOnAllAddresses && isIP(name.replace(/^\[|\]$/g, '')) !== 0;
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

const FOREIGN =
  'Pages of other origins may not call this path. A proxy in front of the console must pass on the header Host';

function isSameSite(origin: string, host: string | undefined): boolean {
  const site = /^https?:\/\/(.+)$/.exec(origin)?.[1];
  return site !== undefined && site === host?.toLowerCase();
}

/**
 * Distinguishes browsers from programs by headers that a page can neither add nor remove. Browsers send all Sec-Fetch headers over HTTPS
 * and to loopback addresses, and none elsewhere; `fetch` of Node.js sends Sec-Fetch-Mode alone. Browsers send Accept-Language. So
 * does Deno, but without Connection. A page may change the User-Agent, and a proxy may drop Connection, so that either one counts.
 * Chromium's headless shell has no language by default, but does not let a page change its User-Agent.
 */
function isOfBrowser(request: HttpRequest): boolean {
  const has = (name: string) => request.headerValues(name) !== undefined;
  const agent = request.headerValues('user-agent') ?? '';
  if (has('sec-fetch-site') || agent.includes(' HeadlessChrome/')) return true;
  if (has('sec-fetch-mode') || !has('accept-language')) return false;
  return has('connection') || agent.startsWith('Mozilla/');
}

function lowerCaseHost(address: string): string {
  return hostIn(address).toLowerCase();
}
