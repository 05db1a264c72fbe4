import { NO_ROUTE, parseHint, routeHeader } from '../../../base/hints/index.ts';
import type { Affinity } from '../node-pool.ts';
import { keyHash } from './key-hash.ts';
import { type RequestKey, type RequestKeys, requestKeys } from './request-keys.ts';
import { type Route, RouteCache } from './route-cache.ts';

/**
 * What a node gains for each key of a request. Only the leader saves a write its hop, but a follower is the next best, since it hears of
 * elections. A consistent read costs no more at a follower than at the leader. For a write, the zone only breaks ties.
 */
const POINTS = {
  write: { leader: 1_000, follower: 2, zone: 1 },
  read: { leader: 1_000, follower: 1_000, zone: 500 },
} as const satisfies Record<RequestKeys['use'], object>;

/** The first process of a host has its name, and the others have a number after it. A shared port leads to any of them. */
const FURTHER_PROCESS = /^(.+)\.\d+$/;

export interface RouterOptions {
  readonly zone?: string | undefined;
  /** The default is true. */
  readonly routeByKey?: boolean | undefined;
}

/** The way of one request. */
export interface RoutePlan {
  /** Undefined if all nodes are equally good. */
  readonly affinity: Affinity | undefined;
  /** The header that asks for hints. Undefined if the request is not routed by its keys. */
  readonly header?: string;
  /** Takes the same header of the response. */
  readonly learn?: (hint: string) => void;
}

/** Learns from the hints in responses where keys are served, and tells the pool which nodes suit a request (FO5). */
export class KeyRouter {
  readonly #cache = new RouteCache();
  readonly #options: RouterOptions;
  readonly #unrouted: RoutePlan;
  #turn = 0;

  constructor(options: RouterOptions = {}) {
    const { zone } = options;
    this.#options = options;
    this.#unrouted = {
      affinity: zone === undefined ? undefined : ({ entry }) => Number(entry?.zone === zone),
    };
  }

  /** `target` is the header X-Amz-Target. `input` has the parameters in the form of the API, with bytes or Base64 for binary values. */
  plan(target: string, input: unknown): RoutePlan {
    const { zone, routeByKey = true } = this.#options;
    const request = routeByKey && requestKeys(target, input);
    if (!request || request.keys.length === 0) return this.#unrouted;
    const { keys } = request;
    const points = POINTS[request.use];
    const routes = keys.map((key) => this.#routeOf(key));
    const ofNodes = new Map<string | undefined, number>();
    const ofFurtherProcesses = new Map<string | undefined, number>();
    for (const route of routes) {
      route?.nodes.forEach((node, i) => {
        const earned = i === 0 ? points.leader : points.follower;
        add(ofNodes, node, earned);
        const host = FURTHER_PROCESS.exec(node)?.[1];
        if (host !== undefined) add(ofFurtherProcesses, host, earned);
      });
    }
    const forZone = zone === undefined ? 0 : keys.length * points.zone;
    const asked = keys.length === 1 ? 0 : this.#keyToAskAbout(keys);
    const key = keys[asked] as RequestKey;
    return {
      affinity: ({ entry, isProcess }) =>
        (ofNodes.get(entry?.name) ?? 0) +
        (isProcess ? 0 : (ofFurtherProcesses.get(entry?.name) ?? 0)) +
        (entry?.zone === zone ? forZone : 0),
      header: routeHeader(routes[asked]?.version ?? NO_ROUTE, asked > 0 ? key.table : undefined),
      learn: (text) => {
        const hint = parseHint(text);
        if (hint) this.#cache.learn(tableOrIndexName(key), hint);
      },
    };
  }

  #routeOf(key: RequestKey): Route | undefined {
    const table = this.#cache.get(tableOrIndexName(key));
    const hash = table && keyHash(table.key, key.attributeOf);
    return hash === undefined ? undefined : table?.routeOf(hash);
  }

  /** A request asks about one key, which must be the first one of its table. The tables take turns, after those that are unknown. */
  #keyToAskAbout(keys: readonly RequestKey[]): number {
    const tables = [...new Set(keys.map(({ table }) => table))];
    const table =
      tables.find((name) => !this.#cache.get(name)) ?? tables[this.#turn++ % tables.length];
    return keys.findIndex((key) => key.table === table);
  }
}

function tableOrIndexName({ table, index }: RequestKey): string {
  return index === undefined ? table : `${table}/${index}`;
}

function add(sums: Map<string | undefined, number>, name: string, points: number): void {
  sums.set(name, (sums.get(name) ?? 0) + points);
}
