import { createHash } from 'node:crypto';
import type { ExpiryDelay, IndexChoice } from '../../base/ports/index.ts';
import type { FaultRule } from '../../public-types.ts';
import { pause } from '../../tools/client/index.ts';
import type { MatchedRequest, RuleContext, Stage } from './faults/fault-kind.ts';
import { FAULT_KINDS, type Part, STRICT } from './faults/kinds.ts';
import type { Outcome, SeenRequest, Serve } from './seen-request.ts';
import { isChosen, targetsOf } from './targets.ts';

/** One request as it passes through the rules. */
export interface RequestRun {
  readonly serve: Serve;
  /** The faults that have happened to it. */
  readonly faults: string[];
  /** The capacity that the node has spent on it. */
  units: number;
}

export type Next = (request: SeenRequest) => Promise<Outcome>;

/** A rule that is in force, with its counts, its pauses and the indexes that it holds. */
export class ActiveRule {
  readonly id: number;
  readonly rule: FaultRule;
  readonly held = new Set<IndexChoice>();
  readonly expiryDelays: ExpiryDelay[] = [];
  hits = 0;
  /** The requests that `skip` has let pass. */
  #skipped = 0;
  #stages: readonly { readonly part: Part; readonly stage: Stage }[] = [];
  /** How many requests each part has seen, for each operation and table. */
  readonly #seen = new Map<string, number>();
  /** The operations and tables in which a part has seen a request that its fault could have affected. */
  readonly #hadChance = new Set<string>();
  /** Ends the pauses that outlast an advance of the clock. */
  readonly #ended = new AbortController();
  /** Ends the pauses that an advance of the clock skips. */
  #advanced = new AbortController();
  #isOver = false;

  constructor(id: number, rule: FaultRule) {
    this.id = id;
    this.rule = rule;
  }

  /** `publish` tells the nodes which indexes are held. */
  async begin(
    shared: Pick<RuleContext, 'schemas' | 'standIns' | 'now'>,
    publish: () => Promise<void>,
  ): Promise<void> {
    const hold = async (choice: IndexChoice) => {
      this.held.add(choice);
      await publish();
      const release = async () => {
        if (this.held.delete(choice) && !this.#isOver) await publish();
      };
      return { release };
    };
    const surroundings = {
      ...shared,
      isStrict: this.rule.fault === 'strict',
      hold,
      delayExpiry: (delay: ExpiryDelay) => void this.expiryDelays.push(delay),
      pause: (ms: number) => this.#pause(ms, this.#ended),
      elapse: (ms: number) => this.#pause(ms, this.#advanced),
    };
    const { rule } = this;
    const parts =
      rule.fault === 'strict' ? STRICT.map((part) => ({ ...rule, ...part })) : [rule as Part];
    this.#stages = await Promise.all(
      parts.map(async (part) => ({
        part,
        stage: await FAULT_KINDS[part.fault].begin(part, surroundings),
      })),
    );
  }

  end(): void {
    this.#isOver = true;
    this.#ended.abort();
    this.#advanced.abort();
  }

  onAdvance(): void {
    this.#advanced.abort();
    this.#advanced = new AbortController();
  }

  /** Passes the request through the parts from `position` on, and then to `last`. */
  async pass(request: SeenRequest, trip: RequestRun, last: Next, position = 0): Promise<Outcome> {
    const { part, stage } = this.#stages[position] ?? {};
    if (!part || !stage || this.#isOver) return last(request);
    const next: Next = (passed) => this.pass(passed, trip, last, position + 1);
    const operations = [
      part.operation ?? FAULT_KINDS[part.fault].operations ?? request.operation,
    ].flat();
    if (!operations.includes(request.operation)) return next(request);
    const targets = targetsOf(request);
    const [first, ...others] = targets.filter((target) => isChosen(part, target));
    if (!first) return next(request);

    const subject = `${position} ${request.operation} ${first.table}`;
    const number = this.#seen.get(subject) ?? 0;
    this.#seen.set(subject, number + 1);
    let draws = 0;
    const random = () => fractionOf(`${part.seed} ${subject} ${number} ${draws++}`);
    const count = () => {
      this.hits++;
      trip.faults.push(part.fault);
    };
    const strikes = () => {
      if (this.hits >= (part.times ?? Number.POSITIVE_INFINITY) || this.#isOver) return false;
      if (this.#skipped < (part.skip ?? 0)) {
        this.#skipped++;
        return false;
      }
      if (part.sparesRetries && !request.isFirstAttempt) return false;
      const isCertain = part.isEager && !this.#hadChance.has(subject);
      this.#hadChance.add(subject);
      if (!isCertain && random() >= (part.probability ?? 1)) return false;
      count();
      return true;
    };
    const chosen: MatchedRequest['chosen'] = [first, ...others];
    return stage({ request, targets, chosen, strikes, count, random, next, serve: trip.serve });
  }

  async #pause(ms: number, { signal }: AbortController): Promise<void> {
    if (!this.#isOver) await pause(ms, signal);
  }
}

/** Each draw has a name, so that concurrent requests to other tables do not change it. */
function fractionOf(name: string): number {
  return createHash('sha256').update(name).digest().readUIntBE(0, 6) / 2 ** 48;
}
