import { EndpointLease } from './endpoint-lease.ts';
import { hrefOf, NODES_PATH, type NodeList, parseNodeList } from './node-list.ts';
import { isUsable, PENALTY, PoolMember } from './pool-member.ts';
import { nextFounder, processesIn, RunningCluster } from './running-cluster.ts';
import { afterResponses, type Timers } from './timers.ts';
import { elapsedMs, type Moment, momentOf } from './write-age.ts';

/** How often all members are probed while there are calls: as a rule, while one has failed or none has worked yet, and if none has ever listed nodes. */
const REFRESH_MS = { usual: 5_000, troubled: 1_000, unsupported: 30_000 };
/** A list is trusted for this long. While a pool is idle or its process is suspended, another cluster may take over an address. */
const VERIFIED_MS = 2 * REFRESH_MS.usual;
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
/** Leaving a node that waits for indexes makes queries miss writes, so the slack is then at least this. */
const STICKY_SLACK_MS = PROBE_TIMEOUT_MS / 4;
/** A node refuses with this what is signed at another time than its own, whichever cluster it belongs to (FO3). */
const WRONG_TIME = /Signature (expired|not yet current)/;

export interface ProbeOptions {
  /** The URL of the member. */
  readonly endpoint: URL;
  /** Whether the connection must be closed afterwards. An open one would never show that a name or a load balancer leads elsewhere now. */
  readonly closes: boolean;
}

interface ProbeResponse {
  readonly status: number;
  readonly text: string;
}

export interface PoolOptions {
  /** The first one is the SDK's endpoint, which determines the cluster; see `nextFounder`. */
  readonly seeds: readonly URL[];
  /** Sends a signed GET. Rejects if there is no response, or when the signal is aborted. */
  readonly get: (url: URL, signal: AbortSignal, options: ProbeOptions) => Promise<ProbeResponse>;
  /** A member is slow if its probe takes this much longer than three times that of the fastest one. */
  readonly slackMs: number;
  readonly timers: Timers;
  /** Only the seeds are contacted, whichever cluster they belong to. */
  readonly seedsOnly?: boolean;
  /** The caller names the id of a process in each request to its port, so that such ports need no regular probes (FO2). */
  readonly namesProcesses?: boolean;
}

