import { createHash } from 'node:crypto';
import { ARN_SCOPE_FORMS, checkedArnScope, REGION } from '../../api/policy/index.ts';
import type { RecordedRequest } from '../../public-types.ts';
import { errorSummary } from '../../tools/client/index.ts';
import type { DeclaredTable } from '../../tools/tables/index.ts';
import {
  errorReply,
  type HttpReply,
  type HttpRequest,
  type KeyChoice,
  malformed,
  type RequestHandler,
  type Responder,
} from '../http/index.ts';
import { withFreePorts } from './cluster.ts';
import { isReset, type Named, namedIn } from './key-requests.ts';
import { LocalCluster, type LocalOptions } from './local-cluster.ts';
import { layOut } from './local-layout.ts';

/** So many clusters are started ahead, so that the workers of a test runner can all begin at once without waiting. */
const SPARES = 8;

export interface SeparateKeysOptions
  extends Pick<
    LocalOptions,
    'corsOrigins' | 'consoleHosts' | 'enforceThroughput' | 'waitForIndexes' | 'region' | 'account'
  > {
  readonly keysMax: number;
  /** The `host:port` on which the requests of all keys arrive. */
  readonly front: string;
  readonly tables: readonly DeclaredTable[];
  readonly notice: (message: string) => void;
  readonly logRequest?: ((request: RecordedRequest, owner: string) => void) | undefined;
}

/** A cluster that is running, and whose owner may not be known yet. */
interface StartedCluster {
  readonly cluster: LocalCluster;
  assign(choice: KeyChoice): void;
}

interface Tenant extends KeyChoice {
  readonly started: Promise<StartedCluster>;
  cluster: LocalCluster | undefined;
  inFlight: number;
  /** Whether it was named in a query, as the commands for faults and the clock do. */
  isControlled: boolean;
}

/**
 * Gives each pair of access key and region a cluster of one node in memory, for `flotilla dev --separate-keys`. The requests stay on their
 * connections to the main cluster, so that clients need one port, and a fault can still break a client's connection.
 */
export class SeparateKeys {
  readonly #options: SeparateKeysOptions;
  /** The least recently used first. */
  readonly #tenants = new Map<string, Tenant>();
  /** The regions in which the tables of a key were dropped, by the id of the key. */
  readonly #dropped = new Map<string, string[]>();
  readonly #spares: Promise<StartedCluster>[] = [];
  /** Clusters start one after the other, since they share one thread. */
  #starting: Promise<unknown>;
  readonly #opened = Promise.withResolvers<void>();
  #strict: number | undefined;

  constructor(options: SeparateKeysOptions) {
    this.#options = options;
    this.#starting = this.#opened.promise;
    while (this.#spares.length < Math.min(SPARES, options.keysMax)) this.#addSpare();
  }

  /** Lets the clusters start, each with this seed of `strict`. Resolves when the spare ones are ready. */
  async open(strict: number | undefined): Promise<void> {
    this.#strict = strict;
    this.#opened.resolve();
    await Promise.all(this.#spares);
  }

  /** The pairs that have a cluster. */
  list(): readonly KeyChoice[] {
    return Array.from(this.#tenants.values(), ({ key, region }) => ({ key, region }));
  }

  /** Puts itself in front of the handler of the main cluster. */
  readonly wrap =
    (main: RequestHandler): RequestHandler =>
    (request, responder) => {
      const named = namedIn(request);
      if (!named) return main(request, responder);
      const found = this.#find(named, request);
      if ('status' in found) responder.respond(found);
      else this.#pass(found, request, responder);
    };

  #find(named: Named, request: HttpRequest): Tenant | HttpReply {
    const { key, isInQuery } = named;
    const refusal = (text: string, status: number) =>
      isInQuery && request.header('x-amz-target') === undefined
        ? malformed(text, status)
        : errorReply('AccessDeniedException', text);
    const dropped = this.#dropped.get(idOf(key)) ?? [];
    const regions = this.#regionsFor(named, dropped);
    const [region] = regions;
    if (region === undefined || regions.length > 1)
      return refusal(
        `the key ${key} has tables in ${regions.length} regions: name the region, as with --region`,
        400,
      );
    if (dropped.includes(region)) {
      const text = `The tables of the access key ${key} in ${region} were dropped, because ${this.#options.keysMax} other keys were used after it. Raise the number after --separate-keys, or reset this key to begin anew`;
      if (!isReset(request)) return refusal(text, 410);
      this.#dropped.set(
        idOf(key),
        dropped.filter((one) => one !== region),
      );
    }
    const id = idOf(key, region);
    const tenant = this.#tenants.get(id) ?? this.#admit(id, { key, region });
    tenant.isControlled ||= isInQuery;
    this.#tenants.delete(id);
    this.#tenants.set(id, tenant);
    return tenant;
  }

  /**
   * The regions that the request may mean. If it names none, these are those in which its key has had tables, or else those in which the
   * key was used. A tool prefers `local`, in which an earlier tool has begun with the key.
   */
  #regionsFor({ key, region, isInQuery }: Named, dropped: readonly string[]): readonly string[] {
    if (region !== undefined) return [region];
    const own = [...this.#tenants.values()].filter((one) => one.key === key);
    const filled = own.filter(({ cluster }) => !cluster?.isEmpty).map((one) => one.region);
    const withTables = [...filled, ...dropped];
    const known = withTables.length > 0 ? withTables : own.map((one) => one.region);
    return !isInQuery && (known.length === 0 || known.includes(REGION)) ? [REGION] : known;
  }

  #pass(tenant: Tenant, request: HttpRequest, responder: Responder): void {
    tenant.inFlight++;
    const respond = (reply: HttpReply) => {
      tenant.inFlight--;
      responder.respond(reply);
      if (this.#tenants.size > this.#options.keysMax) this.#shrinkTo(this.#options.keysMax);
    };
    if (tenant.cluster) {
      tenant.cluster.answer(request, { respond });
      return;
    }
    request.keepBody();
    tenant.started.then(
      ({ cluster }) => cluster.answer(request, { respond }),
      (error: unknown) =>
        respond(
          errorReply('InternalServerError', `No cluster could be started: ${errorSummary(error)}`),
        ),
    );
  }

  #admit(id: string, choice: KeyChoice): Tenant {
    this.#shrinkTo(this.#options.keysMax - 1);
    this.#addSpare();
    const started = this.#spares.shift() as Promise<StartedCluster>;
    const tenant: Tenant = {
      ...choice,
      started,
      cluster: undefined,
      inFlight: 0,
      isControlled: false,
    };
    started.then(
      ({ cluster, assign }) => {
        assign(choice);
        tenant.cluster = cluster;
      },
      () => this.#tenants.delete(id),
    );
    return tenant;
  }

