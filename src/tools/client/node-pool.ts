import { clearTimeout, performance, setTimeout } from '../../platform/timers/index.ts';
import { NODES_PATH, type NodeList, parseNodeList } from './node-list.ts';
import { PENALTY, PoolMember } from './pool-member.ts';

/** How often all members are probed while there are calls: as a rule, while one has failed, and if none has ever listed nodes. */
const REFRESH_MS = { usual: 5_000, troubled: 1_000, unsupported: 30_000 };
/** Overdue requests cause a burst of quick rounds of probes, and then rounds at the sustained interval. */
const ROUNDS = { gapMs: 45, burst: 20, sustainedMs: 250 };
/** A suspect is compared with this many other members. */
const WITNESSES = 2;
const PROBE_TIMEOUT_MS = 2_000;
/**
 * A suspect whose probe uses up this fraction of the slack gets no new calls for a while. A process with a CPU quota responds within
 * the quota's period of 100 ms, so that it would count as slow only when its queue is long already.
 */
const LAG = { slackShare: 1 / 5, avoidedMs: 1_500 };

export interface Timers {
  /** A monotonic time in milliseconds. */
  now(): number;
  /** Returns a function that cancels the timer. */
  after(ms: number, callback: () => void): () => void;
}

/** These timers keep no process alive. */
export const BACKGROUND_TIMERS: Timers = {
  now: performance.now,
  after(ms, callback) {
    const timer = setTimeout(callback, ms).unref();
    return () => clearTimeout(timer);
  },
};

export interface PoolOptions {
  /** The first seed that has listed its nodes determines the cluster. */
  readonly seeds: readonly URL[];
  /** Sends a signed GET. Rejects if there is no response, or when the signal is aborted. */
  readonly get: (url: URL, signal: AbortSignal) => Promise<{ status: number; text: string }>;
  /** A member is slow if its probe takes this much longer than three times that of the fastest one. */
  readonly slackMs: number;
  readonly timers: Timers;
  /** Only the seeds are contacted, whichever cluster they belong to. */
  readonly seedsOnly?: boolean;
}

/**
 * Discovers the nodes of a cluster, and tracks which of them should get requests.
 *
 * The latency of a request says little about its node, since a healthy node also waits for elections and locks. An overdue request therefore
 * only starts a round of probes, which nodes answer from memory. Probes are compared with each other, so that a busy client or a cluster that
 * is slow as a whole causes no failover. All work is started by calls, and an idle pool sends nothing.
 */
export class NodePool {
  readonly #options: PoolOptions;
  /** Keyed by URL, with the seeds first. */
  readonly #members = new Map<string, PoolMember>();
  readonly #suspects = new Set<PoolMember>();
  #usable: readonly PoolMember[];
  #list: NodeList | undefined;
  #listedUrls: ReadonlySet<string> = new Set();
  #refreshedAt = Number.NEGATIVE_INFINITY;
  #roundAt = Number.NEGATIVE_INFINITY;
  #roundTokens = ROUNDS.burst;
  #turn = 0;

  constructor(options: PoolOptions) {
    this.#options = options;
    for (const url of options.seeds) this.#members.set(url.href, new PoolMember(url, true));
    this.#usable = [...this.#members.values()];
  }

  /** The seeds, and the discovered addresses at which a node of the same cluster has responded. It is never empty. */
  get members(): readonly PoolMember[] {
    return this.#usable;
  }

  get hedgesWrites(): boolean {
    return this.#list?.hedgeWrites === true;
  }

  /** Whether most nodes have recently been slow or down, which points to overload rather than to one sick node. */
  get isCongested(): boolean {
    const now = this.#options.timers.now();
    const nodes = this.#usable.filter((member) => this.#countsAsNode(member));
    return 2 * nodes.filter((member) => now < member.probationEnd).length > nodes.length;
  }