type Exclusion = (member: PoolMember) => boolean;
/** How well a member suits a request, as by having its key. It decides only among the healthiest members. */
export type Affinity = (member: PoolMember) => number;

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
  /** The address to which the SDK alone would send all calls. */
  readonly endpoint: PoolMember;
  readonly #lease: EndpointLease;
  /** Each ends one probe in flight. */
  readonly #probeEnds = new Set<() => void>();
  #isClosed = false;
  /** Whether the last probe of the endpoint has failed. */
  #isUnreachable = false;
  /** Whether the endpoint responds without a list, and nothing shows that it belongs to the cluster. It then gets all calls. */
  #isApart = false;
  #switches = 0;
  #connectedAt: Moment;
  /** The member that gets all calls if the nodes wait for indexes. */
  #kept: PoolMember;
  #usable: readonly PoolMember[];
  /** The callbacks that wait for the end of a probe. */
  readonly #waiting = new Set<() => void>();
  #cluster: RunningCluster | undefined;
  #list: NodeList | undefined;
  /** The last time that the cluster has shown, and when it was asked for it. */
  #clock: { readonly time: number; readonly at: Moment } | undefined;
  #listedUrls: ReadonlySet<string> = new Set();
  #refreshedAt: Moment | undefined;
  #roundAt = Number.NEGATIVE_INFINITY;
  #roundTokens = ROUNDS.burst;
  #choices = 0;

  constructor(options: PoolOptions) {
    this.#options = options;
    for (const url of options.seeds) this.#members.set(url.href, new PoolMember(url, true));
    const members = [...this.#members.values()];
    this.endpoint = members[0] as PoolMember;
    this.#kept = this.endpoint;
    this.#usable = options.seedsOnly ? members : [this.endpoint];
    this.#lease = new EndpointLease(this.endpoint, options.timers, () => this.#wake());
    this.#connectedAt = momentOf(options.timers);
  }

  /** The endpoint, and the members at which a node of its running cluster has responded. */
  get members(): readonly PoolMember[] {
    return this.#usable;
  }

  get clusterId(): string | undefined {
    return this.#isApart ? undefined : this.#cluster?.id;
  }

  /** How often the endpoint has led away from the cluster that got the calls. */
  get switches(): number {
    return this.#switches;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get hedgesWrites(): boolean {
    return !this.#isApart && this.#list?.hedgeWrites === true;
  }

  /** Whether one member gets all calls while it works. A node that waits for indexes does so only for the writes that it has acknowledged (D3). */
  get isSticky(): boolean {
    return !this.#options.seedsOnly && (this.endpoint.list ?? this.#list)?.waitsForIndexes === true;
  }

  /** Whether most nodes have recently been slow or down, which points to overload rather than to one sick node. */
  get isCongested(): boolean {
    const now = this.#options.timers.now();
    const nodes = this.#usable.filter((member) => this.#countsAsNode(member));
    return 2 * nodes.filter((member) => now < member.probationEnd).length > nodes.length;
  }

  /** The cluster's time at a recent moment. Undefined if no node has lately shown it. */
  clusterTimeAt(moment: Moment): number | undefined {
    if (!this.#clock) return undefined;
    const now = momentOf(this.#options.timers);
    const ageMs = elapsedMs(this.#clock.at, now);
    return ageMs < VERIFIED_MS ? this.#clock.time + ageMs - elapsedMs(moment, now) : undefined;
  }

  /** Must be called for each request. Probes the members in the background if that is due. */
  refresh(): void {
    const now = momentOf(this.#options.timers);
    this.#isClosed = false;
    this.#probeIfDue(now);
  }

  /** Ends the probes in flight, and starts no others until the next request. */
  close(): void {
    this.#isClosed = true;
    this.#refreshedAt = undefined;
    for (const end of [...this.#probeEnds]) end();
  }

  #probeIfDue(now: Moment): void {
    const isTroubled =
      this.#cluster?.isProvisional ||
      this.#usable.some((member) => now.monotonic < member.probationEnd && !this.#hasLeft(member));
    const interval = REFRESH_MS[isTroubled ? 'troubled' : this.#list ? 'usual' : 'unsupported'];
    if (this.#refreshedAt && elapsedMs(this.#refreshedAt, now) < interval) return;
    this.#refreshedAt = now;
    // The lists grow with the number of processes, so that probing all of them would cost its square.
    const spares = this.#options.namesProcesses && this.#hasSharedPort;
    const isSpared = (member: PoolMember) =>
      spares && member.isListedAsReady && member.penalty(now.monotonic) === 0;
    this.#probeAll([...this.#members.values()].filter((one) => one.isSeed || !isSpared(one)));
  }

  /**
   * Calls back when it is time to {@link choose}, which is usually at once. Otherwise it returns a function that cancels the wait. Probes keep
   * no process alive, so the wait does.
   */
  whenVerified(
    callback: () => void,
    isExcluded: Exclusion = () => false,
  ): (() => void) | undefined {
    const { timers } = this.#options;
    const since = momentOf(timers);
    const mustWait = () =>
      this.#awaitsLease(since) || this.#awaitsProbe(since.monotonic, isExcluded);
    if (!mustWait()) {
      callback();
      return undefined;
    }
    const release = timers.keepAlive?.();
    const cancel = () => {
      this.#waiting.delete(check);
      release?.();
    };
    const check = () => {
      if (mustWait()) return;
      cancel();
      callback();
    };
    this.#waiting.add(check);
    return cancel;
  }

  /** Takes the healthiest members, and among them those with the highest affinity, in turn. Returns undefined only if the endpoint is excluded. */
  choose(isExcluded: Exclusion = () => false, affinity?: Affinity): PoolMember | undefined {
    if (this.isSticky) return this.#chooseKept(isExcluded);
    let chosen: PoolMember | undefined;
    let highest = Number.NEGATIVE_INFINITY;
    for (const member of this.#healthiest(isExcluded)) {
      const own = affinity?.(member) ?? 0;
      if (own < highest || (own === highest && chosen && chosen.chosenAt <= member.chosenAt))
        continue;
      chosen = member;
      highest = own;
    }
    if (chosen) chosen.chosenAt = ++this.#choices;
    return chosen;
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
    const suspects = [...this.#suspects];
    const others = byHealth(this.#usable, now).filter((other) => !this.#suspects.has(other));
    // A witness on the machine of a suspect or of another witness may be silent for the same reason.
    const round = [...suspects];
    for (const other of others)
      if (!round.some((one) => one.isSameMachine(other))) round.push(other);
    this.#probeAll(
      [...new Set([...round, ...others])].slice(0, suspects.length + WITNESSES),
      suspects,
    );
    this.#suspects.clear();
  }

  /** Whether a call could go to another address than the endpoint, now or after the probes in flight. */
  get #needsLease(): boolean {
    if (this.#options.seedsOnly) return false;
    return this.#usable.length > 1 || (this.endpoint.state === 'down' && this.#members.size > 1);
  }

  #renewLease(now: Moment): void {
    if (this.#needsLease && this.#lease.isDueAt(now)) this.#probeEndpoint();
  }

  #awaitsLease(since: Moment): boolean {
    if (!this.#needsLease || this.#lease.holdsAt(since)) return false;
    this.#probeEndpoint();
    return this.endpoint.probe !== undefined;
  }

  /** Only the comparison with a witness shows whether it is slow, so it gets one if it has been, or if its response is overdue. */
  #probeEndpoint(): void {
    const { endpoint } = this;
    if (endpoint.probe) return;
    const { timers, slackMs } = this.#options;
    const askWitness = () => {
      const others = this.#usable.filter((member) => !member.isSameMachine(endpoint));
      this.#probeAll([endpoint, ...byHealth(others, timers.now()).slice(0, 1)]);
    };
    if (endpoint.state === 'slow') askWitness();
    else this.#probeAll([endpoint]);
    const { probe } = this.endpoint;
    timers.after(slackMs / 2, () => {
      if (probe && endpoint.probe === probe && this.#waiting.size > 0) askWitness();
    });
  }

  #wake(): void {
    for (const check of [...this.#waiting]) check();
  }

  /**
   * After a quiet period only the endpoint can be chosen until the others have answered a probe, which is worth waiting for if it is sick. If
   * all that can be chosen are down, so is the probe of any other member. Later probes of those do not count, or the wait might never end.
   */
  #awaitsProbe(since: number, isExcluded: Exclusion): boolean {
    const now = momentOf(this.#options.timers);
    const candidates = this.#usable.filter((member) => !isExcluded(member));
    const verified = candidates.filter((one) => this.#isVerified(one, now));
    if (verified.some((one) => one.penalty(now.monotonic) < PENALTY.unready)) return false;
    if (candidates.some((one) => one.probe && one.state === 'up' && !verified.includes(one)))
      return true;
    if (verified.some(({ state }) => state !== 'down')) return false;
    return [...this.#members.values()].some(
      (one) =>
        one.probe && one.probe.sentAt <= since && !verified.includes(one) && !isExcluded(one),
    );
  }

  /** Any other address may lead to another process after a failure or a quiet period, so it gets no calls until it has answered a probe (FO2). */
  #isVerified(member: PoolMember, now: Moment): boolean {
    if (member === this.endpoint || this.#options.seedsOnly) return true;
    const { state, listedAt } = member;
    return state !== 'down' && listedAt !== undefined && elapsedMs(listedAt, now) < VERIFIED_MS;
  }

  #candidates(now: Moment): readonly PoolMember[] {
    this.#renewLease(now);
    if (this.#needsLease && !this.#lease.holdsAt(now)) return [this.endpoint];
    return this.#usable.filter((member) => this.#isVerified(member, now));
  }

  /** A return to a node that has recovered would lose sight of recent writes again, so the kept member changes only when it is sick. */
  #chooseKept(isExcluded: Exclusion): PoolMember | undefined {
    const now = momentOf(this.#options.timers);
    const candidates = this.#candidates(now);
    const ranked = byHealth(candidates, now.monotonic);
    const isWell = (member: PoolMember) => member.penalty(now.monotonic) < PENALTY.unready;
    if (!candidates.includes(this.#kept) || !isWell(this.#kept))
      this.#kept = ranked.find(isWell) ?? this.#kept;
    const preferred = ranked.filter((member) => member === this.#kept && isWell(member));
    return [...preferred, ...ranked].find((member) => !isExcluded(member));
  }

  #healthiest(isExcluded: Exclusion): readonly PoolMember[] {
    const moment = momentOf(this.#options.timers);
    const now = moment.monotonic;
    const candidates = this.#candidates(moment).filter((member) => !isExcluded(member));
    const faultless = candidates.filter((member) => member.penalty(now) === 0);
    // Probation alone never concentrates the load on fewer than half of the nodes.
    const half = candidates.filter((member) => this.#countsAsNode(member)).length / 2;
    if (faultless.length > 0 && faultless.length >= half) return faultless;
    const ranked = byHealth(candidates, now);
    const least = ranked[0]?.penalty(now);
    return ranked.filter((member, i) => {
      const penalty = member.penalty(now);
      return penalty === PENALTY.probation ? i < half : penalty === least;
    });
  }

  /** Whether a member that is not the port of one process works. The pool then learns about the processes from such members. */
  get #hasSharedPort(): boolean {
    return this.#usable.some((one) => !one.isProcess && one.list && isUsable(one));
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

  #probeAll(members: readonly PoolMember[], suspects: readonly PoolMember[] = []): void {
    if (this.#isClosed) return;
    const { timers } = this.#options;
    const slackMs = Math.max(this.#options.slackMs, this.isSticky ? STICKY_SLACK_MS : 0);
    const sent = momentOf(timers);
    const sentAt = sent.monotonic;
    let isFirst = true;
    const onResponse = () => {
      if (!isFirst) return;
      isFirst = false;
      const after = (ms: number, decide: () => void) =>
        afterResponses(timers, ms + 2 * (timers.now() - sentAt), decide);
      after(slackMs, () => this.#failLateProbes(sentAt));
      if (suspects.length > 0)
        after(LAG.slackShare * slackMs, () => this.#avoidLagging(suspects, sentAt));
    };
    for (const member of members) if (!member.probe) void this.#probe(member, sent, onResponse);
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
      // The cluster itself has a working node at this address.
      if (member === this.endpoint && member.entryIn(this.#list)?.ready) this.#lease.markSilent();
    }
  }

  async #probe(member: PoolMember, sent: Moment, onResponse: () => void): Promise<void> {
    const { timers } = this.#options;
    const probe = { sentAt: sent.monotonic, isLate: false };
    member.probe = probe;
    const isEndpoint = member === this.endpoint;
    if (isEndpoint) this.#lease.probeBegan(sent);
    const closes = isEndpoint && elapsedMs(this.#connectedAt, sent) >= VERIFIED_MS;
    if (closes) this.#connectedAt = sent;
    const ask = () => this.#askForList({ endpoint: member.url, closes });
    let response = await ask();
    // A load balancer that is switched closes its connections, and only a new one shows where it leads.
    const mayBeSwitched = isEndpoint && member.wasProbed && !this.#isUnreachable;
    if (response === 'failed' && mayBeSwitched && !this.#isClosed) response = await ask();
    member.probe = undefined;
    if (isEndpoint) this.#lease.probeEnded(sent, response === 'timed out');
    if (response === 'closed') return this.#wake();
    member.wasProbed = true;
    const telling = typeof response === 'string' || saysNothing(response) ? undefined : response;
    if (isEndpoint) this.#isUnreachable = !telling;
    if (telling) {
      member.state = probe.isLate ? 'slow' : 'up';
      member.status = telling.status;
      member.setList(parseNodeList(telling.text));
      member.listedAt = sent;
      this.#review(member);
      // The response has waited through a suspension of this process.
      if (elapsedMs(sent, momentOf(timers)) >= VERIFIED_MS) this.#probeAll([member]);
      else if (this.#usable.includes(member)) onResponse();
    } else {
      member.fail('down', timers.now());
      this.#review();
    }
    this.#wake();
  }

  /** Resolves in time, also if `get` ignores its signal. */
  #askForList(options: ProbeOptions): Promise<ProbeResponse | 'failed' | 'timed out' | 'closed'> {
    const { timers, get, slackMs } = this.#options;
    const url = new URL(options.endpoint);
    url.pathname = url.pathname.replace(/\/?$/, NODES_PATH);
    return new Promise((resolve) => {
      const abort = new AbortController();
      const end: typeof resolve = (result) => {
        cancel();
        this.#probeEnds.delete(close);
        resolve(result);
      };
      const giveUp = (reason: 'timed out' | 'closed') => {
        end(reason);
        abort.abort();
      };
      const close = () => giveUp('closed');
      const cancel = afterResponses(timers, slackMs + PROBE_TIMEOUT_MS, () => giveUp('timed out'));
      this.#probeEnds.add(close);
      get(url, abort.signal, options).then(end, () => end('failed'));
    });
  }

  /** Decides anew which members are used. `source` is the one that has just responded. */
  #review(source?: PoolMember): void {
    if (source?.list) source.isReady = source.isReadyIn(source.list);
    this.#followCluster();
    if (source && this.#cluster?.includes(source)) this.#learnFrom(source);
    const members = [...this.#members.values()];
    for (const member of members.filter(({ list }) => !list)) {
      member.isReady = this.#mayLackList(member);
      // Without its name, no later list could correct what its peers have reported.
      member.isReadyForPeers = true;
    }
    this.#reviewMembership();
    const usable = members.filter((member) => this.#isUsable(member));
    const own = usable.filter(({ hasOwnAddress }) => hasOwnAddress);
    // A shared port that works takes precedence over the ports of processes only if these are down.
    const up = own.filter(({ state }) => state !== 'down');
    const processesLast = (ports: readonly PoolMember[]) => [
      ...ports,
      ...ports.filter(({ isProcess }) => isProcess),
    ];
    const byPrecedence = [...usable, ...processesLast(own), ...processesLast(up)];
    const byMachine = new Map(byPrecedence.map((member) => [member.list?.node, member]));
    for (const member of usable) {
      const { list, isProcess } = member;
      member.isAlias = list !== undefined && !isProcess && byMachine.get(list.node) !== member;
    }
    this.#usable = usable;
  }

  #followCluster(): void {
    const members = [...this.#members.values()];
    this.#cluster?.update(members);
    const { founder } = nextFounder(this.#cluster, members, this.#isUnreachable);
    if (!founder?.list) return;
    if (this.#cluster && (founder === this.endpoint || founder.list.cluster !== this.#cluster.id)) {
      this.#switches++;
      this.#kept = this.endpoint;
    }
    this.#cluster = new RunningCluster(founder, founder.list);
    this.#cluster.update(members);
    this.#clock = undefined;
    // What the former cluster has reported does not hold in this one.
    for (const member of members) member.isReadyForPeers = true;
    this.#adopt(founder.list, founder.url.protocol);
  }

  /** An endpoint that was switched from the cluster to another service stays apart while it is down. */
  #reviewMembership(): void {
    const { endpoint } = this;
    const wasApart = this.#isApart;
    this.#isApart = this.#isUnreachable
      ? wasApart && this.#cluster?.hasIncluded(endpoint) === true
      : endpoint.wasProbed && !endpoint.list && !endpoint.entryIn(this.#list)?.ready;
    if (this.#isApart && !wasApart && this.#cluster) this.#switches++;
  }

  #learnFrom(source: PoolMember): void {
    const { list, listedAt } = source;
    // An unhealthy node may have a stale map, and mistakes its own broken links for failures of the others.
    if (!list || !listedAt || !isUsable(source) || (source.isProcess && this.#hasSharedPort))
      return;
    this.#adopt(list, source.url.protocol);
    if (list.time !== undefined) this.#clock = { time: list.time, at: listedAt };
    const running = new Set(processesIn(list));
    for (const member of this.#members.values()) {
      if (!member.list) continue;
      const isReady = member.isReadyIn(list);
      if (!member.isSameMachine(source)) member.isReadyForPeers = isReady;
      member.isListedAsReady =
        member.isProcess && isReady && running.has(member.list.process ?? '');
      if (member.isListedAsReady && this.#options.namesProcesses) member.listedAt = listedAt;
    }
  }

  /**
   * Whether a seed without a list counts as ready (FO3). Once another one has listed the cluster, this one refuses the client or is another
   * service.
   */
  #mayLackList({ status }: PoolMember): boolean {
    return status === undefined || !this.#list;
  }

  #isUsable(member: PoolMember): boolean {
    if (this.#options.seedsOnly) return member.isSeed;
    if (member === this.endpoint) return true;
    if (this.#isApart) return false;
    if (member.list) return this.#cluster?.includes(member) === true;
    // A seed without a list cannot show where it belongs. The cluster must vouch for it, unless it is all that is left.
    if (!member.isSeed || member.status === undefined) return false;
    return this.#cluster ? member.entryIn(this.#list)?.ready === true : this.#isUnreachable;
  }

  #adopt(list: NodeList, protocol: string): void {
    this.#list = list;
    const entries = [...list.nodes, ...(list.processes ?? [])];
    const listed = new Set(entries.flatMap(({ address }) => hrefOf(protocol, address) ?? []));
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

function byHealth(members: readonly PoolMember[], now: number): PoolMember[] {
  const remaining = (member: PoolMember) => Math.max(0, member.probationEnd - now);
  return members.toSorted((a, b) => a.penalty(now) - b.penalty(now) || remaining(a) - remaining(b));
}

/** Whether the response leaves open who is at the address, as the error of a load balancer without nodes does. */
function saysNothing({ status, text }: ProbeResponse): boolean {
  if (status === 400 || status === 403) return WRONG_TIME.test(text);
  return status >= 502 || status === 408 || status === 429;
}
