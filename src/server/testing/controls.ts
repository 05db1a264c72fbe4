import { randomInt } from 'node:crypto';
import { decodeIterator, ITERATOR_LIFE_MS } from '../../api/dynamodb/index.ts';
import { type Advance, olderThan, type TestSettings, wait } from '../../base/ports/index.ts';
import type { JobProgress } from '../../cluster/jobs/index.ts';
import { nodeClock } from '../../platform/system/index.ts';
import type { RecordedRequest, Replication } from '../../public-types.ts';
import { ActiveRule, type Next, type RequestRun } from './active-rule.ts';
import { iteratorExpired } from './faults/failures.ts';
import { KeySchemas } from './key-schemas.ts';
import type { DiscardedRecords } from './portable.ts';
import { capacityUnitsOf, recorded } from './recording.ts';
import { RequestTokens } from './request-tokens.ts';
import { ControlError, checkedDuration, checkedRule } from './rule.ts';
import {
  asString,
  type Intercepted,
  type Outcome,
  SeenRequest,
  type Serve,
} from './seen-request.ts';
import { StandIns } from './stand-ins.ts';

/** The nodes of the cluster, in this process or in others. */
export interface TestedNodes {
  /** Resolves when all nodes that run have the settings. Nodes that start later get them, too. */
  publish(settings: TestSettings): Promise<void>;
  /** See `CatchUp`. Only the nodes that run respond. */
  catchUp(since: number): Promise<readonly JobProgress[]>;
  /** Set if the cluster is one of several regions. `reset` ends all pauses, and brings back the first delay. */
  readonly replication?: (Replication & { reset(): void }) | undefined;
}

/** Operations that only the program that started the cluster can perform. */
export interface Owner {
  /** Waits until its triggers have the changes so far. Resolves with the reason if they have not. */
  readonly awaitTriggers?: (() => Promise<string | undefined>) | undefined;
  /** Returns the records that its triggers have given up since the last call. */
  readonly takeDiscarded?: (() => readonly DiscardedRecords[]) | undefined;
  readonly reset?: (() => Promise<void>) | undefined;
}

/** An item that has been due for more than five years never expires, so a longer time is skipped in steps. */
const EXPIRY_STEP_MS = 4 * 365 * 86_400_000;
/** The jobs may have to delete millions of items. They count as stuck only if a group has no leader for this long. */
const LEADERLESS_MS_MAX = 20_000;
/** How long a new `index-lag` waits for the indexes to get the earlier writes, and the end of a `late-expiry` for the deletions. */
const EARLIER_WRITES_MS_MAX = 2_000;
const POLL_MS = 5;
const KEPT_REQUESTS_MAX = 10_000;

/** The faults, the clock and the recordings of one local cluster. */
export class TestControls {
  readonly #nodes: TestedNodes;
  readonly #announce: (message: string) => void;
  readonly #schemas = new KeySchemas();
  readonly #standIns = new StandIns();
  readonly #tokens = new RequestTokens();
  #rules: readonly ActiveRule[] = [];
  #lastId = 0;
  #advances: readonly Advance[] = [];
  #expiryAheadMs = 0;
  #advancing: Promise<unknown> = Promise.resolve();
  /** Cursors of empty pages outlive their rules. */
  #hasHadRules = false;
  #recordings: RecordedRequest[][] = [];
  /** The latest requests, for callers in other processes, and the number of those before them. */
  #kept: { requests: RecordedRequest[]; dropped: number } | undefined;
  /** The seed of the rule `strict` that the cluster was started with. */
  #strictSeed: number | undefined;
  #log: ((request: RecordedRequest) => void) | undefined;
  owner: Owner = {};

  /** `announce` gets the seeds that were drawn. */
  constructor(nodes: TestedNodes, announce: (message: string) => void) {
    this.#nodes = nodes;
    this.#announce = announce;
  }

  get rules(): readonly ActiveRule[] {
    return this.#rules;
  }

  get kept():
    | { readonly requests: readonly RecordedRequest[]; readonly dropped: number }
    | undefined {
    return this.#kept;
  }