  /** Must be called for each request. Probes all members in the background if that is due. */
  refresh(): void {
    const now = this.#options.timers.now();
    const isTroubled = this.#usable.some(
      (member) => now < member.probationEnd && !this.#hasLeft(member),
    );
    const interval = REFRESH_MS[isTroubled ? 'troubled' : this.#list ? 'usual' : 'unsupported'];
    if (now - this.#refreshedAt < interval) return;
    this.#refreshedAt = now;
    this.#probeAll([...this.#members.values()]);
  }

  /** Takes the best members in turn. Returns undefined if all are excluded. */
  choose(isExcluded: (member: PoolMember) => boolean = () => false): PoolMember | undefined {
    const now = this.#options.timers.now();
    const ranked = this.#ranked(now).filter((member) => !isExcluded(member));
    const least = ranked[0]?.penalty(now);
    // Probation alone never concentrates the load on fewer than half of the nodes.
    const half = ranked.filter((member) => this.#countsAsNode(member)).length / 2;
    const best = ranked.filter((member, i) => {
      const penalty = member.penalty(now);
      return penalty === PENALTY.probation ? i < half : penalty === least;
    });
    return best[this.#turn++ % best.length];
  }

  /** Reports that a request to the member is overdue, or has got a server error. */
  suspect(member: PoolMember): void {
    if (this.#usable.length < 2) return;
    this.#suspects.add(member);
    const now = this.#options.timers.now();
    const elapsed = now - this.#roundAt;
    const tokens = Math.min(ROUNDS.burst, this.#roundTokens + elapsed / ROUNDS.sustainedMs);
    if (elapsed < ROUNDS.gapMs || tokens < 1) return;
    this.#roundAt = now;
    this.#roundTokens = tokens - 1;
    const others = this.#ranked(now).filter((other) => !this.#suspects.has(other));
    const suspects = [...this.#suspects];
    this.#probeAll([...suspects, ...others.slice(0, WITNESSES)], suspects);
    this.#suspects.clear();
  }

  #countsAsNode(member: PoolMember): boolean {
    return !member.isAlias && !this.#hasLeft(member);
  }

  /** A seed stays in the pool after its node was removed, but its failures then say nothing about the cluster. */
  #hasLeft({ state, url, list }: PoolMember): boolean {
    if (state !== 'down' || !this.#list) return false;
    return (
      !this.#listedUrls.has(url.href) && !this.#list.nodes.some(({ name }) => name === list?.node)
    );
  }

  /** After a stall of this process, timers run before sockets are read. The second timer lets waiting responses in. */
  #afterResponses(ms: number, callback: () => void): () => void {
    const { timers } = this.#options;
    let cancel = timers.after(ms, () => {
      cancel = timers.after(2, callback);
    });
    return () => cancel();
  }

  #ranked(now: number): PoolMember[] {
    const remaining = (member: PoolMember) => Math.max(0, member.probationEnd - now);
    return this.#usable.toSorted(
      (a, b) => a.penalty(now) - b.penalty(now) || remaining(a) - remaining(b),
    );
  }

  #probeAll(members: readonly PoolMember[], suspects: readonly PoolMember[] = []): void {
    const { timers, slackMs } = this.#options;
    const sentAt = timers.now();
    let isFirst = true;
    const onResponse = () => {
      if (!isFirst) return;
      isFirst = false;
      const after = (ms: number, judge: () => void) =>
        this.#afterResponses(ms + 2 * (timers.now() - sentAt), judge);
      after(slackMs, () => this.#failLateProbes(sentAt));
      if (suspects.length > 0)
        after(LAG.slackShare * slackMs, () => this.#avoidLagging(suspects, sentAt));
    };
    for (const member of members) if (!member.probe) void this.#probe(member, sentAt, onResponse);
  }

  #avoidLagging(suspects: readonly PoolMember[], sentBy: number): void {
    for (const member of suspects)
      if (member.probe && member.probe.sentAt <= sentBy)
        member.avoidedUntil = this.#options.timers.now() + LAG.avoidedMs;
  }

  #failLateProbes(sentBy: number): void {
    for (const member of this.#usable) {
      const { probe } = member;
      if (!probe || probe.isLate || probe.sentAt > sentBy) continue;
      probe.isLate = true;
      member.fail('slow', this.#options.timers.now());
    }
  }

  async #probe(member: PoolMember, sentAt: number, onResponse: () => void): Promise<void> {
    const { timers, get, slackMs } = this.#options;
    const probe = { sentAt, isLate: false };
    member.probe = probe;
    const timeout = new AbortController();
    const cancel = this.#afterResponses(slackMs + PROBE_TIMEOUT_MS, () => timeout.abort());
    const url = new URL(member.url);
    url.pathname = url.pathname.replace(/\/?$/, NODES_PATH);
    const response = await get(url, timeout.signal).catch(() => undefined);
    cancel();
    member.probe = undefined;
    if (!response || response.status >= 500) return member.fail('down', timers.now());
    member.state = probe.isLate ? 'slow' : 'up';
    member.list = parseNodeList(response.text);
    this.#learnFrom(member);
    if (this.#usable.includes(member)) onResponse();
  }

  #learnFrom(source: PoolMember): void {
    const { list } = source;
    const home = [...this.#members.values()].find((member) => member.isSeed && member.list);
    const cluster = (home?.list ?? this.#list)?.cluster;
    source.isReady = !list || isReadyIn(list, list.node);
    // Without its name, no later list could correct what its peers have reported.
    if (!list) source.isReadyForPeers = true;
    if (list && list.cluster === cluster) {
      // An unhealthy node may have a stale map, and mistakes its own broken links for failures of the others.
      const isReliable = source.isReady && source.state === 'up';
      if (isReliable || this.#list?.cluster !== cluster) this.#adopt(list, source.url.protocol);
      for (const member of isReliable ? this.#members.values() : []) {
        if (member.list && !member.isSameNode(source))
          member.isReadyForPeers = isReadyIn(list, member.list.node);
      }
    }
    const usable = [...this.#members.values()].filter((member) =>
      member.list && !this.#options.seedsOnly ? member.list.cluster === cluster : member.isSeed,
    );
    const byNode = new Map(usable.map((member) => [member.list?.node, member]));
    for (const member of usable.filter(hasOwnAddress)) byNode.set(member.list?.node, member);
    for (const member of usable)
      member.isAlias = member.list !== undefined && byNode.get(member.list.node) !== member;
    this.#usable = usable;
  }

  #adopt(list: NodeList, protocol: string): void {
    this.#list = list;
    const listed = new Set(list.nodes.flatMap(({ address }) => hrefOf(protocol, address) ?? []));
    this.#listedUrls = listed;
    if (this.#options.seedsOnly) return;
    for (const [href, { isSeed }] of this.#members)
      if (!isSeed && !listed.has(href)) this.#members.delete(href);
    const added = [...listed]
      .filter((href) => !this.#members.has(href))
      .map((href) => new PoolMember(new URL(href), false));
    for (const member of added) this.#members.set(member.url.href, member);
    this.#probeAll(added);
  }
}

function isReadyIn({ nodes }: NodeList, node: string): boolean {
  return nodes.some(({ name, ready }) => name === node && ready);
}

function hasOwnAddress({ url, list }: PoolMember): boolean {
  const own = list?.nodes.find(({ name }) => name === list.node);
  return own !== undefined && hrefOf(url.protocol, own.address) === url.href;
}

function hrefOf(protocol: string, address: string): string | undefined {
  const text = `${protocol}//${address}`;
  return URL.canParse(text) ? new URL(text).href : undefined;
}
