import {
  type ControllerCommand,
  lookupOf,
  ownMember,
  type ReplicaMember,
  type ReplicaOverride,
  recordWith,
  replicationOf,
  type Table,
} from '../../state/controller/index.ts';
import {
  type ClusterClient,
  ControllerClient,
  type Database,
  type DeleteTableOutcome,
  newUuid,
  type OldNodes,
  type Origin,
} from '../router/index.ts';
import { drainFeeds } from './feed-survey.ts';
import type { RegionLinks } from './region-links.ts';
import { replicaSpecOf } from './table-shapes.ts';

/** For how long a replica that is to be deleted waits for the others to confirm its last writes, in milliseconds. */
const DRAIN_MS = 3_000;

/**
 * - `exists`: the other region has a table of this name.
 * - `protected`: the replica is protected against deletion.
 * - `refused`: the other region has refused, and `unavailable`: a region has not answered. It may have been done or not.
 */
export type ReplicaOutcome =
  | { readonly kind: 'done'; readonly table: Table }
  | { readonly kind: 'exists' | 'protected' | 'no-table' }
  | { readonly kind: 'refused' | 'unavailable'; readonly reason: string }
  | OldNodes;

/** The requests of the API that change the members of a global table. */
export class GlobalTables {
  readonly #client: ClusterClient;
  readonly #links: RegionLinks;
  readonly #database: Pick<Database, 'deleteTable' | 'settled' | 'oldNodes'>;

  constructor(client: ClusterClient, links: RegionLinks, database: Database) {
    this.#client = client;
    this.#links = links;
    this.#database = database;
  }

  get region(): string {
    return this.#links.regions?.own ?? '';
  }

  get peers(): readonly string[] {
    return this.#links.regions?.peers ?? [];
  }

  /** The other region chooses the uuid, so that no late message can bring back a replica that has lost its items. */
  async add(
    table: Table,
    region: string,
    override: ReplicaOverride | undefined,
  ): Promise<ReplicaOutcome> {
    const old = await this.#database.oldNodes('global-tables');
    if (old) return old;
    const replication = replicationOf(table, this.region);
    const { members, shared } = replication;
    const body = {
      kind: 'create',
      spec: replicaSpecOf(table.spec),
      members,
      shared,
      time: this.#client.timeOfDay(),
    } as const;
    const response = await this.#links.request(region, table, replication, body);
    if (response.kind === 'exists') return { kind: 'exists' };
    if (response.kind !== 'done' || response.uuid === undefined) {
      const isFinal =
        response.kind === 'invalid' || response.kind === 'refused' || 'isUnserved' in response;
      return {
        kind: isFinal ? 'refused' : 'unavailable',
        reason: response.reason ?? response.kind,
      };
    }
    // If this fails, the new replica introduces itself with its first report.
    return this.change(table, { uuid: response.uuid, region, state: 'creating' }, override);
  }

  /** Deletes the replica of another region. If that cannot be reached, it is only removed, and keeps its table when it returns. */
  async remove(table: Table, member: ReplicaMember): Promise<ReplicaOutcome> {
    const response = await this.#links.request(
      member.region,
      table,
      replicationOf(table, this.region),
      { kind: 'delete', to: member.uuid },
    );
    if (response.kind === 'protected') return { kind: 'protected' };
    if (response.kind === 'busy')
      return { kind: 'unavailable', reason: response.reason ?? response.kind };
    return this.change(table, { ...member, state: 'removed' });
  }

  /** Records a later state of a member, and what it has instead of the shared settings. */
  change(
    table: Table,
    member: ReplicaMember,
    set?: ReplicaOverride,
    origin?: Origin,
  ): Promise<ReplicaOutcome> {
    return this.#record(
      table,
      {
        members: [member],
        override: set && { uuid: member.uuid, set },
        dismissed: member.state === 'removed' ? member.region : undefined,
      },
      origin,
    );
  }

  /** Accepts that a region is lost, which ends the warnings about it. */
  dismiss(table: Table, region: string, origin?: Origin): Promise<ReplicaOutcome> {
    return this.#record(table, { members: [], dismissed: region }, origin);
  }

  async #record(
    table: Table,
    change: Pick<
      ControllerCommand & { kind: 'change-members' },
      'members' | 'override' | 'dismissed'
    >,
    origin?: Origin,
  ): Promise<ReplicaOutcome> {
    const client = this.#client;
    const region = ownMember(table)?.region ?? this.region;
    const outcome = await new ControllerClient(client).command(
      {
        kind: 'change-members',
        request: newUuid(client.random),
        table: table.id,
        id: replicationOf(table, region).id,
        region,
        ...change,
        time: client.timeOfDay(),
      },
      origin,
    );
    if (outcome?.kind === 'no-table') return outcome;
    const map = outcome?.kind === 'done' ? await client.refreshMap() : undefined;
    if (!map) return { kind: 'unavailable', reason: 'the controller does not answer' };
    const changed = recordWith(map.tables, table.id);
    return changed ? { kind: 'done', table: changed } : { kind: 'no-table' };
  }

  /** Waits until the other regions have all changes that this one has made before the call. Resolves with false if that takes longer. */
  async drain(msMax: number): Promise<boolean> {
    const map = await this.#client.refreshMap();
    const tables = map ? lookupOf(map.tables).replicated() : [];
    const drained = await Promise.all(tables.map(({ id }) => drainFeeds(this.#client, id, msMax)));
    return map !== undefined && !drained.includes(false);
  }

  /** Deletes the replica of this region, after a moment for its last writes. */
  async deleteOwn(table: Table, origin?: Origin): Promise<DeleteTableOutcome> {
    if (table.status === 'ACTIVE' && !table.spec.deletionProtection)
      await drainFeeds(this.#client, table.id, DRAIN_MS);
    const outcome = await this.#database.deleteTable(table, origin);
    if (outcome.kind !== 'deleting') return outcome;
    this.#links.sayFarewell(table);
    await this.#database.settled(outcome.table);
    return outcome;
  }
}
