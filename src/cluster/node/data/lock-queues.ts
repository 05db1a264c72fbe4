import type { Trace } from '../../../base/monitor/index.ts';
import { type Attempt, type DataCommand, isLockedResult } from '../../../state/store/index.ts';
import type { Replica } from '../../group/index.ts';
import type { DataReplica } from '../hosting/replicas.ts';
import { type LockCounts, LockQueue, type LockQueueOptions, type Reply } from './lock-queue.ts';
import type { Proposer } from './proposer.ts';

type Settings = Pick<LockQueueOptions, 'clock' | 'buggify' | 'bytesMax'>;

/** Passes requests through the lock queues of their replicas. A replica gets its queue when it first meets a transaction. */
export class LockQueues {
  readonly counts: LockCounts = { waits: 0, conflicts: 0 };
  onObstacle: (attempt: Attempt) => void = () => {};
  readonly #queues = new WeakMap<Replica, LockQueue>();
  readonly #proposer: Pick<Proposer, 'propose'>;
  readonly #settings: Settings;

  /** `bytesMax` bounds the requests that wait in one group. */
  constructor(proposer: Pick<Proposer, 'propose'>, settings: Settings) {
    this.#proposer = proposer;
    this.#settings = settings;
  }

  /** Proposes a command in its turn. `bytes` is its encoded form, which the caller must not reuse. */
  propose(
    held: DataReplica,
    bytes: Uint8Array,
    command: DataCommand,
    reply: Reply,
    trace?: Trace,
  ): void {
    if (command.kind === 'prepare') this.queueOf(held).prepare(bytes, command, reply, trace);
    else if (command.kind === 'settle') this.queueOf(held).settle(bytes, command, reply);
    else if (command.kind !== 'write') this.#proposer.propose(held, bytes, command, reply, trace);
    else {
      const unlessLocked: Reply = (answer) => {
        if (answer.kind !== 'result' || !isLockedResult(answer.result)) reply(answer);
        else this.queueOf(held).write(bytes, command, reply, trace);
      };
      this.#proposer.propose(held, bytes, command, unlessLocked, trace);
    }
  }

  queueOf(held: DataReplica): LockQueue {
    const { replica, machine } = held;
    return this.#queues.getOrInsertComputed(
      replica,
      () =>
        new LockQueue({
          ...this.#settings,
          ledger: machine.ledger,
          answersFor: (place) => machine.answersFor(place),
          replica,
          counts: this.counts,
          propose: (...proposal) => this.#proposer.propose(held, ...proposal),
          onObstacle: (attempt) => this.onObstacle(attempt),
        }),
    );
  }
}
