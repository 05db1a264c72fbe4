import type { Trace } from '../../../base/monitor/index.ts';
import type { Buggify, Clock } from '../../../base/ports/index.ts';
import { type Attempt, type DataCommand, isLockedResult } from '../../../state/store/index.ts';
import type { Replica } from '../../group/index.ts';
import type { DataReplica } from '../hosting/replicas.ts';
import { type LockCounts, LockQueue, type Reply } from './lock-queue.ts';
import type { Proposer } from './proposer.ts';

/** Passes requests through the lock queues of their replicas. A replica gets its queue when it first meets a transaction. */
export class LockQueues {
  readonly counts: LockCounts = { waits: 0, conflicts: 0 };
  onObstacle: (attempt: Attempt) => void = () => {};
  readonly #queues = new WeakMap<Replica, LockQueue>();
  readonly #clock: Clock;
  readonly #buggify: Buggify;
  readonly #proposer: Pick<Proposer, 'propose'>;
  readonly #bytesMax: number;

  /** `bytesMax` bounds the requests that wait in one group. */
  constructor(
    clock: Clock,
    buggify: Buggify,
    proposer: Pick<Proposer, 'propose'>,
    bytesMax: number,
  ) {
    this.#clock = clock;
    this.#buggify = buggify;
    this.#proposer = proposer;
    this.#bytesMax = bytesMax;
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
          ledger: machine.ledger,
          answersFor: (place) => machine.answersFor(place),
          replica,
          clock: this.#clock,
          buggify: this.#buggify,
          counts: this.counts,
          bytesMax: this.#bytesMax,
          propose: (...proposal) => this.#proposer.propose(held, ...proposal),
          onObstacle: (attempt) => this.onObstacle(attempt),
        }),
    );
  }
}
