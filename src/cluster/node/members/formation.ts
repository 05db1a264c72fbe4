import { hash64, hexU32, utf8 } from '../../../base/bytes/index.ts';
import type { FeatureLevel } from '../../../base/levels/index.ts';
import type { Random } from '../../../base/ports/index.ts';
import {
  type NodeRecord,
  nameAlone,
  type ReplicationFactor,
} from '../../../state/controller/index.ts';
import {
  type Claim,
  type Hello,
  NO_CLUSTER,
  type ObservedProgress,
  type PeerAddress,
  type PeerRejection,
  type Progress,
  SMALL_CLUSTER_NODES,
} from '../../wire/index.ts';
import { type ClusterRecord, randomId } from '../records/identity.ts';
import type { Roster } from '../records/roster.ts';
import type { ClusterDiscovery } from './cluster-discovery.ts';

export interface FormationOptions {
  readonly self: Pick<NodeRecord, 'name' | 'incarnation' | 'http' | 'peer' | 'zone'>;
  /** `--initial-cluster`, in the order given. Empty for a node that belongs to a cluster or wants to join one. */
  readonly list: readonly PeerAddress[];
  /** See `ClusterRecord`. The value of the first node in the list counts. */
  readonly groups?: number | undefined;
  /** See `ClusterRecord`. It is part of the list's hash, so that nodes which disagree, or do not know it, form no cluster. */
  readonly replicas?: ReplicationFactor | undefined;
  /** Set for an empty node whose options leave it open whether there is a cluster. */
  readonly newcomer?: ClusterDiscovery | undefined;
  /** Answers an empty node that wants to take the place of the member of its name. */
  readonly onClaim: (hello: Hello, claim: Claim) => PeerRejection;
  readonly random: Random;
  /** See `Hello`. */
  readonly levels: readonly [FeatureLevel, FeatureLevel];
  readonly progress: () => Progress;
  readonly witnessed: () => readonly ObservedProgress[];
  /** The nodes of the cluster, and those that were removed. Empty before there is a cluster. */
  readonly roster: () => Roster;
  readonly persist: (record: ClusterRecord) => Promise<void>;
  /** Called when the record is durable, so that the node belongs to the cluster. */
  readonly onFormed: (record: ClusterRecord) => void;
  /** Called if the record cannot be made durable. */
  readonly fatal: (error: unknown) => void;
  /** Sends the record to a peer that waits for it. */
  readonly send: (name: string, record: ClusterRecord) => void;
  /** Whether a peer has a connection, even a silent one, and no record. */
  readonly lacksRecord: (name: string) => boolean;
  /** Logs one line for the operator. */
  readonly notice: (message: string) => void;
  /** Called if the node cannot continue, with the reason in one line (C7). See `NodeOptions`. */
  readonly refuse: (reason: string, isRemoved?: boolean) => void;
}

/**
 * Forms a cluster, and afterwards decides which peers may connect (C7).
 *
 * The first node of the list waits for the hellos of all others. All of them must be empty and started with the same list. Then it writes a
 * record with a random cluster id and the incarnations of all nodes. It sends the record to each of them. In case it fails, every node that
 * has the record passes it on to one that still lacks it, about once a second. A {@link ClusterDiscovery} forms a cluster only if the nodes of
 * `--join` are empty, too.
 *
 * Afterwards the controller's map says which nodes belong to the cluster. A data directory with another incarnation under the name of one
 * of them was emptied, or is another one. All nodes refuse it, so that it takes no part unless the controller replaces that node by it.
 */
export class Formation {
  readonly #options: FormationOptions;
  /** See `Hello`. */
  readonly run: string;
  readonly #listHash: string;
  readonly #hellos = new Map<string, Hello>();
  /** The peers that have refused this node since it started. */
  readonly #refusedBy = new Set<string>();
  /** The peers whose hello said that they wait for the record, with the calls of {@link tick} that they have waited for since this node has it. */
  readonly #waiting = new Map<string, number>();
  #record: ClusterRecord | undefined;
  #persisting = false;
  #isAsking = false;

  constructor(options: FormationOptions, record: ClusterRecord | undefined) {
    this.#options = options;
    this.#record = record;
    this.run = randomId(options.random);
    this.#listHash = hashOfList(options);
  }

  get record(): ClusterRecord | undefined {
    return this.#record;
  }

  /** Whether the node has a record, or is writing one. */
  get isDecided(): boolean {
    return this.#record !== undefined || this.#persisting;
  }

  /** Undefined once the node belongs to a cluster. */
  get newcomer(): ClusterDiscovery | undefined {
    return this.#record ? undefined : this.#options.newcomer;
  }