  get replication(): TestedNodes['replication'] {
    return this.#nodes.replication;
  }

  get aheadMs(): number {
    return this.#advances.reduce((sum, { ms }) => sum + ms, 0);
  }

  /**
   * Applies the settings that last for the lifetime of the cluster, and are restored after each `clear`. Each advance waits for the
   * owner's triggers.
   */
  begin(
    strict: boolean | number | undefined,
    log?: (request: RecordedRequest) => void,
    owner: Owner = {},
  ): Promise<void> {
    this.#strictSeed =
      strict === true ? this.#drawSeed('strict') : strict === false ? undefined : strict;
    this.#log = log;
    this.owner = owner;
    return this.clear();
  }

  /** Rejects with `ControlError` if the rule is invalid. */
  async addFault(given: unknown): Promise<ActiveRule> {
    let rule = checkedRule(given);
    if (rule.fault === 'strict' || rule.probability !== undefined)
      rule = { ...rule, seed: rule.seed ?? this.#drawSeed(rule.fault) };
    if (rule.fault === 'index-lag') await this.#caughtUp(EARLIER_WRITES_MS_MAX).catch(() => {});
    const active = new ActiveRule(++this.#lastId, rule);
    this.#rules = [...this.#rules, active];
    this.#hasHadRules = true;
    const now = () => nodeClock.monotonic() + this.aheadMs;
    await active.begin({ schemas: this.#schemas, standIns: this.#standIns, now }, () =>
      this.#publish(),
    );
    await this.#publish();
    return active;
  }

  /** The seed of `FLOTILLA_SEED`, or a new one. */
  #drawSeed(fault: string): number {
    const given = process.env['FLOTILLA_SEED'];
    if (given && !/^\d{1,15}$/.test(given))
      throw new ControlError(`FLOTILLA_SEED must be a whole number, not ${given}`);
    const seed = given ? Number(given) : randomInt(1e6);
    this.#announce(`${fault} has the seed ${seed}; FLOTILLA_SEED=${seed} repeats its faults`);
    return seed;
  }

  /** Resolves with false if there is no such rule. */
  async removeFault(id: unknown): Promise<boolean> {
    const found = this.#rules.find((rule) => rule.id === id);
    this.#rules = this.#rules.filter((rule) => rule !== found);
    found?.end();
    await this.#publish();
    // While nodes are away, the items are deleted later.
    if (found?.expiryDelays.length) await this.#caughtUp(EARLIER_WRITES_MS_MAX).catch(() => {});
    return found !== undefined;
  }

  /** Returns a list that grows until `clear`. */
  async record(): Promise<RecordedRequest[]> {
    const requests: RecordedRequest[] = [];
    this.#recordings.push(requests);
    await this.#publish();
    return requests;
  }

  /** Restarts the recording in `kept`. */
  keepRequests(): Promise<void> {
    this.#kept = { requests: [], dropped: 0 };
    return this.#publish();
  }

  /** Ends all faults and recordings, and sets the clock back to the real time. `strict` starts over, unless `isStrict` is false. */
  async clear(isStrict = true): Promise<void> {
    this.close();
    await this.#advancing;
    this.#advances = [];
    this.#expiryAheadMs = 0;
    this.#hasHadRules = false;
    this.#recordings = [];
    this.#kept = this.#log && { requests: [], dropped: 0 };
    this.#schemas.clear();
    this.#tokens.clear();
    const seed = this.#strictSeed;
    await (isStrict && seed !== undefined
      ? this.addFault({ fault: 'strict', seed })
      : this.#publish());
  }

  /** Ends the faults without telling the nodes, which are about to stop. */
  close(): void {
    for (const rule of this.#rules) rule.end();
    this.#rules = [];
  }

  /** Rejects with `ControlError` if the duration is invalid, or if a group has no leader. */
  async advanceTime(given: unknown): Promise<void> {
    const ms = checkedDuration(given);
    const done = this.#advancing.then(() => this.#advance(ms));
    this.#advancing = done.catch(() => {});
    await done;
  }

  /** Old records go before items expire, since the records of the deletions could share a block with them. */
  async #advance(ms: number): Promise<void> {
    const behind = await this.owner.awaitTriggers?.();
    if (behind) this.#announce(`${behind}; it may miss the records that expire`);
    for (const rule of this.#rules) rule.onAdvance();
    // Data written before the call must be dated before the advance.
    await wait(nodeClock, 2);
    this.#advances = [...this.#advances, { at: Math.floor(nodeClock.wall()), ms }];
    await this.#publish();
    await this.#caughtUp();
    while (this.#expiryAheadMs < this.aheadMs) {
      this.#expiryAheadMs = Math.min(this.aheadMs, this.#expiryAheadMs + EXPIRY_STEP_MS);
      await this.#publish();
      await this.#caughtUp();
    }
  }

  /** Resolves when the jobs of each group have had nothing left to do at some time since the call. */
  async #caughtUp(limitMs = Number.POSITIVE_INFINITY): Promise<void> {
    const since = nodeClock.wall();
    const done = new Set<number>();
    let ledAt = nodeClock.monotonic();
    for (const end = ledAt + limitMs; nodeClock.monotonic() < end; await wait(nodeClock, POLL_MS)) {
      const reports = await this.#nodes.catchUp(since);
      for (const group of reports.flatMap(({ caughtUp }) => caughtUp)) done.add(group);
      const left = reports.flatMap(({ groups }) => groups).filter((group) => !done.has(group));
      if (reports.length > 0 && left.length === 0) return;
      const isLed = (group: number) => reports.some(({ led }) => led.includes(group));
      if (reports.length > 0 && left.every(isLed)) ledAt = nodeClock.monotonic();
      if (nodeClock.monotonic() > ledAt + LEADERLESS_MS_MAX)
        throw new ControlError(
          'the clock has moved, but too many nodes are away to delete what is due',
        );
    }
  }

  /** Applies the rules to a request, and records it. */
  async intercept(raw: Intercepted, serve: Serve): Promise<Outcome> {
    const seen = SeenRequest.of(raw);
    if (!seen) return serve(raw);
    const trip: RequestRun = { serve, faults: [], units: 0 };
    const last: Next = async (request) => {
      const outcome = this.#hasOldIterator(request)
        ? iteratorExpired(request)
        : await serve(request.raw);
      this.#schemas.note(request);
      trip.units += capacityUnitsOf(outcome);
      return outcome;
    };
    const first = this.#rules.reduceRight<Next>(
      (next, rule) => (request) => rule.pass(request, trip, next),
      last,
    );
    const request = this.#tokens.resolve(
      this.#standIns.resolve(seen),
      nodeClock.wall(),
      this.#settings(),
    );
    if (!this.#kept && this.#recordings.length === 0) return first(request);
    const [outcome, record] = await recorded(request, trip, first, this.#schemas);
    for (const requests of this.#recordings) requests.push(record);
    if (this.#kept && this.#kept.requests.push(record) > KEPT_REQUESTS_MAX)
      this.#kept.dropped += this.#kept.requests.splice(0, KEPT_REQUESTS_MAX / 10).length;
    this.#log?.(record);
    return outcome;
  }

  #hasOldIterator({ input }: SeenRequest): boolean {
    const iterator = decodeIterator(asString(input['ShardIterator']) ?? '');
    if (!iterator) return false;
    return iterator.issuedAt < olderThan(ITERATOR_LIFE_MS, nodeClock.wall(), this.#settings());
  }

  #settings(): TestSettings {
    const isRecording = this.#kept !== undefined || this.#recordings.length > 0;
    return {
      intercepts: this.#hasHadRules || isRecording || this.#advances.length > 0,
      advances: this.#advances,
      expiryAheadMs: this.#expiryAheadMs,
      expiryDelays: this.#rules.flatMap(({ expiryDelays }) => expiryDelays),
      heldIndexes: this.#rules.flatMap(({ held }) => [...held]),
    };
  }

  #publish(): Promise<void> {
    return this.#nodes.publish(this.#settings());
  }
}
