import type { ApiRequest, ApiResponse } from '../../api/dynamodb/index.ts';
import { hexU32, utf8, utf8Text } from '../../base/bytes/index.ts';
import { wait } from '../../base/ports/index.ts';
import { FENCE_MS } from '../../base/timing/index.ts';
import type { AnsweredBy } from '../check/own-writes.ts';
import { increment } from '../counts.ts';
import type { Machine } from '../machine.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';

/** The timeout of an attempt. It exceeds the router's timeout, so it expires only if the node has exited. */
const TIMEOUT_MS = 9_000;
/** The time for which a request is repeated with the same id, as SDKs do, in milliseconds. After that, its outcome is unknown. */
const RETRY_FOR_MS = 40_000;
const RETRY_MS = [50, 500] as const;

export interface Request {
  readonly operation: string;
  readonly body: Uint8Array;
  /** The request is sent without an invocation id. */
  readonly isAnonymous?: boolean;
  /** The id of a call, and the number of its attempts that were sent before. By default, the request is a new call. */
  readonly call?: { readonly id: string; readonly attempts: number };
  /** By default, only time limits the attempts. */
  readonly attemptsMax?: number;
  /** The name of the machine that is asked. By default, each attempt goes to a random one. */
  readonly via?: string | undefined;
}

/**
 * The time without a leader after which a node may return older data than it has acknowledged, in milliseconds. It is a little less
 * than the actual time, since clocks run at different rates.
 */
const INSISTS_MS = 800;

/** A response, and the process that gave it. */
export interface Answer extends ApiResponse {
  readonly by: AnsweredBy;
  readonly machine?: string;
  /** Whether the node lets reads of global indexes wait, and has counted no timeout during this request (D3). */
  readonly hasWaited?: boolean;
}

/** The outcome of a request: a response, `refused` if nothing was done, or `unknown`. */
export type Ending = Answer | 'refused' | 'unknown';

export function isAnswered(ending: Ending): ending is Answer {
  return ending !== 'refused' && ending !== 'unknown';
}

export function isDone(ending: Ending): ending is Answer {
  return isAnswered(ending) && ending.error === undefined;
}

export function requestOf(operation: string, parameters: object): Request {
  return { operation, body: utf8(JSON.stringify(parameters)) };
}

/** Returns the body of a response. Throws if the response is an error. */
export function parsed<Body>(response: ApiResponse): Body {
  assertDone(response);
  return JSON.parse(utf8Text(response.body)) as Body;
}

/** Checks the response to a write, which has no content apart from its success. */
export function assertDone({ error, body }: ApiResponse): void {
  if (error !== undefined) {
    throw new Error(`a request was answered with ${error}: ${utf8Text(body)}`);
  }
}

/** Sends requests to the nodes of a world and repeats them like an SDK until they are answered. */
export class Requests {
  /** The number of attempts by outcome. */
  readonly outcomes = new Map<string, number>();
  /** The number of answered requests by operation. */
  readonly answered = new Map<string, number>();
  /** The requests that were executed although they had waited through a freeze, in words. */
  readonly unfenced: string[] = [];
  readonly #world: World;
  /** The times of the requests that each process has not answered yet, by the number of the request. */
  readonly #asked = new Map<string, Map<number, number>>();
  /** For each process, the end of the last request that took a long time. */
  readonly #slowUntil = new Map<string, number>();
  #questions = 0;
  #stopped = false;

  constructor(world: World) {
    this.#world = world;
  }

  /** The number of attempts without a response. */
  get lost(): number {
    return this.outcomes.get('lost') ?? 0;
  }

  get isStopped(): boolean {
    return this.#stopped;
  }

  /** Ends all requests that were certainly not executed. */
  stop(): void {
    this.#stopped = true;
  }

