import { budgetsOf } from '../../base/budgets/index.ts';
import {
  type Buggify,
  type Clock,
  NEVER,
  NO_TEST,
  type Random,
  type TestSettings,
} from '../../base/ports/index.ts';
import { REQUEST_TIMEOUT_MS } from '../../base/timing/index.ts';
import {
  type ClusterMap,
  CONTROLLER_GROUP,
  type ControllerReply,
  type ControllerRequest,
  controllerNodesOf,
  type GroupId,
  type NodeName,
} from '../../state/controller/index.ts';
import type { AttemptId, GroupReply, GroupRequest } from '../../state/store/index.ts';
import type { Cluster } from './cluster.ts';
import { CommandWithdrawer } from './command-withdrawer.ts';
import { Leaders } from './leaders.ts';
import { ReadLanes } from './read-lanes.ts';
import { Refusals } from './refusals.ts';
import { RequestTime } from './request-time.ts';
import {
  AT_ONCE,
  type NoReply,
  RETRY,
  type RetriedRequest,
  type RetryDecision,
  STALE,
} from './retried-request.ts';
import { RetryState } from './retry-state.ts';
import { RoutingTable } from './routing-table.ts';
import { SeenTimestamps } from './seen-timestamps.ts';
import type { Failure, OnBackoff, Origin, Waiter } from './types.ts';

/** The memory of a request besides its item, which it has as a body and as an operation. */
const BACKOFF_OVERHEAD_BYTES = 8 * 1024;

/** A node that is cut off gives a client's change only this long, in which another node may still forward it. */
const CUT_OFF_TIMEOUT_MS = 250;

const GIVE_UP: RetryDecision<undefined> = { kind: 'answer', answer: undefined };

export interface ClientOptions {
  /** The memory for requests in backoff. */
  readonly backoffBytes?: number;
  /** Receives the counts of refusals by reason. */
  readonly refusals?: Map<string, number>;
  /** Only the nodes of local clusters have it. */
  readonly tests?: (() => TestSettings) | undefined;
}

/**
 * The client of the cluster on one node. All requests of the node to groups and to the controller go through it, because it has the
 * only retry loop and the only cache of the groups' leaders.
 */
export class ClusterClient {
  readonly clock: Clock;
  readonly random: Random;
  readonly buggify: Buggify;
  readonly time: RequestTime;
  readonly leaders: Leaders;
  readonly lanes: ReadLanes;
  readonly cluster: Cluster;
  readonly refusals: Refusals;
  readonly tests: () => TestSettings;
  /** Whether this is a node of `flotilla dev` or `startCluster`. */
  readonly isLocal: boolean;
  readonly timestamps = new SeenTimestamps(() => this.timeOfDay());
  readonly #sleepers = new Set<() => void>();
  readonly #departures: CommandWithdrawer;
  /** Requests for a group that does not respond must not take the memory that those for other groups need (Q1). */
  #backoffBytesFree: number;
  #routing: RoutingTable | undefined;
  #refresh: Promise<ClusterMap | undefined> | undefined;

