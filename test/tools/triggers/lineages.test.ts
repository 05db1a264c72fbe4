import { expect, test } from 'vitest';
import type { Trigger, TriggerOptions } from '../../../src/index.ts';
import { SimRandom } from '../../../src/sim/index.ts';
import { clientOn } from '../../../src/tools/client/index.ts';
import { checkpointsInMemory, startTriggerWith } from '../../../src/tools/triggers/index.ts';
import { seeds } from '../../support/seeds.ts';
import { type Change, ModelStream } from './model-stream.ts';

/** A trigger stores each checkpoint, `tail` has none and runs once, and `migrate` stores them now and then together with its spool. */
type Reader = 'trigger' | 'tail' | 'migrate';

/** What a reader keeps from one run to the next. */
interface Stored {
  readonly checkpoints: NonNullable<Parameters<typeof checkpointsInMemory>[0]>;
  /** The value of each item in the target of a migration. */
  target: Record<number, number>;
}

const ONCE = { pauseMsFirst: 0, pauseMsMax: 0, attemptsMax: 1 };
const RUNS = 5;
/** The number of events that happen during a run, after which the reader can catch up. */
const EVENTS_IN_RUN = 25;

/** One reader of a random stream. At each of its requests, deliveries and checkpoints, the stream may change and the reader may stop. */
class History {
  readonly faults: string[] = [];
  readonly #reader: Reader;
  readonly #random: SimRandom;
  readonly #stream: ModelStream;
  readonly #from: NonNullable<TriggerOptions['from']>;
  #stored: Stored = { checkpoints: { shards: {} }, target: {} };
  /** The changes that the reader does not ask for. Undefined: it has not started. */
  #unwanted: ReadonlySet<Change> | undefined;
  readonly #delivered = new Set<number>();
  #reportedAt = 0;