  /**
   * Sends a request to a random node. Half of the requests have an id and are repeated on other nodes until they are answered, as
   * SDKs do (F40).
   */
  async send(sent: Request, random: SimRandom): Promise<Ending> {
    const { operation, body, isAnonymous, attemptsMax, via, call } = sent;
    const { time } = this.#world;
    const invocationId = call?.id ?? (!isAnonymous && random.once(2) ? uuid(random) : undefined);
    const until = time.now + RETRY_FOR_MS;
    let mayBeDone = false;
    let attempts = call?.attempts ?? 0;
    while (time.now < until) {
      const machine =
        via === undefined
          ? random.pick(this.#world.machines)
          : this.#world.allMachines.find(({ name }) => name === via);
      if (via !== undefined && !machine?.isRunning) break;
      if (machine?.router && machine.isRunning) {
        const target = `DynamoDB_20120810.${operation}`;
        const attempt = `attempt=${++attempts}; max=99`;
        const request = { target, invocationId, attempt, body };
        const response = await this.#ask(machine, request);
        if (response && response.status < 500 && !isRefusal(response)) {
          increment(this.outcomes, 'answered');
          increment(this.answered, operation);
          return response;
        }
        increment(this.outcomes, response ? (response.error as string) : 'lost');
        if (!response || !isRefusal(response)) mayBeDone = true;
      }
      if (this.#stopped && !mayBeDone) return 'refused';
      // Without an id, a repeated request could take effect a second time.
      if (mayBeDone && invocationId === undefined) return 'unknown';
      if (attempts === attemptsMax) break;
      await this.sleep(random.between(...RETRY_MS));
    }
    return mayBeDone ? 'unknown' : 'refused';
  }

  /** Sends a request without further options. */
  call(operation: string, parameters: object, random: SimRandom): Promise<Ending> {
    return this.send(requestOf(operation, parameters), random);
  }

  /** Repeats a request until it is answered, and resolves with the body. Rejects if the response is an error. */
  async bodyOf<Body>(operation: string, parameters: object, random: SimRandom): Promise<Body> {
    for (;;) {
      const ending = await this.call(operation, parameters, random);
      if (isAnswered(ending)) return parsed<Body>(ending);
    }
  }

  sleep(delayMs: number): Promise<void> {
    return wait(this.#world.time, delayMs);
  }

  /**
   * Sends one attempt. The request is handled when the process of the node reads it, which is not during a pause.
   * Resolves with undefined if there is no response.
   */
  #ask(machine: Machine, request: ApiRequest): Promise<Answer | undefined> {
    const { name, process, api, node } = machine;
    const reads = node?.monitor.indexReads;
    const timeouts = reads?.timeouts;
    return new Promise((resolve, reject) => {
      const { time } = this.#world;
      const askedAt = time.now;
      const life = process?.name ?? name;
      const end = this.#begin(life);
      const timeout = time.after(TIMEOUT_MS, () => {
        end();
        resolve(undefined);
      });
      const answer = (response: ApiResponse) => {
        timeout.cancel();
        end();
        const insistsSince = this.#insistsSince(life);
        const hasWaited = reads !== undefined && reads.timeouts === timeouts;
        const by = { life, askedAt, answeredAt: time.now, insistsSince };
        resolve({ ...response, by, machine: name, hasWaited });
      };
      const source = { address: '', isSecure: false, isFenced: machine.fence?.register() };
      // The timers of a slow processor run between its other events, so that a long wait there is no freeze.
      const wasSlow = process?.busyMs !== undefined;
      const sentAt = process?.clock.monotonic() ?? 0;
      process?.schedule('io', 0, () => {
        const unreadMs = process.clock.monotonic() - sentAt;
        const mustFail = unreadMs > FENCE_MS && !wasSlow && !process.busyMs;
        api?.({ ...request, source }).then((response) => {
          if (mustFail && response.status === 200)
            this.unfenced.push(
              `[S9] ${life} executed a ${response.operation} that had waited unread for ${Math.round(unreadMs)} ms`,
            );
          answer(response);
        }, reject);
      });
    });
  }

  /** Records that a request was sent. Returns a function that must be called at its end. */
  #begin(life: string): () => void {
    const { time } = this.#world;
    const since = time.now;
    const question = this.#questions++;
    const asked = this.#asked.get(life) ?? new Map<number, number>();
    this.#asked.set(life, asked.set(question, since));
    return () => {
      if (asked.delete(question) && time.now - since >= INSISTS_MS) {
        this.#slowUntil.set(life, time.now);
      }
    };
  }

  /**
   * Returns the time since when the process must include all writes that it has acknowledged. If requests take long, a group may
   * have no leader.
   */
  #insistsSince(life: string): number {
    const { now } = this.#world.time;
    // The first request is the oldest one.
    for (const since of this.#asked.get(life)?.values() ?? []) {
      if (now - since >= INSISTS_MS) return now;
      break;
    }
    return this.#slowUntil.get(life) ?? 0;
  }
}

/** Returns a random UUID, like those of SDKs. */
export function uuid(random: SimRandom): string {
  const word = () => hexU32(random.uint32());
  const [second, third] = [word(), word()];
  const middle = `${second.slice(0, 4)}-${second.slice(4)}-${third.slice(0, 4)}-${third.slice(4)}`;
  return `${word()}-${middle}${word()}`;
}

/** Whether the response says that nothing was done and the request can be repeated. */
function isRefusal({ error }: ApiResponse): boolean {
  return error === 'ThrottlingException';
}

/** Whether the table is active. A missing one is created, so that a later call finds it. */
export async function ensureTable(
  requests: Requests,
  definition: { readonly TableName: string },
  random: SimRandom,
): Promise<boolean> {
  const found = await requests.call('DescribeTable', { TableName: definition.TableName }, random);
  if (isAnswered(found) && found.error !== undefined)
    await requests.call('CreateTable', definition, random);
  return tableStatusIn(found) === 'ACTIVE';
}

/** The status of the table in a response to DescribeTable, if that has succeeded. */
export function tableStatusIn(ending: Ending): string | undefined {
  return isDone(ending)
    ? parsed<{ Table: { TableStatus: string } }>(ending).Table.TableStatus
    : undefined;
}