  /** Stops the clusters that nobody can miss first, and then those that were unused for longest. One that is serving a request stays. */
  #shrinkTo(count: number): void {
    const { tables, notice } = this.#options;
    const isLikeNew = ({ cluster, isControlled }: Tenant) =>
      tables.length === 0 && !isControlled && cluster?.isEmpty === true;
    while (this.#tenants.size > count) {
      const idle = [...this.#tenants].filter(([, one]) => one.inFlight === 0);
      const [id, tenant] = idle.find(([, one]) => isLikeNew(one)) ?? idle[0] ?? [];
      if (id === undefined || !tenant) return;
      this.#tenants.delete(id);
      if (!isLikeNew(tenant)) {
        if (this.#dropped.size === 0)
          notice(
            `there are more keys than --separate-keys allows: the tables of the longest unused ones are dropped`,
          );
        const ofKey = idOf(tenant.key);
        this.#dropped.getOrInsert(ofKey, []).push(tenant.region);
      }
      tenant.cluster?.stop().catch((error: unknown) => notice(errorSummary(error)));
    }
  }

  #addSpare(): void {
    const spare = this.#starting.then(() => withFreePorts(() => this.#start()));
    this.#starting = spare.catch(() => {});
    this.#spares.push(spare);
  }

  async #start(): Promise<StartedCluster> {
    const { front, tables, notice, logRequest, ...options } = this.#options;
    // A node reads its place for each response, so that the place can follow the owner.
    const arnScope: { region: string; account: string } = { ...checkedArnScope(options) };
    let owner: string | undefined;
    const cluster: LocalCluster = new LocalCluster(
      await layOut(1, undefined, undefined),
      tables,
      arnScope,
      {
        ...options,
        front,
        strict: this.#strict,
        notice: (message) => owner !== undefined && notice(`${owner}: ${message}`),
        logRequest: logRequest && ((request) => logRequest(request, owner ?? '')),
        owner: { reset: () => cluster.reset() },
      },
    );
    await cluster.start().catch(async (error: unknown) => {
      await cluster.stop().catch(() => {});
      throw error;
    });
    const assign = ({ key, region }: KeyChoice) => {
      owner = `${key} in ${region}`;
      if (ARN_SCOPE_FORMS.region[0].test(region)) arnScope.region = region;
      if (ARN_SCOPE_FORMS.account[0].test(key)) arnScope.account = key;
    };
    return { cluster, assign };
  }
}

/** It is short, since that of a dropped key is kept for ever. */
function idOf(key: string, region?: string): string {
  return createHash('sha256')
    .update(JSON.stringify([key, region]))
    .digest()
    .toString('latin1', 0, 12);
}
