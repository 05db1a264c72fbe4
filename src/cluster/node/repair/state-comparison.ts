import { hexU32 } from '../../../base/bytes/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import type { ReplicaId } from '../../../raft/index.ts';
import { CONTROLLER_GROUP, type GroupId, type NodeName } from '../../../state/controller/index.ts';
import type { StateDigest } from '../../../state/store/index.ts';
import type { Replicas } from '../hosting/replicas.ts';

/** The shortest time between two comparisons of a leader, in milliseconds. */
const INTERVAL_MS = 3_000;

/** A replica whose state differs from that of the majority. */
export interface Difference {
  readonly group: GroupId;
  readonly replica: ReplicaId;
  readonly index: number;
  readonly digest: string;
  /** The digest of the majority. */
  readonly expected: string;
}

export interface StateComparisonOptions {
  readonly self: NodeName;
  readonly replicas: Replicas;
  readonly clock: Clock;
  /** Asks a node for the digests of its replica. Undefined if it does not answer. */
  readonly ask: (node: NodeName, group: GroupId) => Promise<readonly StateDigest[] | undefined>;
  /** Notifies the node that has the replica. This can be the leader's own node. */
  readonly tell: (node: NodeName, difference: Difference) => void;
}

/**
 * Finds replicas whose states have diverged (S3). Every few seconds the leader of a group asks the others for the digests of their states,
 * and compares digests of the same entry. The nodes of a minority that differs are notified, which can include the leader's own.
 */
export class StateComparison {
  readonly #options: StateComparisonOptions;
  /** For each group, the entry at which all replicas were last found equal. Without a newer entry there is nothing to compare. */
  readonly #equalAt = new Map<GroupId, number>();
  #nextAt = 0;

  constructor(options: StateComparisonOptions) {
    this.#options = options;
  }

  /** Must be called regularly, more often than the replicas are compared. */
  tick(): void {
    const now = this.#options.clock.monotonic();
    if (now < this.#nextAt) return;
    this.#nextAt = now + INTERVAL_MS;
    const { replicas } = this.#options;
    for (const replica of replicas.all()) {
      // There was no command since the replicas were last found equal, as in a group that sleeps.
      const index = replicas.data(replica.group)?.machine.commandIndex;
      if ((this.#equalAt.get(replica.group) ?? 0) === index) continue;
      if (replica.isCurrent && replica.hasPeers) void this.#compare(replica.group);
    }
  }

  async #compare(group: GroupId): Promise<void> {
    const { replicas, self, ask, tell } = this.#options;
    const members = replicas.members(group);
    const own = this.digestsOf(group);
    const now = own.at(-1)?.index;
    if (now === undefined || this.#equalAt.get(group) === now) return;
    const said = new Map<ReplicaId, readonly StateDigest[]>();
    await Promise.all(
      members.map(async (replica) => {
        const node = replicas.nodeOf(group, replica);
        if (node === undefined) return;
        const digests = node === self ? own : await ask(node, group);
        if (digests) said.set(replica, digests);
      }),
    );
    if (replicas.get(group)?.isClosed) return;
    // The others may have applied more entries while they answered. The own digests of these are added, so that they can be compared.
    const mine = replicas.replicaOn(group, self);
    if (mine !== undefined) said.set(mine, [...own, ...this.digestsOf(group)]);
    const differences = compareDigests(group, said, members.length);
    for (const difference of differences) {
      const node = replicas.nodeOf(group, difference.replica);
      if (node !== undefined) tell(node, difference);
    }
    const isEqual = [...said.values()].every((digests) =>
      digests.some(({ index }) => index === now),
    );
    if (said.size === members.length && isEqual && differences.length === 0) {
      this.#equalAt.set(group, now);
    }
  }

  /** The digests of this node's replica: those of the last half minute, and the present one. The controller's go by the numbers of its maps. */
  digestsOf(group: GroupId): readonly StateDigest[] {
    if (group === CONTROLLER_GROUP) {
      const versions = this.#options.replicas.controller?.machine.versions ?? [];
      return versions.map(({ number, digest }) => ({
        index: number,
        digest: `1:${hexU32(digest)}`,
      }));
    }
    const held = this.#options.replicas.data(group);
    if (!held || held.replica.isClosed) return [];
    const { machine } = held;
    return machine.isCounted ? [...machine.digests, machine.digest()] : machine.digests;
  }
}

/** Finds the replicas that differ from more than half of the `size` replicas, each at the last entry at which this shows. */
export function compareDigests(
  group: GroupId,
  said: ReadonlyMap<ReplicaId, readonly StateDigest[]>,
  size: number,
): readonly Difference[] {
  const byIndex = new Map<number, Map<ReplicaId, string>>();
  for (const [replica, digests] of said) {
    for (const { index, digest } of digests) {
      byIndex.getOrInsert(index, new Map()).set(replica, digest);
    }
  }
  const differences = new Map<ReplicaId, Difference>();
  for (const index of [...byIndex.keys()].sort((a, b) => b - a)) {
    const there = byIndex.get(index) as Map<ReplicaId, string>;
    const expected = majorityOf(there, size);
    if (expected === undefined) continue;
    for (const [replica, digest] of there) {
      const isOther = digest !== expected && versionOf(digest) === versionOf(expected);
      if (!isOther || differences.has(replica)) continue;
      differences.set(replica, { group, replica, index, digest, expected });
    }
  }
  return [...differences.values()];
}

function majorityOf(said: ReadonlyMap<ReplicaId, string>, size: number): string | undefined {
  const counts = new Map<string, number>();
  for (const digest of said.values()) {
    const count = 1 + (counts.get(digest) ?? 0);
    if (2 * count > size) return digest;
    counts.set(digest, count);
  }
  return undefined;
}

/** Builds with another version of digests may compute different digests of equal states. */
function versionOf(digest: string): string {
  return digest.slice(0, digest.indexOf(':'));
}
