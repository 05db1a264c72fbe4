import { LINK_TIMEOUT_MS } from '../../../base/timing/index.ts';
import type { NodeName } from '../../../state/controller/index.ts';
import {
  type Claim,
  callsOfRound,
  type FreshnessToken,
  type Hello,
  NO_CLUSTER,
  type PeerAddress,
  type PeerRejection,
  type Peers,
} from '../../wire/index.ts';
import type { NodeOptions } from '../options.ts';
import { JoinAddresses } from './join-addresses.ts';

type JoinOptions = Pick<NodeOptions, 'initialCluster' | 'join' | 'replaceSelf' | 'peer'>;

/** Whether the options leave it to an empty node to find out what it has to do. */
export function needsDiscovery({ initialCluster, join = [], replaceSelf }: JoinOptions): boolean {
  return replaceSelf === true || (initialCluster.length > 0 && join.length > 0);
}

/** The list with which an empty node may form a cluster. It is empty if the node can only join. */
export function listToForm(options: JoinOptions, self: NodeName): readonly PeerAddress[] {
  const { initialCluster, peer } = options;
  const isNamed = initialCluster.some(({ name, address }) => name === self && address === peer);
  return isNamed || !needsDiscovery(options) ? initialCluster : [];
}

/** The addresses at which an empty node asks to be let in. */
export function addressesToJoin({ initialCluster, join = [] }: JoinOptions): readonly string[] {
  return [...new Set([...join, ...initialCluster.map(({ address }) => address)])];
}

export interface ClusterDiscoveryOptions {
  readonly node: Pick<
    NodeOptions,
    | 'clock'
    | 'network'
    | 'peer'
    | 'join'
    | 'replaceSelf'
    | 'processOf'
    | 'processes'
    | 'isSameAddress'
  >;
  /** The other nodes of {@link listToForm}. Undefined if this node can only join. */
  readonly listed: readonly PeerAddress[] | undefined;
  readonly peers: Pick<Peers, 'call' | 'called' | 'follow' | 'hello' | 'lacksCluster'>;
  /** Whether the peer responds to a request on its own connection. */
  readonly responds: (name: NodeName) => Promise<boolean>;
  /** Begins to join. It is called at most once. */
  readonly join: () => void;
}

/**
 * An empty node that finds out by itself whether there is a cluster (C7). It joins as soon as it meets a member, and then never forms one.
 * No silence and no refusal ends it: it waits, and says why.
 */
export class ClusterDiscovery {
  readonly #options: ClusterDiscoveryOptions;
  readonly #addresses: JoinAddresses;
  #hasMetMember = false;
  #isTurnedAway = false;
  #refusal: { readonly text: string; readonly weight: number; readonly at: number } | undefined;
  #controllers: readonly string[] = [];
  #ticket: FreshnessToken | undefined;
  #rounds = 0;

  constructor(options: ClusterDiscoveryOptions) {
    this.#options = options;
    this.#addresses = new JoinAddresses(options.node, options.peers);
  }

  get mayForm(): boolean {
    return this.#options.listed !== undefined && !this.#hasMetMember;
  }

  /** Whether a member has refused it, so that it is none of the first nodes that only wait for their record. */
  get isTurnedAway(): boolean {
    return this.#isTurnedAway;
  }

