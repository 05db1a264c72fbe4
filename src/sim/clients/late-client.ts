import { utf8Text } from '../../base/bytes/index.ts';
import { increment } from '../counts.ts';
import type { SimRandom } from '../random.ts';
import type { Client } from './client.ts';
import {
  createTableRequest,
  LATE_CALLS,
  LATE_TABLE,
  type LateCall,
  tagCall,
} from './late-calls.ts';
import { type Ending, isAnswered, isDone, type Request, type Requests, uuid } from './requests.ts';

const HELD_MAX = 40;
const FINAL_ERRORS: ReadonlySet<string> = new Set([
  'ConditionalCheckFailedException',
  'TransactionCanceledException',
]);

interface DelayedCall extends LateCall {
  readonly kind: string;
  readonly id: string;
  readonly attempt: number;
}

/**
 * A client behind a proxy that holds back one attempt of each call, while the next one gets its response. The faults of the world then
 * move and rebuild what the cluster remembers. Long afterwards the attempts arrive, and must change nothing (S8).
 */
export class LateClient implements Client {
  readonly counts = new Map<string, number>();
  readonly #requests: Requests;
  readonly #held: DelayedCall[] = [];

  constructor(requests: Requests) {
    this.#requests = requests;
  }

  async operate(random: SimRandom): Promise<void> {
    if (this.#held.length >= HELD_MAX) return;
    const kind = random.pick(Object.keys(LATE_CALLS));
    if (kind === 'a tag' && random.once(2)) await this.#retryAfterNewer(random);
    else await this.retry(kind, random);
  }

  /** The response to a change of a table is lost, and another call undoes the change before the retry comes. It must stay undone (S10). */
  async #retryAfterNewer(random: SimRandom): Promise<void> {
    const id = uuid(random);
    const held = { ...tagCall(id), kind: 'a tag', id, attempt: 1 };
    if (!isDone(await this.#sendAttempt(held, random))) return;
    if (!isDone(await this.#requests.send(held.newer, random))) return;
    await this.#sendAttempt({ ...held, attempt: 2 }, random);
    const tags = await this.#requests.send(held.read, random);
    if (isAnswered(tags) && utf8Text(tags.body).includes(id))
      throw new Error(`[S10] the retry of TagResource has set the tag ${id} again`);
    increment(this.counts, 'retries on tables after a newer change');
  }

  /** Makes a call whose first or second attempt is held back, and then a newer one. Resolves with whether both got their responses. */
  async retry(kind: string, random: SimRandom): Promise<boolean> {
    const id = uuid(random);
    const late = LATE_CALLS[kind]?.(id);
    if (!late) throw new RangeError(`there is no call of the kind ${kind}`);
    const held = { ...late, kind, id, attempt: 1 + random.below(2) };
    // The response to this attempt is lost.
    if (held.attempt === 2) await this.#sendAttempt({ ...held, attempt: 1 }, random);
    const call = { id, attempts: held.attempt };
    const ending = await this.#requests.send({ ...held.call, call }, random);
    if (lacksTable(ending)) {
      await this.#requests.send(createTableRequest(LATE_TABLE), random);
      return false;
    }
    if (!isFinal(ending) || !isDone(await this.#requests.send(held.newer, random))) return false;
    this.#held.push(held);
    return true;
  }

  /** Delivers all attempts after a delay, in a world at rest. Rejects if one of them has an effect. */
  async deliverAfter(delayMs: number, random: SimRandom): Promise<void> {
    if (this.#held.length === 0) return;
    // The session time of a group does not advance until its leader has had a write.
    for (const { newer } of this.#held) await this.#requests.send(newer, random);
    await this.#requests.sleep(delayMs);
    for (const held of this.#held.splice(0)) {
      const before = await this.#read(held.read, random);
      await this.#sendAttempt(held, random);
      const after = await this.#read(held.read, random);
      if (after !== before)
        throw new Error(
          `[S8] attempt ${held.attempt} of ${held.kind} came ${delayMs / 60_000} minutes after its retry, and changed ${before} to ${after}`,
        );
      increment(this.counts, `late attempts: after ${delayMs / 60_000} minutes`);
    }
  }

  #sendAttempt({ call, id, attempt }: DelayedCall, random: SimRandom): Promise<Ending> {
    return this.#requests.send(
      { ...call, call: { id, attempts: attempt - 1 }, attemptsMax: attempt },
      random,
    );
  }

  async #read(read: Request, random: SimRandom): Promise<string> {
    for (;;) {
      const ending = await this.#requests.send(read, random);
      if (isAnswered(ending)) return utf8Text(ending.body);
      await this.#requests.sleep(100);
    }
  }
}

/** No group remembers a call whose table is missing, so S8 does not cover it. ExecuteTransaction reports that as a cancellation. */
function lacksTable(ending: Ending): boolean {
  if (!isAnswered(ending)) return false;
  return ending.error === 'TransactionCanceledException'
    ? utf8Text(ending.body).includes('"Code":"ResourceNotFound"')
    : ending.error === 'ResourceNotFoundException';
}

/** Whether the whole call has succeeded or failed its condition. */
function isFinal(ending: Ending): boolean {
  if (!isAnswered(ending)) return false;
  return ending.error
    ? FINAL_ERRORS.has(ending.error)
    : !/"PutRequest"|"Error"/.test(utf8Text(ending.body));
}
