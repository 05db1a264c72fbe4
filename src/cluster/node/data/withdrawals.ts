import type { Clock } from '../../../base/ports/index.ts';
import { REQUEST_TIMEOUT_MS } from '../../../base/timing/index.ts';
import type { AttemptId, DataCommand } from '../../../state/store/index.ts';

/** The commands that their routers have withdrawn. A leader does not propose them, in whichever of its queues they have waited (S11). */
export class WithdrawnCommands {
  readonly #clock: Clock;
  /** When each was withdrawn, oldest first. */
  readonly #times = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(id: AttemptId): void {
    this.#forgetOld();
    this.#times.set(attemptKey(id), this.#clock.monotonic());
  }

  has(command: DataCommand): boolean {
    if (this.#times.size === 0) return false;
    this.#forgetOld();
    if (command.kind === 'prepare') return this.#times.has(attemptKey(command.attempt));
    const isWrite = command.kind === 'write' || command.kind === 'write-batch';
    return isWrite && this.#times.has(attemptKey(command));
  }

  /** The state machine refuses a command whose request has timed out. */
  #forgetOld(): void {
    const oldest = this.#clock.monotonic() - REQUEST_TIMEOUT_MS;
    for (const [name, time] of this.#times) {
      if (time >= oldest) return;
      this.#times.delete(name);
    }
  }
}

function attemptKey({ router, sequence }: AttemptId): string {
  return `${router} ${sequence}`;
}
