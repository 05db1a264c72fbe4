import { wait } from '../../base/ports/index.ts';
import { CLIENT_TIMEOUT_MS } from '../../base/timing/index.ts';
import type { Request } from '../clients/requests.ts';
import { CAPACITY, SdkClients } from '../clients/sdk-clients.ts';
import { SDK_SOCKETS } from '../clients/sdk-retries.ts';
import { Processors } from '../faults/processors.ts';
import { nodesOf } from '../invariants/inspect.ts';
import type { Machine } from '../machine.ts';
import { SimRandom } from '../random.ts';
import type { World } from '../world.ts';

/** The calls a second of the client that is there before, during and after the overload. */
const STEADY_RATE = CAPACITY / 10;
const CALM_MS = 2_000;
/** The connections of the crowd begin within this time. */
const RAMP_MS = 1_000;
/** Only clients that give up tell an overload from a burst. After this time, no attempt may time out any more. */
const ONSET_MS = 2 * RAMP_MS + CLIENT_TIMEOUT_MS;
/** The part of the capacity that must be served during the overload. Refusals take some of the rest. */
const KEPT_SHARE = 0.5;
/** After its recovery, no call fails, and calls take at most this many times as long as the slowest one before the overload. */
const SLOWER = 3;

export interface OverloadPlan {
  /** The number of SDK clients. Each has one call after the other on each of its connections. */
  readonly clients: number;
  readonly durationMs: number;
  request(random: SimRandom): Request;
}

export interface OverloadReport {
  /** The number of attempts by outcome: `success`, `timeout`, or the name of an error. */
  readonly attempts: Readonly<Record<string, number>>;
  /** A description of each violation that the oracles have found. */
  readonly wrong: readonly string[];
}

/**
 * A crowd of clients that retry as SDKs do overloads one node, whose requests take processor time. The node must keep serving and leading, and after the onset refuse
 * only by throttling. After the overload, the node must soon serve a steady client as before (H6).
 */
export class Overload {
  readonly #world: World;
  readonly #plan: OverloadPlan;
  readonly #random: SimRandom;
  readonly #processors: Processors;
  readonly #clients: SdkClients;

  constructor(world: World, machine: Machine, seed: number, plan: OverloadPlan) {
    this.#world = world;
    this.#plan = plan;
    this.#random = new SimRandom(seed, 'overload');
    this.#processors = new Processors(world);
    this.#clients = new SdkClients(world, machine, this.#processors, this.#random);
  }

  play(): Promise<OverloadReport> {
    return this.#processors.during(() => this.#world.settle(this.#play(), 120_000));
  }

  async #play(): Promise<OverloadReport> {
    const { time } = this.#world;
    const beginsAt = time.now + CALM_MS;
    const endsAt = beginsAt + this.#plan.durationMs;
    // The calls that the crowd has begun are still retried. The node has the time for serving each of them once, and no more.
    const recoveryMsMax = (1000 * this.#plan.clients * SDK_SOCKETS) / (CAPACITY - STEADY_RATE);
    const termsBefore = sumOfTerms(this.#world);
    const [steady, keptShare, earlyTimeouts] = await Promise.all([
      this.#steady(endsAt + recoveryMsMax + CALM_MS),
      wait(time, CALM_MS).then(() => this.#crowd(endsAt)),
      wait(time, CALM_MS + ONSET_MS).then(() => this.#clients.attempts['timeout'] ?? 0),
    ]);
    const before = steady.filter(({ at, ms }) => at + ms < beginsAt);
    const msMax = SLOWER * Math.max(...before.map(({ ms }) => ms));
    const recoveryMs = (steady.findLast(({ ms }) => ms > msMax)?.at ?? endsAt) - endsAt;
    const { success, ThrottlingException, timeout = 0, ...others } = this.#clients.attempts;
    const wrong = [
      ...(sumOfTerms(this.#world) > termsBefore ? ['there was an election'] : []),
      ...(timeout > earlyTimeouts
        ? [`${timeout - earlyTimeouts} attempts timed out after the onset`]
        : []),
      ...Object.entries(others).map(
        ([outcome, count]) => `${count} attempts ended with ${outcome}`,
      ),
      ...(keptShare < KEPT_SHARE
        ? [`only ${keptShare.toFixed(2)} of the capacity was served`]
        : []),
      ...(recoveryMs > recoveryMsMax
        ? [`calls failed or were slow ${Math.round(recoveryMs)} ms after the overload`]
        : []),
    ];
    return { attempts: this.#clients.attempts, wrong };
  }

  /** Resolves with the beginning and the duration of each call. A failed call counts as endless. */
  async #steady(until: number): Promise<{ at: number; ms: number }[]> {
    const { time } = this.#world;
    const call = this.#client();
    const calls: Promise<{ at: number; ms: number }>[] = [];
    for (; time.now < until; await wait(time, 1000 / STEADY_RATE)) {
      const at = time.now;
      const timed = (isDone: boolean) => ({
        at,
        ms: isDone ? time.now - at : Number.POSITIVE_INFINITY,
      });
      calls.push(call().then(timed));
    }
    return Promise.all(calls);
  }

  /** Resolves with the part of the capacity that was served, when the last retry has ended. */
  async #crowd(until: number): Promise<number> {
    const { time } = this.#world;
    const { clients, durationMs } = this.#plan;
    const successes = () => this.#clients.attempts['success'] ?? 0;
    const before = successes();
    const loops = Array.from({ length: clients }, () => this.#client()).flatMap((call) =>
      Array.from({ length: SDK_SOCKETS }, async () => {
        await wait(time, this.#random.between(0, RAMP_MS));
        while (time.now < until) await call();
      }),
    );
    await wait(time, durationMs);
    const served = successes() - before;
    await Promise.all(loops);
    return (1000 * served) / durationMs / CAPACITY;
  }

  /** A call of the client resolves with true if it succeeds. */
  #client(): () => Promise<boolean> {
    const call = this.#clients.create(CLIENT_TIMEOUT_MS);
    return async () => (await call(this.#plan.request(this.#random))) !== undefined;
  }
}

/** The sum of the terms of all replicas, which grows with each election. */
export function sumOfTerms(world: World): number {
  const replicas = nodesOf(world).flatMap((node) => [...node.replicas.all()]);
  return replicas.reduce((sum, { term }) => sum + term, 0);
}
