import { wait } from '../../base/ports/index.ts';
import { KEEP_ALIVE_MS, PROBATION_MS } from '../../base/timing/index.ts';
import {
  type ClusterMap,
  type GroupId,
  type GroupRecord,
  holdersOf,
  recordWith,
} from '../../state/controller/index.ts';
import type { Node } from '../node/index.ts';
import type { ClusterClient } from '../router/index.ts';

const NAMED_GROUPS_MAX = 5;

/**
 * Finds out whether the groups of a node that has started can count on it again, so that the next node may stop (O9). The check begins with
 * the first question, and its result never changes once it is positive.
 *
 * It waits only for the groups that had a replica under this node's name when it began. Otherwise, replicas that keep arriving for the
 * balance could prolong it without end.
 */
export class CatchUpCheck {
  readonly #node: Node;
  readonly #client: Pick<ClusterClient, 'clock' | 'refreshMap'>;
  readonly #notice: (message: string) => void;
  #hasBegun = false;
  /** Undefined until the controller has confirmed a map. */
  #awaited: Set<GroupId> | undefined;
  /** Since when each group has had neither a leader nor a majority that this node reaches. */
  readonly #stoppedAt = new Map<GroupId, number>();

  constructor(
    node: Node,
    client: Pick<ClusterClient, 'clock' | 'refreshMap'>,
    notice: (message: string) => void,
  ) {
    this.#node = node;
    this.#client = client;
    this.#notice = notice;
  }

  /** Says what the node still waits for. Undefined if it has caught up. */
  obstacle(): string | undefined {
    if (!this.#hasBegun) void this.#run();
    if (!this.#awaited) return 'the node has yet to learn its replicas from the controller';
    if (this.#awaited.size === 0) return undefined;
    return `the replicas of ${groupsText([...this.#awaited])} have not caught up`;
  }

  async #run(): Promise<void> {
    this.#hasBegun = true;
    const node = this.#node;
    const pause = () => wait(this.#client.clock, KEEP_ALIVE_MS);
    // The roster on the disk may lack replicas that the node got while it was away.
    let map: ClusterMap | undefined;
    for (;;) {
      if (node.isStopped) return;
      if (node.isReady) map ??= await this.#client.refreshMap();
      if (map && node.replicas.roster.number >= map.number) break;
      await pause();
    }
    const own = map.groups.filter((group) => holdersOf(group).includes(node.self));
    const awaited = new Set(own.map(({ id }) => id));
    this.#awaited = awaited;
    while (awaited.size > 0 && !node.isStopped) {
      await Promise.all([...awaited].map((id) => this.#examine(id, awaited)));
      if (awaited.size > 0) await pause();
    }
    if (awaited.size > 0) return;
    const stopped = [...this.#stoppedAt.keys()];
    const but = stopped.length > 0 ? `, except in ${groupsText(stopped)} without a majority` : '';
    this.#notice(`the replicas of this node have caught up${but}`);
  }

  async #examine(id: GroupId, awaited: Set<GroupId>): Promise<void> {
    const group = recordWith(this.#node.replicas.roster.groups, id);
    if (group && this.#hasStopped(group)) awaited.delete(id);
    else if (!group || (await this.#hasCaughtUp(group))) {
      awaited.delete(id);
      this.#stoppedAt.delete(id);
    }
  }

  /** A confirmed read proves that the replica has applied everything that was committed when the read began (R6). */
  async #hasCaughtUp(group: GroupRecord): Promise<boolean> {
    const { self, replicas } = this.#node;
    const records = [...group.replicas, ...group.leaving].filter(({ node }) => node === self);
    if (records.length === 0) return true;
    const replica = replicas.get(group.id);
    // Another record belongs to a replica that is lost or damaged, and the group is one voter short until it has left.
    if (!replica || records.some((record) => record.replica !== replica.id)) return false;
    if (replica.raft.quarantine > 0) return false;
    if (!(await new Promise<boolean>((resolve) => replica.confirmRead(resolve)))) return false;
    const { config, configIndex, commit } = replica.raft;
    const isVoter = config.incoming.some(({ id }) => id === replica.id);
    return isVoter && config.outgoing.length === 0 && configIndex <= commit;
  }

  /** Such a group fails through every node alike. If it kept its nodes from being ready, the other groups would lose their clients. */
  #hasStopped({ id, replicas }: GroupRecord): boolean {
    const node = this.#node;
    const reached = replicas.filter((one) => one.node === node.self || node.isFit(one.node));
    if (node.leaderOf(id) !== undefined || 2 * reached.length > replicas.length) {
      this.#stoppedAt.delete(id);
      return false;
    }
    const now = this.#client.clock.monotonic();
    const since = this.#stoppedAt.get(id) ?? now;
    this.#stoppedAt.set(id, since);
    return now - since >= PROBATION_MS;
  }
}

function groupsText(ids: readonly GroupId[]): string {
  if (ids.length === 1) return `group ${ids[0]}`;
  const more = ids.length - NAMED_GROUPS_MAX;
  return `the groups ${ids.slice(0, NAMED_GROUPS_MAX).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