  constructor(
    cluster: Cluster,
    clock: Clock,
    random: Random,
    buggify: Buggify = NEVER,
    { backoffBytes = budgetsOf().backoff, refusals = new Map(), tests }: ClientOptions = {},
  ) {
    this.tests = tests ?? (() => NO_TEST);
    this.isLocal = tests !== undefined;
    this.refusals = new Refusals(refusals);
    this.#backoffBytesFree = backoffBytes;
    this.clock = clock;
    this.random = random;
    this.buggify = buggify;
    this.time = new RequestTime(clock);
    this.leaders = new Leaders(cluster, clock);
    this.lanes = new ReadLanes(cluster, clock);
    this.#departures = new CommandWithdrawer(cluster);
    this.cluster = cluster;
    cluster.onChange?.(() => {
      for (const wake of this.#sleepers) wake();
    });
  }

  /** The cluster's time of day, in whole milliseconds since the Unix epoch. */
  timeOfDay(): number {
    return this.cluster.clusterClock?.now() ?? Math.floor(this.clock.wall());
  }

  /** Resolves after the event loop has served whatever else is ready. */
  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.clock.endOfTurn(resolve, 2));
  }

  /** Resolves when the map may have changed, or after `msMax`. */
  nextChange(msMax: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        timer.cancel();
        this.#sleepers.delete(wake);
        resolve();
      };
      const timer = this.clock.after(msMax, wake);
      this.#sleepers.add(wake);
    });
  }

  /** The newest map that this node has seen. */
  get routing(): RoutingTable {
    const { map } = this.cluster;
    if (this.#routing?.map !== map) this.#routing = new RoutingTable(map, this.#routing);
    return this.#routing;
  }

  /**
   * Fetches a map that is not older than the call. All calls of one turn of the event loop share
   * one request. Resolves with undefined if there was no response in time.
   */
  refreshMap(): Promise<ClusterMap | undefined> {
    this.#refresh ??= new Promise((resolve) => {
      this.clock.endOfTurn(() => {
        this.#refresh = undefined;
        resolve(this.#freshMap());
      });
    });
    return this.#refresh;
  }

  /** Retries a request until it has a response. Resolves with `late` if there is none within REQUEST_TIMEOUT_MS. */
  async run<Reply, Answer>(
    request: RetriedRequest<Reply, Answer>,
    late: Answer,
    attempts = this.begin(),
    waiter?: Waiter,
  ): Promise<Answer> {
    attempts.trace = waiter?.trace?.branch(attempts.begunAt);
    while (attempts.remainingMs > 0) {
      const { changes } = this.leaders;
      const sent = request.send(attempts);
      const verdict =
        sent instanceof Promise ? request.handleReply(this.#received(await sent), attempts) : sent;
      attempts.inFlight = undefined;
      if (verdict.kind === 'answer') return traceAnswer(verdict.answer, attempts, waiter);
      if (verdict.kind === 'at-once' && attempts.mayRetryAtOnce()) continue;
      // A move, a split or a merge may be done before the map says so.
      if (verdict.kind === 'stale' && attempts.refused()) continue;
      const bytes = request.shed ? BACKOFF_OVERHEAD_BYTES + 2 * (request.bytes ?? 0) : 0;
      if (request.shed && bytes > this.#backoffBytesFree)
        return traceAnswer(request.shed(), attempts, waiter);
      this.#backoffBytesFree -= bytes;
      if (verdict.kind === 'no-room') attempts.awaitRoom();
      if (verdict.kind !== 'stale') waiter?.onBackoff?.(verdict.kind === 'no-room');
      try {
        const map = verdict.kind === 'stale' ? await this.refreshMap() : undefined;
        const onMap = map && request.handleMap?.(map);
        if (onMap?.kind === 'answer') return traceAnswer(onMap.answer, attempts, waiter);
        await this.leaders.pause(attempts, changes);
      } finally {
        this.#backoffBytesFree += bytes;
      }
      if (verdict.kind === 'no-room') attempts.trace?.endSpan('room', attempts.asked);
      else attempts.trace?.endSpan(verdict.kind === 'stale' ? 'move' : 'election');
    }
    return traceAnswer(late, attempts, waiter);
  }

  /** Lets a request wait for something else than its own attempts. It does not wait if too many requests are in backoff already. */
  async inBackoff(wait: () => Promise<void>, onBackoff: OnBackoff): Promise<void> {
    if (BACKOFF_OVERHEAD_BYTES > this.#backoffBytesFree) return;
    this.#backoffBytesFree -= BACKOFF_OVERHEAD_BYTES;
    onBackoff?.();
    try {
      await wait();
    } finally {
      this.#backoffBytesFree += BACKOFF_OVERHEAD_BYTES;
    }
  }

  /**
   * Asks the leader of a group on behalf of the cluster itself. The request must be idempotent. Resolves with undefined if no leader
   * answered in time.
   */
  askLeader(request: GroupRequest): Promise<GroupReply | undefined> {
    return this.#askLeader(request.group, (attempts) =>
      this.sendToLeader(ownCopy(request), attempts),
    );
  }

  /** Does the same for the leader of the controller. */
  askController(request: ControllerRequest, origin?: Origin): Promise<ControllerReply | undefined> {
    const send = (attempts: RetryState) => {
      if (attempts.isAbandoned) return GIVE_UP;
      const controllers = controllerNodesOf(this.cluster.map);
      // There is no map until the cluster is formed. The command that forms it must be the first
      // one, so that no leader may be asked before, even if this node knows it.
      if (controllers.length === 0) return RETRY;
      const node = this.leaders.next(CONTROLLER_GROUP, controllers, attempts);
      if (node === undefined) return RETRY;
      return this.cluster.askController(node, request, attempts.tryTimeoutMs);
    };
    return this.#askLeader(CONTROLLER_GROUP, send, origin);
  }

  /** The deadline of a change that begins now. It has passed already if the client's request is fenced (S9). */
  deadlineFor(origin: Origin | undefined): number {
    // The time is read first. A freeze before that raises the fence, and a later one uses up the time.
    const now = this.time.now();
    if (origin?.isFenced?.()) return now;
    return now + (origin && this.cluster.isCutOff ? CUT_OFF_TIMEOUT_MS : REQUEST_TIMEOUT_MS);
  }

  /**
   * The time and the attempts of a new request. Requests that {@link run} repeats need it only to
   * share the deadline of another one.
   */
  begin(deadline?: number, hasLeft?: Origin['hasLeft']): RetryState {
    return new RetryState(this.time, this.random, deadline, hasLeft);
  }

  /** Works like {@link sendToLeader} for a client's command, which is withdrawn if the client leaves while it waits (S11). */
  propose(
    group: GroupId,
    command: Uint8Array,
    id: AttemptId,
    attempts: RetryState,
  ): Promise<GroupReply> | RetryDecision<never> {
    if (attempts.hasLeft) {
      attempts.inFlight = id;
      this.#departures.watch(attempts);
    }
    return this.sendToLeader({ kind: 'propose', group, command }, attempts);
  }

  /**
   * Sends one attempt to the leader of the group. `leaders.learn` must be called with the reply.
   */
  sendToLeader(
    request: GroupRequest,
    attempts: RetryState,
  ): Promise<GroupReply> | RetryDecision<never> {
    const { group } = request;
    const node = this.leaders.next(group, this.routing.replicas(group), attempts);
    return this.sendTo(node, request, attempts);
  }

  /** Sends one attempt to a node; undefined if the map has no replica of the group. */
  sendTo(
    node: NodeName | undefined,
    request: GroupRequest,
    attempts: RetryState,
  ): Promise<GroupReply> | RetryDecision<never> {
    if (node === undefined) return STALE;
    return this.cluster.askGroup(node, request, attempts.tryTimeoutMs, attempts.trace);
  }

  leads(group: GroupId): boolean {
    return this.cluster.leaderOf(group) === this.cluster.self;
  }

  /** Whether this node has a replica of the group that is not far behind. */
  readsLocally(group: GroupId): boolean {
    const { cluster } = this;
    return this.routing.replicas(group).includes(cluster.self) && !cluster.isLagging?.(group);
  }

  /**
   * Chooses the replica for the next attempt of a read: the one on this node if there is one,
   * because it asks its leader for no more than the read index (R6). A replica that may be far behind is asked only if no fit one responds (D4).
   */
  nextReplica(group: GroupId, attempts: RetryState): NodeName | undefined {
    const replicas = this.routing.replicas(group);
    const { cluster } = this;
    attempts.group = group;
    if (this.readsLocally(group)) return attempts.next(cluster.self, replicas);
    const isHere = replicas.includes(cluster.self);
    const leader = isHere ? cluster.leaderOf(group) : this.leaders.lastHeard(group);
    const fit =
      leader !== undefined && cluster.isFit?.(leader)
        ? leader
        : replicas.find((node) => cluster.isFit?.(node));
    return attempts.next(fit ?? (isHere ? cluster.self : leader), replicas);
  }

  async #freshMap(): Promise<ClusterMap | undefined> {
    const reply = await this.askController({ kind: 'map', consistent: true });
    if (reply?.kind !== 'map') return undefined;
    this.cluster.learnMap(reply.map);
    return reply.map;
  }

  #askLeader<Reply extends GroupReply | ControllerReply>(
    group: GroupId,
    send: (attempts: RetryState) => Promise<Reply> | RetryDecision<undefined>,
    origin?: Origin,
  ): Promise<Reply | undefined> {
    const handleReply = (reply: Reply | NoReply, attempts: RetryState): RetryDecision<Reply> => {
      attempts.trace?.endSpan('controller');
      this.leaders.learn(group, reply, attempts);
      switch (reply.kind) {
        case 'not-leader':
          return reply.leader === '' ? RETRY : AT_ONCE;
        case 'unknown':
        case 'unavailable':
        case 'overloaded':
          return RETRY;
        default:
          return { kind: 'answer', answer: reply as Reply };
      }
    };
    const attempts = this.begin(this.deadlineFor(origin), origin?.hasLeft);
    return this.run<Reply, Reply | undefined>({ send, handleReply }, undefined, attempts, {
      trace: origin?.trace,
    });
  }

  /** Any reply may be lost in transit. */
  #received<Reply>(reply: Reply): Reply | NoReply {
    return this.buggify('router: miss the answer') ? { kind: 'unknown' } : reply;
  }
}

function traceAnswer<Answer>(answer: Answer, { trace }: RetryState, waiter: Waiter): Answer {
  if (!trace) return answer;
  const failure = answer as Failure | undefined;
  if (failure?.kind === 'overloaded') trace.refusal = failure.message;
  waiter?.trace?.join(trace);
  return answer;
}

/**
 * The node that receives a command takes ownership of its bytes. They may be part of a log by the time that the command is sent
 * again (E8).
 */
function ownCopy(request: GroupRequest): GroupRequest {
  return request.kind === 'propose' ? { ...request, command: request.command.slice() } : request;
}
