import { wait } from '../../base/ports/index.ts';
import {
  type ControllerCommand,
  dependentReplica,
  isDraining,
  lookupOf,
  mergedMembers,
  ownMember,
  type PeerDeletion,
  type ReplicaMember,
  type ReplicaOverride,
  recordWith,
  replicationOf,
  settingsForReplica,
  type Table,
  visibleStatus,
} from '../../state/controller/index.ts';
import {
  type Catalogue,
  type ClusterClient,
  ControllerClient,
  type DeleteTableOutcome,
  newUuid,
  type Origin,
} from '../router/index.ts';
import { askToDelete } from './delete-request.ts';
import { drainFeeds } from './feed-survey.ts';
import { needsOperator, type RegionLinks } from './region-links.ts';
import { replicaSpecOf } from './table-shapes.ts';

/** The reason why the deletion of a replica that was draining is called off. */
export const LAST_REPLICA =
  'it has just lost its other replicas, and may have the only copy of some writes';

/** For how long a request waits for a replica to be complete or gone. */
const DRAIN_MS = 3_000;
/** The same for a peer's request. Its sender must not time out, since it would consider this region unreachable. */
const PEER_DRAIN_MS = 1_000;
const POLL_MS = 50;

/** `needed`: the replica has data that another region lacks, and is kept. */
export type DeleteReplicaOutcome =
  DeleteTableOutcome | { readonly kind: 'needed'; readonly reason: string };

/**
 * - `exists`: the other region has a table of this name.
 * - `protected`: the replica is protected against deletion.
 * - `outvoted`: the replica is not deleted, since this one is being deleted, or since other regions are deleting replicas at the same time.
 * - `kept`: the other region answers, but does not accept this one's request to delete its replica.
 * - `refused`: the other region has refused, and `unavailable`: a region has not answered. In that case the outcome is unknown.
 */
export type ReplicaOutcome =
  | { readonly kind: 'done'; readonly table: Table }
  | { readonly kind: 'exists' | 'protected' | 'outvoted' | 'no-table' }
  | { readonly kind: 'refused' | 'kept' | 'unavailable'; readonly reason: string };

/** The requests of the API that change the members of a global table. */
export class GlobalTables {
  readonly #client: ClusterClient;
  readonly #links: RegionLinks;
  readonly #catalogue: Pick<Catalogue, 'deleteTable' | 'settled'>;

  constructor(client: ClusterClient, links: RegionLinks, catalogue: Catalogue) {
    this.#client = client;
    this.#links = links;
    this.#catalogue = catalogue;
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
    const replication = replicationOf(table, this.region);
    const { members, shared } = replication;
    const body = {
      kind: 'create',
      spec: replicaSpecOf(table.spec),
      members,
      shared: settingsForReplica(shared, table.spec),
      time: this.#client.timeOfDay(),
    } as const;
    const response = await this.#links.request(region, table, replication, body);
    if (response.kind === 'exists') return { kind: 'exists' };
    if (response.kind !== 'done' || response.uuid === undefined) {
      return {
        kind: needsOperator(response) ? 'refused' : 'unavailable',
        reason: response.reason ?? response.kind,
      };
    }
    // If this fails, the new replica introduces itself with its first report.
    return this.change(table, { uuid: response.uuid, region, state: 'creating' }, override);
  }

  /** Deletes the replica of another region. If that cannot be reached, it is only removed, and keeps its table when it returns. */
  async remove(table: Table, member: ReplicaMember): Promise<ReplicaOutcome> {
    const response = await askToDelete(this.#client, this.#links, table, member);
    const { kind, reason = kind } = response;
    // A region that the operator has taken out of the peers is not asked, and counts as unreachable.
    if (needsOperator(response) && this.peers.includes(member.region))
      return this.#notDeleted(table, member, { kind: 'kept', reason });
    if (kind === 'protected' || kind === 'outvoted')
      return this.#notDeleted(table, member, { kind });
    if (kind === 'busy') return this.#notDeleted(table, member, { kind: 'unavailable', reason });
    const isLeaving = kind === 'draining';
    const members: ReplicaMember[] = [
      isLeaving
        ? { ...member, state: 'leaving', isDeleting: true }
        : { ...member, state: 'removed' },
    ];
    const outcome = await this.#record(
      table,
      isLeaving ? { members } : { members, dismissed: member.region, isForced: kind !== 'done' },
    );
    if (isLeaving)
      await this.#waitWhile(table, (now) =>
        now.replication?.peers.find(({ uuid }) => uuid === member.uuid),
      );
    if (outcome.kind !== 'no-table') return outcome;
    // This replica has been deleted since the request was sent, which must not pass for a refusal.
    if (kind === 'unreachable') return { kind: 'unavailable', reason };
    if (!isLeaving && kind !== 'done') return outcome;
    const known = replicationOf(table, this.region);
    const replication = { ...known, members: mergedMembers(known.members, members) };
    return { kind: 'done', table: { ...table, replication } };
  }

  /** Lets clients delete this replica again. If that fails, they may do so when the request has expired. */
  async #notDeleted(
    { id }: Table,
    { uuid }: ReplicaMember,
    outcome: ReplicaOutcome,
  ): Promise<ReplicaOutcome> {
    await new ControllerClient(this.#client).command({
      kind: 'deletion-refused',
      table: id,
      peer: uuid,
    });
    return outcome;
  }

  /** Records a later state of a member, and its overrides of the shared settings. */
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
      'members' | 'override' | 'dismissed' | 'isForced'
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

  /** Deletes the replica of this region. The outcome has a table that is still draining if its peers do not confirm its writes soon (U9). */
  async deleteOwn(
    table: Table,
    origin?: Origin,
    byPeer?: PeerDeletion,
  ): Promise<DeleteReplicaOutcome> {
    const mayGo = visibleStatus(table) === 'ACTIVE' && !table.spec.deletionProtection;
    const dependent = mayGo ? await this.#waitWhile(table, dependentReplica) : undefined;
    if (dependent) {
      const reason = `it is the source of the replica that is being created in ${dependent.region}`;
      return { kind: 'needed', reason };
    }
    const outcome = await this.#catalogue.deleteTable(table, origin, byPeer);
    if (outcome.kind !== 'deleting') return outcome;
    if (!isDraining(outcome.table)) this.#links.announceRemoval(table);
    const waitMs = byPeer ? PEER_DRAIN_MS : DRAIN_MS;
    await Promise.race([this.#catalogue.settled(outcome.table), wait(this.#client.clock, waitMs)]);
    const now = recordWith(this.#client.cluster.map.tables, table.id);
    if (now?.status !== 'ACTIVE')
      return { ...outcome, table: { ...outcome.table, status: 'DELETING' } };
    const isCancelled = now.deletion === outcome.table.deletion && !isDraining(now);
    return isCancelled ? { kind: 'needed', reason: LAST_REPLICA } : outcome;
  }

  /** Waits briefly for something to vanish from the table's record, and resolves with it if it stays. */
  async #waitWhile<Found>(
    { id }: Table,
    find: (table: Table) => Found | undefined,
  ): Promise<Found | undefined> {
    const { clock, cluster } = this.#client;
    for (const until = clock.monotonic() + DRAIN_MS; ; await wait(clock, POLL_MS)) {
      const table = recordWith(cluster.map.tables, id);
      const found = table && find(table);
      if (!found || clock.monotonic() >= until) return found;
    }
  }
}