  hello(): Hello {
    const { name, incarnation, http, peer, zone } = this.#options.self;
    const clusterId = this.#record?.clusterId ?? NO_CLUSTER;
    const listHash = this.#record || this.newcomer?.isTurnedAway ? '' : this.#listHash;
    const { levels } = this.#options;
    const self = { name, incarnation, http, peer, zone };
    const { run } = this;
    const progress = this.#options.progress();
    const witnessed = this.#options.witnessed();
    const claim = this.newcomer?.claim;
    const state = { clusterId, listHash, levels, run, progress, witnessed };
    return { stream: 'main', ...self, ...state, ...(claim && { claim }) };
  }

  /** Whether the node still waits for others in order to form a cluster. */
  get isForming(): boolean {
    return this.newcomer?.mayForm ?? this.waitingFor().length > 0;
  }

  /** The names that this node still waits for; empty once it is formed. */
  waitingFor(): string[] {
    if (this.#record || this.newcomer?.mayForm === false) return [];
    const { list, self } = this.#options;
    const missing = list.filter(({ name }) => name !== self.name && !this.#hellos.has(name));
    if (missing.length > 0) return missing.map(({ name }) => name);
    return list[0] && list[0].name !== self.name ? [list[0].name] : [];
  }

  /** Decides whether a peer may connect. */
  onHello(hello: Hello): PeerRejection | undefined {
    return this.#record ? this.#checkMember(hello, this.#record) : this.#meet(hello);
  }

  /** Called when the connection to a peer is up, after its hello was accepted. */
  onUp(hello: Hello): void {
    const isWaiting = hello.clusterId === NO_CLUSTER && hello.listHash !== '';
    if (isWaiting) this.#waiting.set(hello.name, 0);
    if (!this.#record) this.#maybeForm();
    else if (isWaiting && this.#sendsAtOnce(this.#record))
      this.#options.send(hello.name, this.#record);
  }

  /** Must be called about once a second. */
  tick(): void {
    if (this.newcomer) {
      this.newcomer.tick();
      this.#maybeForm();
    }
    if (!this.#record) return;
    const { lacksRecord, random, send } = this.#options;
    const overdue: string[] = [];
    for (const [name, ticks] of this.#waiting) {
      if (!lacksRecord(name)) this.#waiting.delete(name);
      else if (ticks > 0) overdue.push(name);
      else this.#waiting.set(name, 1);
    }
    const name = overdue.length > 0 ? overdue[random.uint32() % overdue.length] : undefined;
    if (name !== undefined) send(name, this.#record);
  }

  /** In a small cluster the copies cost nothing, and no node waits if one is lost. */
  #sendsAtOnce({ nodes }: ClusterRecord): boolean {
    return nodes.length <= SMALL_CLUSTER_NODES || nodes[0]?.name === this.#options.self.name;
  }

  /** Called when a peer has sent the record. Resolves with true once the record is durable here. */
  async onRecord(record: ClusterRecord): Promise<boolean> {
    if (this.#record) return this.#record.clusterId === record.clusterId;
    const { self, list } = this.#options;
    const mine = record.nodes.find(({ name }) => name === self.name);
    const sameList = record.nodes.map(({ name }) => name).join() === list.map((p) => p.name).join();
    if (mine?.incarnation !== self.incarnation || !sameList || this.#persisting) return false;
    // A node that has joined has a record of the map's members, from which the first replicas of the controller must not be made again.
    if ('draining' in mine || this.newcomer?.isTurnedAway) return false;
    await this.#adopt(record);
    return true;
  }

  onRefusal(name: string, refusal: PeerRejection): void {
    const { reason, isFinal, isMisdialed } = refusal;
    const { newcomer } = this;
    // The peer expected another node at this address, which may have been there before. This says nothing about a node that wants to join.
    if (isMisdialed && this.#options.list.length === 0) return;
    const text = `${name} refuses this node: ${reason}`;
    if (newcomer && !isFinal) {
      if (isMisdialed) newcomer.note(text);
      else if (!this.#persisting) newcomer.onRefusal(name, refusal);
    } else if (isFinal || !this.#record) this.#options.refuse(text, isFinal);
    else if (!this.#refusedBy.has(name)) {
      // The node keeps reconnecting. A message is logged once for each peer.
      this.#refusedBy.add(name);
      this.#options.notice(text);
    }
  }

  /** Records that the cluster has added this node, after `prepare` has written what must be there before. */
  async join(record: ClusterRecord, prepare: () => Promise<void>): Promise<void> {
    this.#persisting = true;
    await prepare();
    await this.#options.persist(record);
    this.#record = record;
    this.#options.onFormed(record);
  }

  #checkMember(hello: Hello, { clusterId }: ClusterRecord): PeerRejection | undefined {
    const { name, incarnation } = hello;
    const isNew = hello.clusterId === NO_CLUSTER;
    if (!isNew && hello.clusterId !== clusterId) {
      return no(`this is cluster ${clusterId}, not ${hello.clusterId}`);
    }
    const { nodes, removed } = this.#options.roster();
    if (removed.some((gone) => gone.incarnation === incarnation)) {
      return { reason: removedText(hello, clusterId, nodes), isFinal: true };
    }
    const known = nodes.find((node) => node.name === name);
    if (known && known.incarnation !== incarnation) {
      if (isNew && hello.claim) return this.#options.onClaim(hello, hello.claim);
      return no(
        `cluster ${clusterId} is formed already, and node ${name} of it had another data ` +
          'directory: one that was emptied or replaced cannot take its place. Check the mount. If the data is lost, ' +
          `start it with --replace-self, or remove that node (flotilla nodes remove ${nameAlone(nodes, name)}) and let it join (--join)`,
      );
    }
    // The node may have joined so recently that this one does not know it yet, or it may want to join. The controller decides that.
    if (known || !isNew || hello.listHash === '') return undefined;
    return no(
      `cluster ${clusterId} is formed already and has no node ${name}: to join it, start with --join`,
    );
  }

  #meet(hello: Hello): PeerRejection | undefined {
    const { list, refuse } = this.#options;
    const { newcomer } = this;
    if (hello.clusterId === NO_CLUSTER && hello.listHash === '') this.#hellos.delete(hello.name);
    // The peer or this node wants to join a cluster. This node can judge it only when it belongs to one.
    if (list.length === 0 || hello.listHash === '' || newcomer?.mayForm === false) return undefined;
    if (!list.some(({ name }) => name === hello.name)) {
      return no(`node ${hello.name} is not in the --initial-cluster of ${this.#options.self.name}`);
    }
    if (hello.clusterId !== NO_CLUSTER) return undefined; // it will send the record, or refuse us
    if (hello.listHash !== this.#listHash) {
      const reason = `--initial-cluster differs between ${hello.name} and ${this.#options.self.name} in names, addresses or their order, or --replicas does`;
      if (newcomer) newcomer.note(reason);
      else refuse(reason);
      return no(reason);
    }
    this.#hellos.set(hello.name, hello);
    return undefined;
  }

  #maybeForm(): void {
    const { list, self, newcomer, fatal } = this.#options;
    if (this.isDecided || this.#isAsking || list[0]?.name !== self.name) return;
    if (this.#hellos.size < list.length - 1) return;
    if (!newcomer) {
      this.#form();
      return;
    }
    this.#isAsking = true;
    newcomer
      .areAllEmpty()
      .then((areEmpty) => {
        this.#isAsking = false;
        if (areEmpty && !this.isDecided) this.#form();
      })
      .catch(fatal);
  }

  #form(): void {
    const { list, self, random, groups, replicas } = this.#options;
    const records: NodeRecord[] = [];
    for (const { name, address } of list) {
      const from = name === self.name ? self : this.#hellos.get(name);
      if (!from) return;
      const { incarnation, http, zone } = from;
      records.push({ name, incarnation, http, peer: address, zone });
    }
    const clusterId = randomId(random);
    const record = {
      clusterId,
      nodes: records,
      ...(groups !== undefined && { groups }),
      ...(replicas && { replicas }),
    };
    this.#adopt(record).catch(this.#options.fatal);
  }

  /** Begins to look for the others, or forms the cluster if the list has only this node. */
  begin(): void {
    this.newcomer?.tick();
    if (this.#options.list.length === 1) this.#maybeForm();
  }

  async #adopt(record: ClusterRecord): Promise<void> {
    this.#persisting = true;
    await this.#options.persist(record);
    this.#record = record;
    this.#options.onFormed(record);
    if (!this.#sendsAtOnce(record)) return;
    for (const { name } of record.nodes) {
      if (name !== this.#options.self.name) this.#options.send(name, record);
    }
  }
}

function hashOfList({ list, replicas }: FormationOptions): string {
  if (list.length === 0) return '';
  const entries = list.map(({ name, address }) => `${name}=${address}`);
  const { high, low } = hash64(utf8([...entries, ...(replicas ? [replicas] : [])].join(',')));
  return hexU32(high) + hexU32(low);
}

/** The message to a node that was removed, which it also shows to its operator. */
export function removedText(
  { name, incarnation }: Pick<NodeRecord, 'name' | 'incarnation'>,
  clusterId: string,
  nodes: readonly NodeRecord[],
): string {
  const removed = `node ${name} was removed from cluster ${clusterId}`;
  if (!nodes.some((node) => node.name === name && node.incarnation !== incarnation))
    return `${removed}: only an empty data directory may join it`;
  return (
    `${removed}, and another data directory has taken its place. This one is outdated for good: ` +
    'start the node with the newer directory, or empty this one and start it with --replace-self'
  );
}

function no(reason: string): PeerRejection {
  return { reason, isFinal: false };
}
