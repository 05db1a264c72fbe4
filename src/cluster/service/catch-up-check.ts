import { wait } from '../../base/ports/index.ts';
import { KEEP_ALIVE_MS, PROBATION_MS } from '../../base/timing/index.ts';
import {
  type ClusterMap,
  CONTROLLER_GROUP,
  type GroupId,
  type GroupRecord,
  hostsIn,
  type NodeName,
  nodeOfProcess,
  REPLICAS,
  type ReplicaRecord,
  recordWith,
  replicaNodesOf,
  replicasWanted,
} from '../../state/controller/index.ts';
import { membersOf, type Node, quorumsIn } from '../node/index.ts';
import type { ClusterClient } from '../router/index.ts';

const NAMED_GROUPS_MAX = 5;
/** Other nodes are asked about their groups at this interval at most, in milliseconds. */
const ASK_MS = 4 * KEEP_ALIVE_MS;

/**
 * Finds out whether the groups of a node that has started can count on it again, so that the next node may stop (O9). The check begins with
 * the first question, and its result never changes once it is positive.
 *
 * It waits for the groups that had a replica under this node's name when it began, for those that lack a voter without its host, and for
 * those in which Raft still has a voter that the host has lost. It also waits for its links to the members that run. Other replicas may keep arriving for the balance, and could prolong it without end.
 */
