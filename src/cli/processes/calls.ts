export type CallMessage =
  | {
      readonly kind: 'call';
      readonly id: number;
      readonly name: string;
      readonly values: unknown[];
    }
  | { readonly kind: 'returned'; readonly id: number; readonly value: unknown }
  | { readonly kind: 'threw'; readonly id: number; readonly message: string };

type Functions<T> = { [Name in keyof T]: (...values: never[]) => Promise<unknown> };

/** Calls of functions between two processes, in both directions. */
export class Calls<Own extends Functions<Own>, Other extends Functions<Other>> {
  readonly #send: (message: CallMessage) => void;
  readonly #own: Own;
  readonly #inFlight = new Map<
    number,
    { resolve(value: never): void; reject(error: Error): void }
  >();
  #lastId = 0;
  #isClosed = false;

  constructor(send: (message: CallMessage) => void, own: Own) {
    this.#send = send;
    this.#own = own;
  }

  call<Name extends keyof Other & string>(
    name: Name,
    ...values: Parameters<Other[Name]>
  ): Promise<Awaited<ReturnType<Other[Name]>>> {
    return new Promise((resolve, reject) => {
      const id = ++this.#lastId;
      this.#inFlight.set(id, { resolve, reject });
      if (this.#isClosed) this.close();
      else this.#send({ kind: 'call', id, name, values });
    });
  }

  onMessage(message: CallMessage): void {
    const { id } = message;
    if (message.kind === 'call') {
      this.#own[message.name as keyof Own](...(message.values as never[])).then(
        (value) => this.#send({ kind: 'returned', id, value }),
        (error: unknown) => this.#send({ kind: 'threw', id, message: String(error) }),
      );
      return;
    }
    const call = this.#inFlight.get(id);
    this.#inFlight.delete(id);
    if (message.kind === 'returned') call?.resolve(message.value as never);
    else call?.reject(new Error(message.message));
  }

  /** The other process has exited, so that all calls reject. */
  close(): void {
    this.#isClosed = true;
    for (const { reject } of this.#inFlight.values()) reject(new Error('the process has ended'));
    this.#inFlight.clear();
  }
}
