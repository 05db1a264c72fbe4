import {
  type HostName,
  hostOf,
  type MemberRecord,
  type NodeName,
  type NodeRecord,
} from '../../../state/controller/index.ts';
import type { Peers } from '../../wire/index.ts';
import { nodesByName } from '../lists/node-lists.ts';
import type { NodeTrouble } from './health.ts';

/** A link is slow if its delay exceeds that of the peer's other links by this factor and margin. */
const OUTLIER_FACTOR = 3;
const OUTLIER_MARGIN_MS = 40;
/**
 * When all links slow down, the peers' reports of that come later than this node's measurements: by this much and half a round trip.
 */
const REPORT_DELAY_MS = 400;

type Links = Pick<Peers, 'version' | 'steady' | 'probe' | 'isSuspect' | 'isUp'>;

/** The nodes on other hosts, and how many of their links have failed. */
interface Census {
  readonly nodes: readonly MemberRecord[];
  readonly version: number;
  readonly others: readonly NodeRecord[];
  readonly hasTwoHosts: boolean;
  readonly suspect: number;
  /** Those that are suspect, or have no connection. */
  readonly down: number;
}

interface LinkSample {
  readonly node: NodeRecord;
  readonly tripMs: number;
  /** The part of the round trip that the distance between two zones does not explain. */
  readonly delayMs: number;
  /** The part by which it exceeds the fastest one since this process started. */
  readonly growthMs: number;
  /** The part that large messages explain. It would follow the leadership to any other node. */
  readonly queuedMs: number;
  readonly lossMs: number;
  readonly peerDelayMs: number | undefined;
}

/**
 * Compares the links of this node with those between the others (R12). Only a node that differs from most of them is at fault, so that
 * load or distance which slows all links has no consequences. Links within a host say nothing about its network, and are left out.
 *
 * Quiet links have no round trips. Those with keep-alives stand for them, but failed links are counted among all (R13).
 */
export class LinkHealth {
  readonly #self: NodeName;
  readonly #peers: Links;
  readonly #nodes: () => readonly MemberRecord[];
  readonly #fastestMs = new Map<NodeName, number>();
  #census: Census | undefined;
  #outlierSince: number | undefined;
  #isIsolated = false;

  constructor(self: NodeName, peers: Links, nodes: () => readonly MemberRecord[]) {
    this.#self = self;
    this.#peers = peers;
    this.#nodes = nodes;
  }

  /** Whether most links were down at the last comparison, for whatever reason. */
  get isIsolated(): boolean {
    return this.#isIsolated;
  }

  /** Also updates what the probes tell the peers. `workMs` is the delay that the node's own work explains. */
  trouble(now: number, workMs: number): NodeTrouble | undefined {
    const nodes = this.#nodes();
    const byName = nodesByName(nodes);
    const own = byName.get(this.#self);
    if (!own) return undefined;
    const { others, hasTwoHosts, suspect, down } = this.#count(nodes, own);
    const { steady } = this.#peers;
    const sample = steady
      ? steady
          .flatMap((name) => byName.get(name) ?? [])
          .filter((node) => hostOf(node) !== hostOf(own))
      : others;
    const working = sample.filter(({ name }) => !this.#isDown(name));
    const measured = working
      .map((node) => this.#measure(node, own))
      .filter((one) => one !== undefined);
    this.#report(sample, measured);
    const unmeasured = working.filter(({ name }) => this.#peers.probe(name)?.hasTrips === false);
    const failing = down + unmeasured.length;
    const isMajority = (count: number) => 2 * count > others.length;
    this.#isIsolated = isMajority(failing);
    // With only two hosts, neither can be identified as the outlier.
    if (!hasTwoHosts) return undefined;
    if (isMajority(suspect))
      return { kind: 'cut-off', reason: 'its links to most other nodes have failed' };

    const exceeds = (ms: number, { peerDelayMs, queuedMs }: LinkSample) =>
      peerDelayMs !== undefined &&
      ms - workMs - queuedMs > OUTLIER_FACTOR * peerDelayMs + OUTLIER_MARGIN_MS;
    const slow = measured.filter((one) => exceeds(one.delayMs, one));
    const typical = lowerMedian(slow.sort((a, b) => a.delayMs - b.delayMs));
    // A lossy link alternates between being slow, suspect and reconnected.
    const weight = (others.length - failing) / (working.length - unmeasured.length);
    const isOutlier = typical !== undefined && isMajority(weight * slow.length + failing);
    this.#outlierSince = isOutlier ? (this.#outlierSince ?? now) : undefined;
    if (!typical || now - (this.#outlierSince ?? now) < REPORT_DELAY_MS + typical.tripMs / 2)
      return undefined;
    const reason = `round trips to most other nodes take ${typical.tripMs} ms, which is much longer than between these`;
    return {
      kind: exceeds(typical.growthMs, typical) ? 'slow' : 'distant',
      reason,
    };
  }

  /** Tells each peer the median delay of the links to third hosts. */
  #report(others: readonly NodeRecord[], measured: readonly LinkSample[]): void {
    const links = measured
      .map(({ node, delayMs, lossMs }) => ({ host: hostOf(node), ms: Math.max(delayMs, lossMs) }))
      .sort((a, b) => a.ms - b.ms);
    const ranks = new Map<HostName, number[]>();
    for (const [i, { host }] of links.entries()) ranks.getOrInsert(host, []).push(i);
    for (const node of others) {
      const skipped = ranks.get(hostOf(node)) ?? [];
      let median = (links.length - skipped.length - 1) >> 1;
      for (const rank of skipped) if (rank <= median) median++;
      const probe = this.#peers.probe(node.name);
      if (probe) probe.ownDelayMs = median < 0 ? undefined : links[median]?.ms;
    }
  }

  #count(nodes: readonly MemberRecord[], own: NodeRecord): Census {
    const { version } = this.#peers;
    if (this.#census?.nodes === nodes && this.#census.version === version) return this.#census;
    const others = nodes.filter((node) => hostOf(node) !== hostOf(own));
    const hasTwoHosts = others.some((node) => hostOf(node) !== hostOf(others[0] ?? node));
    const suspect = others.filter(({ name }) => this.#peers.isSuspect(name)).length;
    const down = others.filter(({ name }) => this.#isDown(name)).length;
    this.#census = { nodes, version, others, hasTwoHosts, suspect, down };
    return this.#census;
  }

  #isDown(node: NodeName): boolean {
    return !this.#peers.isUp(node) || this.#peers.isSuspect(node);
  }

  #measure(node: NodeRecord, own: NodeRecord): LinkSample | undefined {
    const trips = this.#peers.probe(node.name)?.trips;
    if (!trips) return undefined;
    const { slowMs: tripMs, queuedMs, lossMs, peerDelayMs } = trips;
    const fastestMs = Math.min(trips.fastestMs, this.#fastestMs.get(node.name) ?? tripMs);
    this.#fastestMs.set(node.name, fastestMs);
    const growthMs = tripMs - fastestMs;
    // The jitter of a long route grows with its length.
    const delayMs = node.zone === own.zone ? tripMs : Math.max(0, growthMs - fastestMs / 2);
    return { node, tripMs, delayMs, growthMs, queuedMs, lossMs, peerDelayMs };
  }
}

function lowerMedian<T>(sorted: readonly T[]): T | undefined {
  return sorted[(sorted.length - 1) >> 1];
}
