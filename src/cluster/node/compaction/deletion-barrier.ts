import type { Clock } from '../../../base/ports/index.ts';
import { ELECTION_TIMEOUT_MS, REQUEST_TIMEOUT_MS } from '../../../base/timing/index.ts';
import {
  type ClusterMap,
  type GroupId,
  recordWith,
  type ShardRecord,
  successors,
  type TableId,
  visibleStatus,
} from '../../../state/controller/index.ts';
import { overlaps } from '../../../state/item/index.ts';
import { encodeCommand, markResidue, type Shard } from '../../../state/store/index.ts';
import type { ReplicaStates } from '../../../storage/engine/index.ts';
import type { Replica } from '../../group/index.ts';
import type { GroupRequests } from '../data/group-requests.ts';
import type { Replicas } from '../hosting/replicas.ts';
import type { CompactionWaits } from './waits.ts';

/** The number of shards that are asked for their deliveries at a time. */
const ASKED_MAX = 256;
/** While a group only needs its session time to advance, it gets an entry at this interval. */
const ENTRY_INTERVAL_MS = ELECTION_TIMEOUT_MS;

export interface DeletionBarrierOptions {
  readonly clock: Clock;
  readonly waits: CompactionWaits;
  readonly states: ReplicaStates;
  readonly replicas: Replicas;
  readonly groupRequests: GroupRequests;
  readonly map: () => ClusterMap;
  /** Rejects if the compaction is cancelled. */
  readonly newestMap: () => Promise<ClusterMap>;
}

interface OfTable {
  readonly table: TableId;
  readonly shard: ShardRecord;
}

/**
 * Follows the deletions before a compaction to their end: through the indexes and the moves of the whole cluster, and then through the
 * replicas and the engine of this node (E16). Each step waits only for what it finds at its beginning, and may leave work for the later ones.
 */
export class DeletionBarrier {
  readonly #options: DeletionBarrierOptions;
  #attempts = 0;

  constructor(options: DeletionBarrierOptions) {
    this.#options = options;
  }

  /** Responses may have items, and a few expired ones stay until an entry releases them. */
  releaseResponses(): Promise<void> {
    return this.#options.waits.forAll((replica) => this.#advance(replica), 'waits for its leader');
  }

  /** Resolves when the engine has no record of them, apart from those that the manual names. */
  async complete(): Promise<void> {
    await this.#tablesLeaveMap();
    await this.#indexesCatchUp();
    await this.#movesEnd();
    await this.#options.waits.forAll(hasCaughtUp, 'is behind its group');
    await this.#residueExpires();
    await this.#recordsAreDeleted();
  }

