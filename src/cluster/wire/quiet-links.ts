import type { Buggify } from '../../base/ports/index.ts';
import { KEEP_ALIVE_MS, QUIET_KEEP_ALIVE_MS } from '../../base/timing/index.ts';
import type { Link } from './link.ts';
import type { OverdueNode } from './quiet-agreement.ts';

/** In a cluster of up to this many nodes, no link is quiet. */
export const SMALL_CLUSTER_NODES = 12;

/** What a member of a cluster needs its links for. */
export interface LinkNeeds {
  /** The nodes with which it shares a group. */
  readonly partners: ReadonlySet<string>;
  /** Whether it has a replica of the controller. */
  readonly isLookout: boolean;
}

/**
 * Ticks the links of a node, and lets those that it does not need be quiet (R13).
 *
 * The nodes of the controller are lookouts. They need all their links, and tell every peer when the keep-alives of a node are overdue.
 * Each peer then tests its own link to that node, and so finds it silent as early as with keep-alives. A member that hears no lookout
 * needs all its links.
 */
export class QuietLinks {
  /** The size of the cluster. */
  nodes = 0;
  /** The main links by the names of their peers. */
  readonly #links: ReadonlyMap<string, Link>;
  readonly #smallNodes: number;
  /** The links that get ticks, including bulk streams and those in their handshake. */
  readonly #awake = new Set<Link>();
  /** The others, in the order of their next keep-alives. */
  readonly #resting = new Set<Link>();
  /** Undefined while the node belongs to no cluster. */
  #interests: LinkNeeds | undefined;
  #needsAll = true;
  #lookouts: readonly Link[] = [];
  #steady: readonly string[] | undefined;
  #overdue: OverdueNode[] = [];
  /** The number of resting links whose keep-alives are due. */
  #dueKeepAlives = 0;

  constructor(links: ReadonlyMap<string, Link>, buggify: Buggify) {
    this.#links = links;
    this.#smallNodes = buggify('link: quiet in a small cluster') ? 0 : SMALL_CLUSTER_NODES;
  }

  get awake(): ReadonlySet<Link> {
    return this.#awake;
  }

  /** The peers whose links have keep-alives for good. Undefined if that holds for all, or if the node has no cluster yet. */
  get steady(): readonly string[] | undefined {
    if (this.#needsAll || !this.#interests) return undefined;
    if (this.#steady) return this.#steady;
    const lookouts = this.#lookouts.flatMap(({ peer }) => peer?.name ?? []);
    this.#steady = [...new Set([...this.#interests.partners, ...lookouts])];
    return this.#steady;
  }

  keep(interests: LinkNeeds): void {
    this.#interests = interests;
    this.#steady = undefined;
    for (const name of interests.partners) this.#links.get(name)?.need();
  }

  /** The link is new, or has something to do. */
  add(link: Link): void {
    this.#resting.delete(link);
    this.#awake.add(link);
  }

  remove(link: Link): void {
    this.#resting.delete(link);
    this.#awake.delete(link);
  }

  /** The main link to a peer is overdue or closed. Its machine may have restarted, which resets only connections that carry data. */
  report(name: string, silentMs: number): void {
    if (this.#isLookout) this.#overdue.push({ name, silentMs });
  }

  onOverdue(nodes: readonly OverdueNode[]): void {
    for (const { name, silentMs } of nodes) this.#links.get(name)?.doubt(silentMs);
  }

  /** Tests all links after a fault that no lookout reports. Otherwise a request could meet one cut link after the other. */
  doubtAll(silentMs: number): void {
    for (const link of this.#links.values()) link.doubt(silentMs);
  }

  /** Must be called every {@link KEEP_ALIVE_MS}. */
  tick(): void {
    const isLookout = this.#isLookout;
    const lookouts: Link[] = [];
    for (const link of [...this.#awake]) {
      const isPartner = link.peer && this.#interests?.partners.has(link.peer.name);
      link.tick(this.#needsAll || isPartner === true, isLookout);
      if (link.isPeerLookout) lookouts.push(link);
      if (link.isAtRest && this.#awake.delete(link)) this.#resting.add(link);
    }
    const before = this.#lookouts;
    if (lookouts.length !== before.length || lookouts.some((link, i) => link !== before[i]))
      this.#steady = undefined;
    this.#lookouts = lookouts;
    this.#decide();
    this.#sendOverdue();
    this.#sendKeepAlives();
  }

  get #isSmall(): boolean {
    return Math.max(this.nodes, this.#links.size + 1) <= this.#smallNodes;
  }

  get #isLookout(): boolean {
    return !this.#isSmall && this.#interests?.isLookout === true;
  }

  #decide(): void {
    const lookouts = this.#lookouts;
    const isAlone = this.#interests !== undefined && lookouts.every((link) => link.isOverdue);
    const needsAll = this.#isSmall || this.#isLookout || isAlone;
    if (needsAll && !this.#needsAll) {
      // Whatever has cut this node off from the lookouts may have cut its other links at the same time.
      const silences = isAlone ? lookouts.map((link) => link.silentMs) : [];
      this.doubtAll(silences.length > 0 ? Math.min(...silences) : 0);
    }
    this.#needsAll = needsAll;
  }

  #sendOverdue(): void {
    if (this.#overdue.length === 0) return;
    const nodes = this.#overdue;
    this.#overdue = [];
    for (const link of this.#links.values()) link.sendOverdue(nodes);
  }

  /** The keep-alives of quiet links are spread evenly over the ticks. */
  #sendKeepAlives(): void {
    this.#dueKeepAlives += (this.#resting.size * KEEP_ALIVE_MS) / QUIET_KEEP_ALIVE_MS;
    for (; this.#dueKeepAlives >= 1; this.#dueKeepAlives--) {
      const [link] = this.#resting;
      if (!link) continue;
      this.#resting.delete(link);
      this.#resting.add(link);
      link.keepAlive();
    }
  }
}