  constructor(reader: Reader, seed: number) {
    this.#reader = reader;
    this.#random = new SimRandom(seed, reader);
    this.#stream = new ModelStream(this.#random);
    for (let steps = this.#random.below(30); steps > 0; steps--) this.#stream.step();
    const time = new Date(1_000 * this.#random.below(this.#stream.tick() / 1_000));
    this.#from =
      reader === 'migrate' ? 'latest' : this.#random.pick(['oldest', 'latest', time, time]);
  }

  async play(): Promise<void> {
    for (let runs = this.#reader === 'tail' ? 1 : RUNS; runs > 0; runs--) {
      if (this.#random.once(2)) this.#stream.skipDay();
      await this.#run(runs > 1);
    }
    if (this.#reportedAt > 0 && !this.#stream.hasDeleted) this.faults.push('a false report');
  }

  async #run(mayStop: boolean): Promise<void> {
    const [random, stream] = [this.#random, this.#stream];
    const live = structuredClone(this.#stored);
    let trigger: Trigger | undefined;
    let events = EVENTS_IN_RUN;
    let isKilled = false;
    const store = () => {
      if (!isKilled) this.#stored = structuredClone(live);
    };
    const pass = () => {
      if (isKilled) throw new Error('killed');
      if (events > 0 && random.once(4)) {
        events--;
        if (random.once(12)) stream.skipDay();
        else stream.step();
      }
      if (this.#reader === 'migrate' && random.once(3)) store();
      if (!trigger || !mayStop || !random.once(20)) return;
      isKilled = random.once(2);
      void trigger.stop();
    };
    const send = async (target: string, text: string) => {
      pass();
      return stream.answer(target.replace(/.*\./, ''), JSON.parse(text));
    };
    const options: Omit<TriggerOptions, 'endpoint'> = {
      table: 'orders',
      from: this.#from,
      batchSize: 1 + random.below(3),
      handler: async ({ Records }) => {
        pass();
        // The other shards go on, and may be described again, while this call is in flight.
        if (random.once(3)) await new Promise(setImmediate);
        for (const { dynamodb } of isKilled ? [] : Records) {
          const [key, at] = [dynamodb.Keys['id']?.N, 1000 * dynamodb.ApproximateCreationDateTime];
          this.#deliver(Number(key), at);
          live.target[Number(key)] = at;
        }
      },
      notice: (message) => {
        if (!isKilled && message.includes('may be lost')) this.#reportedAt = stream.tick();
      },
    };
    const scan = () => {
      live.target = this.#source();
    };
    try {
      trigger = await startTriggerWith(options, {
        client: clientOn({ send }, ONCE),
        checkpoints: checkpointsInMemory(live.checkpoints, async () => {
          pass();
          if (this.#reader === 'trigger') store();
        }),
        onLoss: scan,
      });
    } catch (error) {
      if (!stream.isGone) this.faults.push(`the start fails: ${error}`);
      return;
    }
    if (!this.#unwanted) {
      this.#unwanted = new Set(stream.changes.filter((change) => this.#isBeforeStart(change)));
      scan();
      store();
    }
    const changes = [...stream.changes];
    if (
      await trigger.caughtUp().then(
        () => true,
        () => false,
      )
    ) {
      this.#expectDone(changes, 'the reader has caught up');
      events = 0;
      if (!mayStop) await trigger.caughtUp();
      if (!mayStop && this.#reader === 'migrate') this.#expectEqual(live.target);
    }
    await trigger.stop();
    store();
  }

  #isBeforeStart({ at, lostAt }: Change): boolean {
    const from = this.#from;
    if (from === 'oldest') return lostAt !== undefined;
    return from === 'latest' || at < from.getTime();
  }

  #deliver(key: number, at: number): void {
    const changes = this.#stream.changes.filter((change) => change.key === key);
    if (
      !this.#delivered.has(at) &&
      changes.some((one) => one.at > at && this.#delivered.has(one.at))
    )
      this.faults.push(`${at} is delivered after a later change of its item`);
    this.#delivered.add(at);
    this.#expectDone(
      changes.filter((change) => change.at < at),
      `${at} is delivered`,
    );
  }

  /** A report counts only for the records that were lost before it. */
  #expectDone(changes: readonly Change[], occasion: string): void {
    for (const change of changes) {
      const { at, lostAt = Number.POSITIVE_INFINITY } = change;
      if (this.#unwanted?.has(change) || this.#delivered.has(at) || lostAt < this.#reportedAt)
        continue;
      this.faults.push(`${occasion}, but ${at} is neither delivered nor reported as lost`);
    }
  }

  #source(): Stored['target'] {
    return Object.fromEntries(this.#stream.changes.map(({ key, at }) => [key, at]));
  }

  #expectEqual(target: Stored['target']): void {
    const [found, wanted] = [target, this.#source()].map((items) => JSON.stringify(items));
    if (found !== wanted) this.faults.push(`the target has ${found}, and the source ${wanted}`);
  }
}

test.each(['trigger', 'tail', 'migrate'] as const)(
  '[X5] %s gets each record in order or is told of its loss, in any lineage and wherever it stops',
  async (reader) => {
    // The readers pause after empty pages, so that all histories are played at once.
    const faults = await Promise.all(
      seeds(200).map(async (seed) => {
        const history = new History(reader, seed);
        await history.play();
        return history.faults.slice(0, 1).map((fault) => `seed ${seed}: ${fault}`);
      }),
    );
    expect(faults.flat()).toEqual([]);
  },
);

test.each([
  ['whose child is listed', 'b', []],
  ['whose child has expired, too', 'x', [expect.stringContaining('may be lost')]],
])(
  '[X5] continues from the checkpoint of 0.6.0 at the end of an expired shard %s',
  async (_, parent, wanted) => {
    const range = { StartingSequenceNumber: '1', EndingSequenceNumber: '2' };
    const Shards = [{ ShardId: 'y', ParentShardId: parent, SequenceNumberRange: range }];
    const output = {
      Streams: [{ StreamArn: 'arn' }],
      StreamStatus: 'DISABLED',
      Shards,
      ShardIterator: 'iterator',
    };
    const send = async () => ({ status: 200, text: JSON.stringify(output) });
    const saved = JSON.parse('{"start":{"streamArn":"arn"},"shards":{"b":{"kind":"end"}}}');
    const notices: string[] = [];
    const trigger = await startTriggerWith(
      { table: 'orders', handler() {}, notice: (message) => notices.push(message) },
      { client: clientOn({ send }, ONCE), checkpoints: checkpointsInMemory(saved) },
    );
    await trigger.caughtUp();
    await trigger.stop();
    expect([notices, saved.shards]).toEqual([wanted, { y: { kind: 'end' } }]);
  },
);
