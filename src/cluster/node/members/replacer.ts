import { LINK_TIMEOUT_MS } from '../../../base/timing/index.ts';
import type { Member } from '../../../raft/index.ts';
import {
  type ClusterMap,
  CONTROLLER_GROUP,
  controllerNodesOf,
  encodeControllerCommand,
  type GroupId,
  type GroupRecord,
  type MemberRecord,
  type NodeName,
  type NodeRecord,
  replacedMembers,
  replacementObstacle,
  replicaNodesOf,
} from '../../../state/controller/index.ts';
import type { Replica } from '../../group/index.ts';
import type { Claim, FreshnessToken, Hello, PeerRejection, Peers } from '../../wire/index.ts';
import { voterSetsOf } from '../hosting/majority.ts';
import type { ControllerReplica, Replicas } from '../hosting/replicas.ts';
import { nodesByName } from '../lists/node-lists.ts';
import { secondsText } from '../lists/phrases.ts';
import type { NodeOptions } from '../options.ts';
import { faultTolerance } from '../quorum/quorum.ts';
import type { ClusterStatus } from '../report/cluster-status.ts';
import { canAcknowledge } from '../report/tolerance.ts';
import { json } from '../rpc/codecs.ts';
import type { PeerService, Rpc } from '../rpc/rpc.ts';
import type { Placer } from './placer.ts';

interface MajorityRequest {
  readonly groups: readonly GroupId[];
  /** The incarnations that must not be needed. */
  readonly without: readonly string[];
}

/** Asks a node which of these groups it leads with a majority that has answered after the request. */
const MAJORITIES: PeerService<MajorityRequest, readonly GroupId[]> = {
  number: 26,
  route: 'relayed',
  timeoutMs: LINK_TIMEOUT_MS / 2,
  request: json(),
  response: json(),
};

/** A claim, and all that was found out for it, counts for this long after its ticket was issued, in milliseconds. */
const TICKET_MS = 2 * LINK_TIMEOUT_MS;
const EXAMINED = 'the controller examines whether every group has a majority without it';

export interface ReplacerOptions {
  readonly node: Pick<NodeOptions, 'clock' | 'fatal'>;
  readonly rpc: Rpc;
  readonly peers: Pick<Peers, 'isUp'>;
  readonly replicas: Pick<Replicas, 'controller' | 'roster' | 'get' | 'nodeOf' | 'replicaOn'>;
  readonly placer: Pick<Placer, 'awayMs' | 'onHeard' | 'replaceAfterMs'>;
  /** Collects the status of these groups, and of the nodes that have their replicas. */
  readonly groupStatus: (
    map: ClusterMap,
    ids: ReadonlySet<GroupId>,
  ) => Promise<Pick<ClusterStatus, 'nodes'>>;
}

/**
 * Answers a node with an empty directory that claims the place of its former self (C18). Its hello is refused until the map has it, so that
 * it is never taken for the member of its name. The refusal says why, and refers it to the controller.
 *
 * The controller's leader gives it a ticket, and acts only on a hello that returns a recent one, since a late hello may be that of a process
 * which has long ended. It proposes the replacement if no node hears the former self, and the leaders of its groups confirm their majorities.
 */
export class Replacer {
  readonly #options: ReplacerOptions;
  /** The result of the last examination for each name. */
  readonly #verdicts = new Map<NodeName, string>();
  readonly #busy = new Set<NodeName>();