  get claim(): Claim | undefined {
    const { replaceSelf, processOf: host, processes = 1 } = this.#options.node;
    return replaceSelf ? { host, processes, ticket: this.#ticket } : undefined;
  }

  /** The most telling of the recent refusals. */
  get obstacle(): string | undefined {
    const now = this.#options.node.clock.monotonic();
    const refusal = this.#refusal;
    return refusal && now - refusal.at < LINK_TIMEOUT_MS ? refusal.text : undefined;
  }

  /** The addresses of `--join` at which no node is connected. */
  get silent(): readonly string[] {
    return [...this.#addresses.answers()].flatMap(([address, hello]) => (hello ? [] : address));
  }

  /**
   * Why the node forms no cluster although it has met no member: it has nobody to ask, and yet its options say that there may be others.
   * The hosts that have joined it are in none of them, and call it when they miss it.
   */
  get solitude(): string | undefined {
    if (!this.mayForm || this.#asked().length > 0) return undefined;
    if (this.#options.node.replaceSelf)
      return '--replace-self says that it had a cluster. Name the other hosts in --join, or leave out --replace-self to form a new cluster';
    const [name] = this.#ambiguous;
    return (
      name &&
      `${name} has led only to this node. Name each host in --join, or leave out --join to form a new cluster`
    );
  }

  /** The addresses of `--join` that have led to this node, and may stand for other hosts, too. */
  get #ambiguous(): readonly string[] {
    const { peer, isSameAddress = Object.is } = this.#options.node;
    return [...this.#addresses.answers()].flatMap(([address, hello]) =>
      hello === 'self' && !isSameAddress(peer, address) ? address : [],
    );
  }

  /** Must be called at the start, and then about once a second until the node belongs to a cluster. */
  tick(): void {
    const { peers, node, listed = [] } = this.#options;
    if (this.mayForm) this.#addresses.lookUp();
    if (this.mayForm && this.#asked().some((one) => one && !peers.lacksCluster(one.name)))
      this.#onMember();
    // The listed nodes are dialed by their names, and a call that crossed such a dial would replace its connection.
    const dialed = new Set(listed.map(({ address }) => address));
    const addresses = this.mayForm
      ? [
          ...this.silent.filter((one) => !dialed.has(one)),
          ...(this.solitude ? this.#ambiguous : []),
        ]
      : this.#controllers;
    for (const address of callsOfRound(addresses, this.#rounds++))
      if (address !== node.peer) peers.call(address);
    this.#controllers = [];
  }

  onRefusal(name: NodeName, { reason, referral }: PeerRejection): void {
    const { peers } = this.#options;
    const isMember = (peers.hello(name)?.clusterId ?? NO_CLUSTER) !== NO_CLUSTER;
    // Only the leader of the controller issues tickets, and the other members know less.
    this.note(`${name} refuses this node: ${reason}`, referral?.ticket ? 2 : Number(isMember));
    this.#controllers = referral?.controllers ?? this.#controllers;
    this.#ticket = referral?.ticket ?? this.#ticket;
    if (!isMember || this.#isTurnedAway) return;
    this.#isTurnedAway = true;
    // This ends the dials that would be refused at once, and takes back the hellos with which the other first nodes might form a cluster.
    this.#options.node.clock.endOfTurn(() => peers.follow([]));
    if (this.mayForm) this.#onMember();
  }

  /** Records why the node cannot go on at present. */
  note(text: string, weight = 0): void {
    if (this.obstacle !== undefined && weight < (this.#refusal?.weight ?? 0)) return;
    this.#refusal = { text, weight, at: this.#options.node.clock.monotonic() };
  }

  /**
   * Whether there was a moment at which all nodes of `--initial-cluster` and `--join` were empty. Their hellos alone do not prove that,
   * since one node may have joined after its hello, and the member that let it in may have been emptied before its own. So each
   * process must still be empty when it responds to a request that was sent after the last hello.
   */
  async areAllEmpty(): Promise<boolean> {
    const { peers, responds } = this.#options;
    const asked = this.#asked();
    const isEmpty = (one: Hello | undefined): one is Hello =>
      one !== undefined && peers.hello(one.name)?.run === one.run && peers.lacksCluster(one.name);
    if (!this.#addresses.areKnown || this.solitude !== undefined || !asked.every(isEmpty))
      return false;
    const responses = await Promise.all(asked.map(({ name }) => responds(name)));
    // A name may have got a further address meanwhile.
    const isComplete = this.#asked().length === asked.length;
    return !responses.includes(false) && asked.every(isEmpty) && isComplete && this.mayForm;
  }

  /** The hellos of the other nodes that the options name, with undefined for each that is not connected. */
  #asked(): readonly (Hello | undefined)[] {
    const { peers, listed = [] } = this.#options;
    const called = [...this.#addresses.answers().values()].filter((one) => one !== 'self');
    return [...new Set([...listed.map(({ name }) => peers.hello(name)), ...called])];
  }

  #onMember(): void {
    this.#hasMetMember = true;
    this.#options.join();
  }
}
