import type { ClusterEvent, ClusterEvents } from '../../cluster/node/index.ts';

/** A node is asked for this much more than is needed, since a request takes time to reach it, and clocks drift. In milliseconds. */
const OVERLAP_MS = 10_000;

interface Position {
  readonly process: string;
  readonly sequence: number;
  /** When the request was sent up to which all events of the node are known. */
  readonly askedAt: number;
}

/**
 * Picks the new events from repeated responses, each exactly once. A node that was missing is asked for all that it has logged
 * meanwhile, as soon as it answers again. Times are those of a monotonic clock, in milliseconds.
 */
export class EventFollower {
  readonly #positions = new Map<string, Position>();
  /** The time from which events are wanted. */
  readonly #from: number;
  #answering: readonly string[] | undefined;

  constructor(from = Number.NEGATIVE_INFINITY) {
    this.#from = from;
  }

  /** The time from which the next request must ask for events. */
  get wantedFrom(): number {
    if (!this.#answering) return this.#from;
    return Math.min(...this.#answering.map((name) => this.#neededFrom(name)));
  }

  /** Takes the response to a request that was sent at `askedAt` for the events since `wantedFrom`. */
  take({ events, nodes }: ClusterEvents, askedAt: number): readonly ClusterEvent[] {
    const { wantedFrom } = this;
    const answering = nodes.filter((node) => node.state === 'up');
    const known = new Map<string, number>();
    for (const { name, process, sequence } of answering) {
      // The response has a gap for this node, and the next one will not.
      if (this.#neededFrom(name) < wantedFrom) continue;
      const position = this.#positions.get(name);
      known.set(name, position?.process === process ? position.sequence : 0);
      this.#positions.set(name, { process, sequence, askedAt });
    }
    this.#answering = answering.length > 0 ? answering.map(({ name }) => name) : undefined;
    return events.filter(({ node, sequence }) => sequence > (known.get(node) ?? sequence));
  }

  #neededFrom(node: string): number {
    const position = this.#positions.get(node);
    return position ? position.askedAt - OVERLAP_MS : this.#from;
  }
}
