import type { EventLog } from '../../../base/monitor/index.ts';
import { type Buggify, type Clock, wait } from '../../../base/ports/index.ts';
import type { GroupId, NodeName } from '../../../state/controller/index.ts';
import type { ReplicaStates } from '../../../storage/engine/index.ts';
import type { Replica } from '../../group/index.ts';
import type { Peers } from '../../wire/index.ts';
import type { Health } from './health.ts';
import type { Replicas } from './replicas.ts';

const POLL_MS = 20;
/** How long a stopping node waits for others to take over its groups, in milliseconds. */
const STEP_ASIDE_MS_MAX = 2_000;
/**
 * How many ticks a node waits between the fault and the handover. What stalled this node may have stalled others, too, and they need a
 * moment to report it.
 */
const STEP_DOWN_TICKS = 2;
/**
 * How long a leader with a full disk keeps a group, in milliseconds. Disks of one size fill up together, and a handover helps only if a
 * majority has free space. A node that cannot lead may also be slow and have free space, so the leader does not wait for ever.
 */
const FULL_DISK_GRACE_MS = 3_000;
const FULL_DISK_WITHOUT_MAJORITY_MS = 60_000;
/**
 * A replica that catches up has the entries in its log long before it has applied them, and fills the memtables that all groups of its node
 * share. A leader on that node could not respond meanwhile. So a node takes over no group while it has a learner or more than this many bytes
 * wait to be applied, and for some milliseconds afterwards. It keeps those that it leads.
 */
const BACKLOG_BYTES_MAX = 1024 * 1024;
const CATCH_UP_HOLD_MS = 1_000;
/** A follower is distant if its round trips take this many milliseconds longer than those of the nearest one. */
const DISTANT_MS = 5;
/**
 * A new process is several times slower until V8 has compiled its code. While the groups that this node leads commit more than this many
 * entries a second, it therefore keeps them until the preferred node has been connected for this long. That node meanwhile compiles
 * what followers run, which no client waits for.
 */
const WARM_UP = { entriesPerSecond: 200, ms: 8_000 };

export interface LeadersOptions {
  readonly self: NodeName;
  readonly clock: Clock;
  readonly health: Health;
  readonly states: ReplicaStates;
  readonly replicas: Replicas;
  readonly peers: Pick<
    Peers,
    | 'canLead'
    | 'connectedSince'
    | 'isUp'
    | 'isSick'
    | 'isRecovering'
    | 'probe'
    | 'sendHealth'
    | 'sendSickness'
    | 'sendStanding'
  >;
  /** All nodes of the cluster. */
  readonly nodes: () => readonly NodeName[];
  readonly events: EventLog;
  readonly buggify: Buggify;
}

/**
 * Hands over the leadership of groups: to the replicas that should lead them, and to other nodes while this one is not fit to lead (R8).
 */
export class Leaders {
  readonly #options: LeadersOptions;
  readonly #health: Health;
  #ticks = 0;
  #stepDownAt = 0;
  /** The number of ticks in a row in which the node has been failing. */
  #failingTicks = 0;
  /** The kind and the severity of the fault that was logged last. */
  #logged: string | undefined;
  #goes = false;
  /** The number of tasks for which the node leaves all groups to others, although it is fit. */
  #asideFor = 0;
  /** The last value sent to the other nodes: whether they may hand groups over to this one. */
  #isOffered = true;
  #catchesUpAt = Number.NEGATIVE_INFINITY;
  /** The commit indexes of the replicas that led at the last balancing, and its time. */
  #balanced = { at: 0, commits: new Map<Replica, number>() };

  constructor(options: LeadersOptions) {
    this.#options = options;
    this.#health = options.health;
  }