  async #tablesLeaveMap(): Promise<void> {
    const { waits, map, newestMap } = this.#options;
    const { number, tables } = await newestMap();
    const deleting = tables.filter((table) => visibleStatus(table) === 'DELETING');
    await waits.until(() => {
      const present = map();
      const left = deleting.find(
        ({ id }) => present.number < number || recordWith(present.tables, id),
      );
      return left && `table ${left.spec.name} is being deleted`;
    });
  }

  /** An entry on this node may belong to an item in any group. */
  async #indexesCatchUp(): Promise<void> {
    const { waits, newestMap, map } = this.#options;
    const { number, tables } = await newestMap();
    await waits.until(() => (map().number < number ? 'the map is old' : undefined));
    let left = tables
      .filter(({ spec }) => spec.globalIndexes?.length)
      .flatMap(({ id, shards }) => shards.map((shard) => ({ table: id, shard })));
    await waits.until(async () => {
      const asked = left.splice(0, ASKED_MAX).flatMap((one) => this.#successorsOf(one));
      this.#attempts++;
      const results = await Promise.all(asked.map((one) => this.#isDelivered(one)));
      left = [...asked.filter((_, i) => !results[i]), ...left];
      return left[0] && `global indexes have yet to get the changes of shard ${left[0].shard.id}`;
    });
  }

  /** The shards that have the range by now. One that is not served has no changes to send. */
  #successorsOf({ table, shard: earlier }: OfTable): OfTable[] {
    const present = recordWith(this.#options.map().tables, table);
    if (present?.status !== 'ACTIVE') return [];
    return present.shards
      .filter((shard) => shard.state === 'serving' && overlaps(shard, earlier))
      .map((shard) => ({ table, shard }));
  }

  /** Any replica can answer, so that they take turns. */
  async #isDelivered({ table, shard: { id: shard, epoch, group } }: OfTable): Promise<boolean> {
    const { map, groupRequests } = this.#options;
    const replicas = recordWith(map().groups, group)?.replicas ?? [];
    const node = replicas[this.#attempts % replicas.length]?.node;
    if (node === undefined) return false;
    const request = { kind: 'delivered', group, table, shard, epoch, afterLocks: true } as const;
    return (await groupRequests.ask(node, request, REQUEST_TIMEOUT_MS)).kind === 'delivered';
  }

  /** A move passes on the keys that have changed since its beginning, also if its new group has no part of the shard yet. */
  async #movesEnd(): Promise<void> {
    const { waits, map, newestMap, replicas } = this.#options;
    const { number, tables } = await newestMap();
    let left = tables.flatMap(({ id, shards }) =>
      shards.flatMap((shard) => (replicas.data(shard.movingTo) ? { table: id, shard } : [])),
    );
    await waits.until(() => {
      const present = map();
      if (present.number < number) return 'the map is old';
      left = left.filter(({ table, shard }) =>
        recordWith(present.tables, table)?.shards.some(
          ({ id, epoch, movingTo }) => id === shard.id && epoch === shard.epoch && movingTo !== 0,
        ),
      );
      return left[0] && `shard ${left[0].shard.id} is moving`;
    });
  }

  async #residueExpires(): Promise<void> {
    const { clock, waits, replicas, map, newestMap } = this.#options;
    // The shards that the replicas have now were in some map, so that a newer one lacks only those that are replaced or deleted.
    const held = new Set(
      [...replicas.allData()].flatMap(({ machine }) => [...machine.shards()].map(({ id }) => id)),
    );
    const { number } = await newestMap();
    await waits.until(() => (map().number < number ? 'the map is old' : undefined));
    let left = Array.from(replicas.allData(), ({ replica, machine }) => {
      const isStray = (shard: Readonly<Shard>) =>
        held.has(shard.id) && isReplaced(shard, replica.group, map());
      const watch = machine.query(markResidue(isStray), replica.state);
      return { replica, residue: () => machine.query(watch, replica.state), advancedAt: 0 };
    });
    await waits.until(async () => {
      const found = left.flatMap((one) => {
        const residue = one.replica.isClosed ? undefined : one.residue();
        return residue ? { one, ...residue } : [];
      });
      left = found.map(({ one }) => one);
      const now = clock.monotonic();
      const due = found.filter(
        ({ one, needsEntries }) =>
          needsEntries === 'now' || (needsEntries && now - one.advancedAt >= ENTRY_INTERVAL_MS),
      );
      for (const { one } of due) one.advancedAt = now;
      await Promise.all(due.map(({ one }) => this.#advance(one.replica)));
      return found[0] && `group ${found[0].one.replica.group} has ${found[0].what}`;
    });
  }

  async #recordsAreDeleted(): Promise<void> {
    const { waits, states, replicas } = this.#options;
    states.awaitHidden();
    await waits.forAll((replica) => replica.flushApplied(), 'cannot write its state');
    await waits.until(() => {
      if (states.awaitedRecords > 0) return `about ${states.awaitedRecords} records are left`;
      if (replicas.isUnsettled || states.hasOldStates) return 'the state of an old replica is left';
      return undefined;
    });
  }

  /** Has the group apply an entry, with which its session time advances and what has expired is deleted. */
  async #advance({ group, leader }: Replica): Promise<boolean> {
    const { replicas, groupRequests } = this.#options;
    if (!replicas.data(group)) return true;
    const node = replicas.nodeOf(group, leader);
    if (node === undefined) return false;
    const command = encodeCommand({ kind: 'release-responses', session: undefined });
    const request = { kind: 'propose', group, command } as const;
    return (await groupRequests.ask(node, request, REQUEST_TIMEOUT_MS)).kind === 'result';
  }
}

/** Whether the group is going to purge or drop the shard. It keeps what it has of a hole (C11), in which nothing can be deleted. */
function isReplaced(shard: Readonly<Shard>, group: GroupId, { tables }: ClusterMap): boolean {
  const table = recordWith(tables, shard.table);
  if (!table || table.status === 'DELETING') return true;
  return ![...table.shards, ...successors(table.shards)].some(
    (one) =>
      (one.id === shard.id && one.epoch === shard.epoch && one.group === group) ||
      (one.state === 'lost' && overlaps(one, shard)),
  );
}

/** Resolves with true when the replica has applied all entries that were committed before this call. */
function hasCaughtUp(replica: Replica): Promise<boolean> {
  return new Promise((resolve) => replica.confirmRead(resolve));
}