  constructor(options: ReplacerOptions) {
    this.#options = options;
    options.rpc.serve(MAJORITIES, (request) => this.#majorities(request));
  }

  onClaim(hello: Hello, claim: Claim): PeerRejection {
    const { replicas, node } = this.#options;
    const { controller, roster } = replicas;
    const names = controllerNodesOf(roster);
    const controllers = names.flatMap((name) => nodesByName(roster.nodes).get(name)?.peer ?? []);
    const refusal = (why: string, ticket?: FreshnessToken): PeerRejection => ({
      reason: `node ${hello.name} had another data directory, and cannot replace it yet: ${why}`,
      isFinal: false,
      referral: { controllers, ...(ticket && { ticket }) },
    });
    if (!controller?.replica.isCurrent || controller.machine.isRebuilding) {
      return refusal(
        `it needs an answer from the leader of the controller. There is none unless a majority of ${names.join(', ')} run with their data (docs/repair.md)`,
      );
    }
    const ticket = { term: controller.replica.term, at: node.clock.monotonic() };
    return refusal(this.#consider(controller, hello, claim), ticket);
  }

  /** Returns why the node has to wait, and begins an examination if that may end the wait. */
  #consider(held: ControllerReplica, hello: Hello, claim: Claim): string {
    const { name, incarnation, http, peer, zone } = hello;
    const { host, processes, ticket } = claim;
    const node = { name, incarnation, http, peer, zone, ...(host !== undefined && { host }) };
    const { map } = held.machine;
    const former = replacedMembers(map, node, processes);
    if (former.some((one) => one.incarnation === incarnation)) return EXAMINED;
    const obstacle = this.#presence(node, former);
    if (obstacle !== undefined) return obstacle;
    if (ticket && this.#isValid(ticket, held.replica) && !this.#busy.has(name)) {
      this.#busy.add(name);
      this.#examine(held, node, former, ticket)
        .then((verdict) => {
          if (verdict === undefined) this.#verdicts.delete(name);
          else this.#verdicts.set(name, verdict);
          this.#busy.delete(name);
        })
        .catch(this.#options.node.fatal);
    }
    return this.#verdicts.get(name) ?? EXAMINED;
  }

  #isValid({ term, at }: FreshnessToken, replica: Replica): boolean {
    const ageMs = this.#options.node.clock.monotonic() - at;
    return replica.isCurrent && term === replica.term && ageMs >= 0 && ageMs < TICKET_MS;
  }

  /** Why a former self may still run. If the new node has another address, it may be a stray process beside a member that only restarts. */
  #presence(node: NodeRecord, former: readonly MemberRecord[]): string | undefined {
    const { placer } = this.#options;
    const running = former.find(({ name }) => this.#isUp(name));
    if (running) return runningText(running);
    const isMoved = former.some(({ name, peer }) => name === node.name && peer !== node.peer);
    const neededMs = Math.max(LINK_TIMEOUT_MS, isMoved ? placer.replaceAfterMs : 0);
    const recent = former.find(({ name }) => placer.awayMs(name) < neededMs);
    const rule = isMoved ? ' (--replace-after), since this node has another address' : '';
    return (
      recent &&
      `the former ${recent.name} at ${recent.peer} must first be unreachable for ${secondsText(neededMs)}${rule}`
    );
  }

  /** Resolves with the obstacle, if there is one. */
  async #examine(
    { replica, machine }: ControllerReplica,
    node: NodeRecord,
    former: readonly MemberRecord[],
    ticket: FreshnessToken,
  ): Promise<string | undefined> {
    const { rpc, placer } = this.#options;
    const { map } = machine;
    const lost = new Set(former.map(({ name }) => name));
    const held = map.groups.filter((group) => replicaNodesOf(group).some((name) => lost.has(name)));
    const unable = await this.#unableNodes(map, held);
    const without = [...former, ...map.nodes.filter(({ name }) => unable.has(name))];
    const [confirmed, areHeard] = await Promise.all([
      this.#confirmedPlans(held, without),
      Promise.all(former.map(({ name }) => rpc.isHeard(name))),
    ]);
    const heard = former.filter((_, i) => areHeard[i]);
    for (const { name } of heard) placer.onHeard(name);
    const command = {
      kind: 'replace-node',
      node,
      former: former.map(({ incarnation }) => incarnation),
      down: machine.map.nodes
        .map(({ name }) => name)
        .filter((name) => unable.has(name) || !this.#isUp(name)),
      confirmed,
    } as const;
    const obstacle = this.#presence(node, former) ?? replacementObstacle(machine.map, command);
    if (obstacle !== undefined || !this.#isValid(ticket, replica)) return obstacle;
    await new Promise((resolve) =>
      replica.propose(encodeControllerCommand(command), resolve, true),
    );
    return undefined;
  }

  /**
   * The members of these groups that would acknowledge no entry, which their leaders cannot tell from heartbeats. Those of the controller
   * matter, too: a proposal that waits in its log would evict the former self when that returns.
   */
  async #unableNodes(map: ClusterMap, held: readonly GroupRecord[]): Promise<Set<NodeName>> {
    const ids = new Set([CONTROLLER_GROUP, ...held.map(({ id }) => id)]);
    const { nodes } = await this.#options.groupStatus(map, ids);
    return new Set(nodes.flatMap((one) => (canAcknowledge(one) ? [] : one.name)));
  }

  /** The groups whose leaders have a majority without these nodes, each with its plan from before the question. */
  async #confirmedPlans(held: readonly GroupRecord[], gone: readonly MemberRecord[]) {
    const byNode = new Map<NodeName, GroupId[]>();
    for (const group of held) {
      for (const name of replicaNodesOf(group)) byNode.getOrInsert(name, []).push(group.id);
    }
    const without = gone.map(({ incarnation }) => incarnation);
    const answers = await Promise.all(
      [...byNode]
        .filter(([name]) => this.#isUp(name))
        .map(([name, ids]) => this.#options.rpc.ask(name, MAJORITIES, { groups: ids, without })),
    );
    const ids = new Set(answers.flatMap((answer) => answer ?? []));
    return held.filter(({ id }) => ids.has(id)).map(({ id, plan }) => [id, plan] as const);
  }

  async #majorities({ groups, without }: MajorityRequest): Promise<readonly GroupId[]> {
    const { replicas, node } = this.#options;
    const led = groups.flatMap((id) => replicas.get(id) ?? []).filter((one) => one.isCurrent);
    const confirmed: GroupId[] = [];
    const confirm = async (replica: Replica) => {
      const isLeading = await new Promise((resolve) => replica.confirmRead(resolve));
      if (isLeading && this.#canSpare(replica, without)) confirmed.push(replica.group);
    };
    // A group without a majority must not hold back the answer for the others.
    await new Promise<void>((resolve) => {
      node.clock.after(MAJORITIES.timeoutMs / 2, resolve);
      void Promise.all(led.map(confirm)).then(() => resolve());
    });
    return [...confirmed];
  }

  #canSpare(replica: Replica, without: readonly string[]): boolean {
    const works = (name: NodeName, { incarnation }: Member) =>
      !without.includes(incarnation) && this.#isUp(name);
    const sets = voterSetsOf(this.#options.replicas, replica, works);
    return replica.isCurrent && faultTolerance({ sets, isCertain: true }) >= 0;
  }

  #isUp(name: NodeName): boolean {
    return name === this.#options.rpc.self || this.#options.peers.isUp(name);
  }
}

function runningText({ name, peer }: MemberRecord): string {
  return `the former ${name} still runs at ${peer}. Stop one of the two, or give this one another name`;
}
