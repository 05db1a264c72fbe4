import type { AttemptOnTable } from '../../cluster/router/index.ts';
import type { CallReceipt } from '../../state/controller/index.ts';

/** One attempt of an operation that changes tables or backups. */
export class TableAttempt implements AttemptOnTable {
  readonly token: string;
  readonly attempt: number;
  completes: AttemptOnTable['completes'];
  #replay: ((receipt: CallReceipt) => Promise<Uint8Array>) | undefined;
  #receipt: CallReceipt | undefined;

  constructor(token: string, attempt: number) {
    this.token = token;
    this.attempt = attempt;
  }

  readonly onReceipt = (receipt: CallReceipt): void => {
    this.#receipt = receipt;
  };

  /** Asks for a receipt. `replay` makes the response from the receipt of another attempt. */
  replayWith(replay: (receipt: CallReceipt) => Promise<Uint8Array>): void {
    this.completes = {};
    this.#replay = replay;
  }

  get isRepeated(): boolean {
    return this.#receipt !== undefined;
  }

  /** The response of the attempt that has taken effect, if it is known to be another one. */
  replayed(): Promise<Uint8Array> | undefined {
    return this.#receipt && this.#replay?.(this.#receipt);
  }
}