export class CatchUpCheck {
  readonly #node: Node;
  readonly #client: Pick<ClusterClient, 'clock' | 'refreshMap'>;
  readonly #notice: (message: string) => void;
  #hasBegun = false;
  /** Undefined until the controller has confirmed a map, or has turned out to have stopped. */
  #awaited: readonly GroupId[] | undefined;
  /** Since when this node has known of no leader of each group. */
  readonly #leaderlessAt = new Map<GroupId, number>();
  /** The groups that were left out. */
  readonly #stopped = new Set<GroupId>();
  /** The members without a link to this node that no other node reaches either, and those that others do reach. */
  readonly #down = new Set<NodeName>();
  #cutOff: readonly NodeName[] = [];
  #askedAt = Number.NEGATIVE_INFINITY;
  #linksAskedAt = Number.NEGATIVE_INFINITY;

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
    if (this.#awaited.length === 0) return undefined;
    if (this.#cutOff.length > 0)
      return `this node has no connection to ${this.#cutOff.join(', ')}, which other nodes reach`;
    return `the replicas of ${groupsText(this.#awaited)} have not caught up`;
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
      if (!map && node.isReady) await this.#leaveOut([CONTROLLER_GROUP]);
      if (this.#stopped.has(CONTROLLER_GROUP)) break;
      await pause();
    }
    const { groups } = map ?? node.replicas.roster;
    const own = groups.filter((group) => replicaNodesOf(group).includes(node.self));
    const behind = new Set(own.map(({ id }) => id));
    const owed = new Set(this.#groupsOfReplacedDirectories());
    const awaited = () =>
      [...new Set([...behind, ...owed, ...this.#shortGroups(), ...this.#cutGroups()])].filter(
        (id) => !this.#stopped.has(id),
      );
    do {
      for (let ids = awaited(); ids.length > 0; ids = awaited()) {
        if (node.isStopped) return;
        this.#awaited = ids;
        const examined = ids.filter((id) => behind.has(id));
        await Promise.all(examined.map((id) => this.#examine(id, behind)));
        await this.#examineVoters(owed);
        await this.#examineLinks();
        await this.#leaveOut(awaited());
        if (awaited().length > 0) await pause();
      }
      await this.#takeBack();
    } while (awaited().length > 0);
    this.#awaited = [];
    const stopped = [...this.#stopped];
    const but = stopped.length > 0 ? `, except in ${groupsText(stopped)} without a leader` : '';
    this.#notice(`the replicas of this node have caught up${but}`);
  }

  /**
   * The groups that need this host to survive the loss of another one: they have yet to get a replica here, it has no predecessor,
   * or its process does not run.
   */
  #shortGroups(): readonly GroupId[] {
    // Without the controller, no group gets a replica or reports that it has one.
    if (this.#stopped.has(CONTROLLER_GROUP)) return [];
    const { map, self } = this.#node;
    const hostOf = hostsIn(map.nodes);
    const isHere = ({ node }: ReplicaRecord) => hostOf(node) === hostOf(self);
    const isTaker = map.nodes.some(({ name, draining }) => name === self && !draining);
    const wanted = isTaker ? Math.min(REPLICAS, replicasWanted(map)) : 0;
    const isAbsent = (record: ReplicaRecord) =>
      isHere(record) && this.#node.levelOf(record.node) === undefined;
    const isShort = ({ replicas, leaving, changing, retiring }: GroupRecord) => {
      if (replicas.some(isAbsent) || leaving.some(isAbsent)) return true;
      const here = replicas.find(isHere);
      if (!here) return replicas.length < wanted && !retiring;
      const isNewest = replicas.every(({ replica }) => replica <= here.replica);
      return changing && leaving.length === 0 && isNewest;
    };
    return map.groups.filter(isShort).map(({ id }) => id);
  }

  /** The groups in which this node could form no majority with a member that may be running. */
  #cutGroups(): readonly GroupId[] {
    return this.#ownGroupsWith((name) => !this.#hasLink(name) && !this.#down.has(name));
  }

  #ownGroupsWith(isWanted: (member: NodeName) => boolean): readonly GroupId[] {
    const { self, replicas } = this.#node;
    return replicas.roster.groups.flatMap((group) => {
      const holders = replicaNodesOf(group);
      return holders.includes(self) && holders.some(isWanted) ? group.id : [];
    });
  }

  #hasLink(name: NodeName): boolean {
    return this.#node.levelOf(name) !== undefined;
  }

  /** Requests for a status are relayed, so that they tell a member that is down from one whose link to this node is cut. */
  async #examineLinks(): Promise<void> {
    this.#cutOff = this.#cutOff.filter((name) => !this.#hasLink(name));
    const now = this.#client.clock.monotonic();
    if (now - this.#linksAskedAt < ASK_MS) return;
    // A member may have started since the last question.
    const ids = this.#ownGroupsWith((name) => !this.#hasLink(name));
    if (ids.length === 0) return;
    this.#linksAskedAt = now;
    const wasReady = this.#node.isReady;
    const { nodes } = await this.#node.groupStatus(new Set(ids));
    const unlinked = nodes.filter(({ name }) => !this.#hasLink(name));
    this.#cutOff = unlinked.flatMap(({ name, state }) => (state === 'down' ? [] : name));
    this.#down.clear();
    // A node that is cut off from all others takes them all for down.
    if (!wasReady || !this.#node.isReady) return;
    for (const { name, state } of unlinked) if (state === 'down') this.#down.add(name);
  }

  /** The map forgets the replicas of a replaced directory at once, although they vote until the change of their groups has ended. */
  #groupsOfReplacedDirectories(): readonly GroupId[] {
    const { removed, groups } = this.#node.replicas.roster;
    if (!removed.some(({ name }) => this.#isOfHost(name))) return [];
    return groups.flatMap(({ id, changing }) => (changing ? id : []));
  }

  /** Works for nodes that are no members any more, too. */
  #isOfHost(name: NodeName): boolean {
    const { host = this.#node.self } = this.#node.record;
    return name === host || name === nodeOfProcess(host, Number(name.slice(host.length + 1)));
  }

  /** Drops the groups whose change has ended, or whose leaders count every voter of this host. */
  async #examineVoters(owed: Set<GroupId>): Promise<void> {
    const { groups } = this.#node.replicas.roster;
    for (const id of owed) if (!recordWith(groups, id)?.changing) owed.delete(id);
    const now = this.#client.clock.monotonic();
    if (owed.size === 0 || now - this.#askedAt < ASK_MS) return;
    this.#askedAt = now;
    const status = await this.#node.groupStatus(owed);
    const quorumOf = quorumsIn(status);
    for (const group of status.groups) {
      const quorum = quorumOf(group);
      const isLacking = membersOf(quorum, false).some(
        (name) => name === '' || this.#isOfHost(name),
      );
      if (quorum.isCertain && !isLacking) owed.delete(group.id);
    }
  }

  async #examine(id: GroupId, behind: Set<GroupId>): Promise<void> {
    const group = recordWith(this.#node.replicas.roster.groups, id);
    if (!group || (await this.#hasCaughtUp(group))) behind.delete(id);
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

  /**
   * Leaves out the groups that have stopped, because their replicas are down, damaged or broken. Such a group fails through every node
   * alike. If it kept its nodes from being ready, the other groups would lose their clients.
   */
  async #leaveOut(ids: readonly GroupId[]): Promise<void> {
    const now = this.#client.clock.monotonic();
    const overdue = new Set<GroupId>();
    for (const id of ids) {
      const since = this.#leaderlessAt.get(id) ?? now;
      if (this.#node.leaderOf(id) !== undefined) this.#leaderlessAt.delete(id);
      else if (now - since < PROBATION_MS) this.#leaderlessAt.set(id, since);
      else overdue.add(id);
    }
    if (overdue.size === 0) return;
    for (const id of overdue) this.#leaderlessAt.delete(id);
    for (const id of await this.#leaderless(overdue)) this.#stopped.add(id);
  }

  /** A group that was left out may have got a leader while the node waited for others. */
  async #takeBack(): Promise<void> {
    if (this.#stopped.size === 0) return;
    const still = new Set(await this.#leaderless(this.#stopped));
    for (const id of this.#stopped) if (!still.has(id)) this.#stopped.delete(id);
  }

  /** A group may have a leader that the replica here does not hear. A node that is not ready may be cut off, and can tell nothing. */
  async #leaderless(ids: ReadonlySet<GroupId>): Promise<readonly GroupId[]> {
    const wasReady = this.#node.isReady;
    const { groups } = await this.#node.groupStatus(ids);
    return wasReady && this.#node.isReady
      ? groups.flatMap(({ id, leader }) => (leader ? [] : id))
      : [];
  }
}

function groupsText(ids: readonly GroupId[]): string {
  if (ids.length === 1) return `group ${ids[0]}`;
  const more = ids.length - NAMED_GROUPS_MAX;
  return `the groups ${ids.slice(0, NAMED_GROUPS_MAX).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