  /**
   * Called with each tick of the node, which was at `at` and `lateMs` late. A node that cannot keep up hands its groups over for a while.
   */
  tick(at: number, lateMs: number): void {
    const { peers, nodes } = this.#options;
    this.#ticks++;
    const trouble = this.#health.tick(at, lateMs);
    if (this.#catchesUp) this.#catchesUpAt = at;
    const isCaughtUp = at - this.#catchesUpAt >= CATCH_UP_HOLD_MS;
    const isOffered = this.#health.isWell && isCaughtUp && !this.#isAside;
    if (isOffered !== this.#isOffered && !this.#goes) peers.sendHealth(isOffered);
    this.#isOffered = isOffered;
    peers.sendSickness(this.#health.verdict?.isSick === true);
    const isRecovering = isCaughtUp && this.#health.isRecovering && !this.#isAside;
    peers.sendStanding(isRecovering ? 'recovering' : 'usual');
    this.#logVerdict();
    this.#failingTicks = this.#health.isFailing ? this.#failingTicks + 1 : 0;
    if (this.#failingTicks === STEP_DOWN_TICKS) this.balance();
    if (trouble !== undefined) {
      // An outlier has been compared with the others already.
      this.#stepDownAt =
        this.#ticks + (this.#health.verdict?.kind === 'slow' ? 0 : STEP_DOWN_TICKS);
    }
    if (this.#ticks !== this.#stepDownAt || this.#goes) return;
    // If only free space is lacking, `balance` decides for each group.
    if (this.#health.lacksRoomMs !== undefined) return;
    if (this.#health.isLost) this.#stepDownAfterLoss();
    else if (nodes().some((name) => peers.canLead(name))) this.#stepDown();
  }

  /**
   * Hands each group over to the replica that should lead it, as soon as that one has caught up. Without this, the leaders would gather on
   * the nodes that did not restart. A node that is not fit to lead hands over to any replica on a node that is. If there is none, one
   * whose fault goes on hands over to a node that is only on probation.
   */
  balance(): void {
    if (this.#health.isLost) this.#stepDownAfterLoss();
    if (this.#goes || this.#health.isLost) return;
    const { self, clock, replicas, peers, buggify } = this.#options;
    const led = [...replicas.all()].filter((replica) => replica.isLeader);
    const now = clock.monotonic();
    const isLoaded = this.#measureEntriesPerSecond(led, now) > WARM_UP.entriesPerSecond;
    const isCold = (node: NodeName) => isLoaded && now - peers.connectedSince(node) < WARM_UP.ms;
    for (const replica of led) {
      const preferred = replicas.preferredLeader(replica.group);
      const stays = this.#keeps(replica.group) && !buggify('node: lead elsewhere');
      const candidates = stays ? [preferred] : replicas.members(replica.group);
      const find = (mayLead: (node: NodeName) => boolean) =>
        candidates.find((id) => {
          const node = id === undefined ? undefined : replicas.nodeOf(replica.group, id);
          if (id === undefined || node === undefined || node === self) return false;
          return mayLead(node) && replica.isCaughtUp(id);
        });
      const isUrgent = !stays && this.#failingTicks >= STEP_DOWN_TICKS;
      const next =
        find((node) => this.#canLead(node) && !(stays && isCold(node))) ??
        (isUrgent ? find((node) => peers.isRecovering(node)) : undefined);
      if (next !== undefined) replica.transferLeader(next);
    }
  }

  /** Returns the rate at which the leaders have committed entries since the last call. */
  #measureEntriesPerSecond(led: readonly Replica[], at: number): number {
    const before = this.#balanced;
    const commits = new Map(led.map((replica) => [replica, replica.raft.commit]));
    this.#balanced = { at, commits };
    let entries = 0;
    for (const [replica, commit] of commits)
      entries += commit - (before.commits.get(replica) ?? commit);
    return (1000 * entries) / Math.max(1, at - before.at);
  }

  /** Hands over all groups permanently. Resolves when others lead them, or after {@link STEP_ASIDE_MS_MAX}. */
  stepAside(): Promise<void> {
    this.#goes = true;
    return this.#handOver();
  }

  /** Like {@link stepAside}, but the node leads again when the work has ended. */
  async whileAside<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#asideFor++;
    try {
      await this.#handOver();
      return await work();
    } finally {
      this.#asideFor--;
    }
  }

  async #handOver(): Promise<void> {
    const { replicas, clock } = this.#options;
    this.#isOffered = false;
    // Otherwise the peers would transfer back the groups whose preferred leader is on this node.
    this.#options.peers.sendHealth(false);
    const until = clock.monotonic() + STEP_ASIDE_MS_MAX;
    const led = [...replicas.all()].filter((replica) => replica.isLeader && replica.hasPeers);
    await Promise.all(led.map((replica) => this.#handToOldest(replica)));
    while (led.some((replica) => replica.isLeader) && clock.monotonic() < until) {
      await wait(clock, POLL_MS);
    }
  }

  /**
   * In a rolling restart, the node that has just returned must not get the groups of the next one while it is warming up. But writes pause
   * until the successor has the whole log. A distant follower is therefore passed over, and so is one that does not catch up in a moment.
   */
  async #handToOldest(replica: Replica): Promise<void> {
    const { clock, replicas, peers } = this.#options;
    const { commit } = replica.raft;
    const followers = replicas.members(replica.group).flatMap((id) => {
      const node = replicas.nodeOf(replica.group, id);
      if (!node || !peers.canLead(node)) return [];
      return [{ id, node, tripMs: peers.probe(node)?.trips?.fastestMs ?? 0 }];
    });
    const nearestMs = Math.min(...followers.map(({ tripMs }) => tripMs));
    const heirs = followers
      .filter(({ tripMs }) => tripMs < nearestMs + DISTANT_MS)
      .sort((a, b) => peers.connectedSince(a.node) - peers.connectedSince(b.node));
    if (heirs[0] && !replica.isCaughtUp(heirs[0].id)) await wait(clock, POLL_MS);
    if (replica.isClosed) return;
    const heir = heirs.find(
      ({ id, node }) => peers.canLead(node) && replica.isCaughtUp(id, commit),
    );
    if (heir) replica.transferLeader(heir.id);
    // This has no effect if the transfer has begun.
    replica.stepDown();
  }

  /** A node that is unfit already logs a fault of another kind, too, and one that has become a sickness. */
  #logVerdict(): void {
    const { verdict } = this.#health;
    const state = verdict && `${verdict.kind} ${verdict.isSick}`;
    if (state === this.#logged) return;
    this.#logged = state;
    const { events } = this.#options;
    const subject = 'fitness';
    if (!verdict) {
      events.record('node-fit', 'this node is fit to lead again', { subject });
      return;
    }
    const { kind, reason, isSick } = verdict;
    const options = { fields: { kind }, subject };
    if (isSick)
      events.record('node-sick', `this node is sick, since its fault persists: ${reason}`, options);
    else events.record('node-unfit', `transferring leadership for a while: ${reason}`, options);
  }

  get #isAside(): boolean {
    return this.#asideFor > 0;
  }

  get #catchesUp(): boolean {
    const { states, replicas } = this.#options;
    if (states.budget.waitingBytes > BACKLOG_BYTES_MAX) return true;
    for (const { replica } of replicas.moving()) {
      if (!replica.raft.config.incoming.some(({ id }) => id === replica.id)) return true;
    }
    return false;
  }

  /** Asks followers to take over. Groups without other voters keep their leader. */
  #stepDown(): void {
    for (const replica of this.#options.replicas.all()) {
      if (replica.isLeader && replica.hasPeers) replica.stepDown();
    }
  }

  /** This node does not vote any more. It keeps a group whose other members could not elect a leader, so that the group can be read (L6). */
  #stepDownAfterLoss(): void {
    const { self, replicas, peers } = this.#options;
    for (const replica of replicas.all()) {
      if (!replica.isLeader) continue;
      const nodes = replicas.members(replica.group).map((id) => replicas.nodeOf(replica.group, id));
      const intact = nodes.filter(
        (node) => node && node !== self && peers.isUp(node) && !peers.isSick(node),
      );
      if (2 * intact.length > nodes.length) replica.stepDown();
    }
  }

  #keeps(group: GroupId): boolean {
    const { lacksRoomMs } = this.#health;
    if (lacksRoomMs === undefined || this.#isAside) return false;
    if (lacksRoomMs < FULL_DISK_GRACE_MS) return true;
    const { replicas } = this.#options;
    const members = replicas.members(group);
    const fit = members.filter((id) => {
      const node = replicas.nodeOf(group, id);
      return node !== undefined && this.#canLead(node);
    });
    return 2 * fit.length <= members.length && lacksRoomMs < FULL_DISK_WITHOUT_MAJORITY_MS;
  }

  #canLead(node: NodeName): boolean {
    const { self, peers } = this.#options;
    return node === self ? this.#health.isWell : peers.canLead(node);
  }
}
