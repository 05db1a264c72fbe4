import { type ApiRequest, type ApiResponse, handle } from '../../src/api/dynamodb/index.ts';
import { utf8, utf8Text } from '../../src/base/bytes/index.ts';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import {
  areAtHome,
  areCaughtUp,
  differences,
  miscounted,
  misindexed,
} from '../../src/sim/check/contents.ts';
import { indexDifferences, unsettledIndexes } from '../../src/sim/check/global-indexes.ts';
import { type FaultKind, Faults } from '../../src/sim/faults/faults.ts';
import { NETWORK_FAULTS } from '../../src/sim/faults/network-faults.ts';
import { Operator } from '../../src/sim/faults/operator.ts';
import { PROCESS_FAULTS } from '../../src/sim/faults/process-faults.ts';
import { type Machine, SimRandom, type World } from '../../src/sim/index.ts';
import { formedWorld } from '../support/world.ts';
import { type Answer, answerOf, SMALL_SHARDS, type Target } from './target.ts';

/** Each list is drawn from by itself, so that shards change as often as something fails. */
const KINDS: readonly (readonly FaultKind[])[] = [
  Object.keys({ ...PROCESS_FAULTS, ...NETWORK_FAULTS }) as FaultKind[],
  ['move-shard', 'split-shard', 'merge-shards'],
];

const PAUSE_MS = 100;
/** Longer than a router tries. */
const TIMEOUT_MS = 9_000;
const WAIT_MS_MAX = 300_000;
const REST_MS_MAX = 120_000;
/** One in so many answers is lost on its way to the client. */
const LOST_ONCE_IN = 30;

/**
 * Three nodes on virtual time whose processes and network fail, and whose shards are moved, split and merged. Like an SDK behind a
 * balancer, it repeats a request under its invocation id, on any node, until there is a response.
 */
export class FaultyTarget implements Target {
  readonly mayBeStale = true;
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #faults: readonly Faults[];
  #machine: Machine;
  #invocations = 0;
  #repeats = 0;

  private constructor(world: World, seed: number) {
    this.#world = world;
    this.#random = new SimRandom(seed, 'client');
    this.#machine = this.#random.pick(world.machines);
    const random = new SimRandom(seed, 'faults');
    const operator = new Operator(world, random, {
      newMachines: 0,
      replaceAfterMs: 0,
    });
    this.#faults = KINDS.map((kinds) => new Faults(world, random, kinds, operator));
  }

  static async start(seed: number): Promise<FaultyTarget> {
    const limits = { logSegmentBytes: 64 * 1024, memtableBytes: 32 * 1024 };
    const world = await formedWorld(seed, { thresholds: SMALL_SHARDS, limits });
    await world.until(() => world.machines.every(({ node }) => node?.map.level === NEWEST_LEVEL));
    return new FaultyTarget(world, seed);
  }

  /** How often each fault has happened, and how often a request was repeated. */
  get counts(): ReadonlyMap<string, number> {
    const faults = this.#faults.flatMap(({ counts }) => [...counts]);
    return new Map<string, number>([...faults, ['repeated requests', this.#repeats]]);
  }

  /** What a batch hands back is sent again, as applications do. */
  async call(operation: string, body: object): Promise<Answer> {
    const outcome = await this.#invoke(operation, body);
    if ('error' in outcome) return outcome;
    const { UnprocessedItems: items = {}, UnprocessedKeys: keys = {} } = outcome.answer;
    if (Object.keys(keys as object).length > 0) return this.call(operation, body);
    if (Object.keys(items as object).length === 0) return outcome;
    await this.pause();
    return this.call(operation, { ...body, RequestItems: items });
  }

  pause(): Promise<void> {
    return this.#world.run(PAUSE_MS);
  }

  /** Ends the faults, and compares each index with its table (I7) and the replicas with each other. Returns what is wrong, in words. */
  async inspect(): Promise<readonly string[]> {
    const world = this.#world;
    for (const faults of this.#faults) faults.heal();
    const end = world.time.now + REST_MS_MAX;
    while (!isAtRest(world) && world.time.now < end) await this.pause();
    const crashes = world.failures.map(({ reason }) => reason);
    if (!isAtRest(world))
      return ['it does not come to rest', ...unsettledIndexes(world), ...crashes];
    const checks = [indexDifferences, misindexed, miscounted, differences];
    return [...crashes, ...checks.flatMap((check) => check(world))];
  }

  async #invoke(operation: string, parameters: object): Promise<Answer> {
    const { time, machines } = this.#world;
    const request = {
      target: `DynamoDB_20120810.${operation}`,
      body: utf8(JSON.stringify(parameters)),
      invocationId: (++this.#invocations).toString(16).padStart(32, '0'),
    };
    const end = time.now + WAIT_MS_MAX;
    for (let attempt = 1; time.now < end; attempt++) {
      const response = await this.#attempt({ ...request, attempt: `attempt=${attempt}` });
      const isFinal = response && response.status < 500 && response.error !== 'ThrottlingException';
      if (isFinal && !this.#random.once(LOST_ONCE_IN)) {
        const outcome = answerOf(utf8Text(response.body));
        return 'error' in outcome ? { ...outcome, isRepeated: attempt > 1 } : outcome;
      }
      this.#repeats++;
      this.#machine = this.#random.pick(machines);
      await this.pause();
    }
    throw new Error(`${operation} was not answered within ${WAIT_MS_MAX} ms`);
  }

  /** Undefined: the process has ended, or has not answered in time. */
  async #attempt(request: ApiRequest): Promise<ApiResponse | undefined> {
    const machine = this.#machine;
    const { name: address, process, router: database } = machine;
    if (!machine.isRunning || !database || !process || process.isSuspended) return undefined;
    let answered: Promise<ApiResponse> | undefined;
    process.schedule('io', 0, () => {
      const response = handle(request, { database, address });
      const end = () => {
        answered = response;
      };
      response.then(end, end);
    });
    await this.#world.time.runUntil(() => answered !== undefined || !machine.isRunning, TIMEOUT_MS);
    return answered;
  }
}

function isAtRest(world: World): boolean {
  const isUp = world.machines.every(({ isRunning }) => isRunning) && world.isReady;
  return isUp && areCaughtUp(world) && areAtHome(world) && unsettledIndexes(world).length === 0;
}
