import { checkLinearizable, type Model, type Operation } from '../check/linearizability.ts';
import {
  COUNTER,
  REGISTER,
  type RegisterInput,
  VERSIONED,
  type VersionedInput,
  type VersionedOutput,
} from '../check/models.ts';
import { type AnsweredBy, OwnWritesCheck } from '../check/own-writes.ts';
import { type Item, kindOf } from '../items.ts';

/** The place of a call or return in the order of all events. */
export type LogicalTime = number;

/** The call of an eventually consistent read, which may return any state that ever existed. */
const EVER: LogicalTime = 0;

/** The operations of all clients and their results, by key. They must be linearizable (D1, S1). */
export class Histories {
  readonly #registers = new History(REGISTER, ({ input, output }) =>
    input.kind === 'get' ? output?.slice(Math.max(0, output.lastIndexOf('('))) : input.value,
  );
  readonly #counters = new History(COUNTER, ({ output }) => output?.toString());
  readonly #versioned = new History(VERSIONED, ({ input, output }) =>
    input.kind === 'put' ? input.value : output?.kind === 'value' ? output.value : undefined,
  );
  /** Responses that are always wrong. */
  readonly #wrong: string[] = [];
  readonly #ownWrites = new OwnWritesCheck();
  #logicalTime = 0;
  #values = 0;

  nextTime(): LogicalTime {
    return ++this.#logicalTime;
  }

  /** Returns the logical time of a read that is called now. */
  calledAt(isConsistent: boolean): LogicalTime {
    return isConsistent ? this.nextTime() : EVER;
  }

  /** Returns a new number with each call. */
  uniqueNumber(): number {
    return ++this.#values;
  }

  isWrong(what: string): void {
    this.#wrong.push(what);
  }

  /** A read returned this item, or undefined if there was none. `by` is the process that answered, if there was a single response. */
  saw(
    client: string,
    key: string,
    item: Item | undefined,
    calledAt: LogicalTime,
    by?: AnsweredBy,
  ): void {
    const grows = kindOf(key) === 'counter' || kindOf(key) === 'versioned';
    const old = grows && by && this.#ownWrites.saw(key, numberOf(item), by);
    if (old) this.isWrong(old);
    const called = { client, calledAt, returnedAt: this.nextTime() };
    switch (kindOf(key)) {
      case 'register':
        this.#registers.add(key, {
          ...called,
          input: { kind: 'get' },
          output: registerValue(item),
        });
        break;
      case 'list': {
        const output = (item?.['l']?.L ?? []).map(({ S }) => S).join('');
        this.#registers.add(key, { ...called, input: { kind: 'get' }, output });
        break;
      }
      case 'counter': {
        const input = { kind: 'get', amount: 0 } as const;
        this.#counters.add(key, { ...called, input, output: numberOf(item) });
        break;
      }
      case 'versioned': {
        const output = {
          kind: 'value',
          value: registerValue(item),
          version: numberOf(item),
        } as const;
        this.#versioned.add(key, { ...called, input: { kind: 'get' }, output });
      }
    }
  }

  /** A register or a list was written. `isKnown` is false if it is not known whether the write took effect. */
  wrote(
    client: string,
    key: string,
    input: RegisterInput,
    isKnown: boolean,
    calledAt: LogicalTime,
  ): void {
    const output = isKnown ? '' : undefined;
    this.#registers.add(key, { ...this.#span(client, calledAt, isKnown), input, output });
  }

  /** `sum` is the response, or undefined if there was none. */
  added(
    client: string,
    key: string,
    amount: number,
    sum: number | undefined,
    calledAt: LogicalTime,
  ): void {
    const span = this.#span(client, calledAt, sum !== undefined);
    this.#counters.add(key, { ...span, input: { kind: 'add', amount }, output: sum });
  }

  /** `output` is undefined if there was no response. */
  replaced(
    client: string,
    key: string,
    input: VersionedInput,
    output: VersionedOutput | undefined,
    calledAt: LogicalTime,
  ): void {
    const span = this.#span(client, calledAt, output !== undefined);
    this.#versioned.add(key, { ...span, input, output });
  }

  /** A write was acknowledged with this number of a counter or version. */
  acknowledged(key: string, number: number, by: AnsweredBy): void {
    this.#ownWrites.wrote(key, number, by);
  }

  /** Returns the histories that are not linearizable, or that are too complex to check, in words. */
  faults(): string[] {
    return [
      ...this.#wrong,
      ...this.#registers.faults(withoutUnseen),
      ...this.#counters.faults(),
      ...this.#versioned.faults(),
    ];
  }

  #span(client: string, calledAt: LogicalTime, hasReturned: boolean) {
    const returnedAt = hasReturned ? this.nextTime() : Number.POSITIVE_INFINITY;
    return { client, calledAt, returnedAt };
  }
}

/** The histories of all keys with the same model. */
class History<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #markOf: (operation: Operation<Input, Output>) => string | undefined;
  readonly #operations = new Map<string, Operation<Input, Output>[]>();

  /**
   * `markOf` returns the same text for a read and for the write without which this read would be impossible. It returns "" or
   * undefined if no such write is known.
   */
  constructor(
    model: Model<State, Input, Output>,
    markOf: (operation: Operation<Input, Output>) => string | undefined,
  ) {
    this.#model = model;
    this.#markOf = markOf;
  }

  add(key: string, operation: Operation<Input, Output>): void {
    this.#operations.getOrInsert(key, []).push(operation);
  }

  faults(
    needed = (operations: readonly Operation<Input, Output>[]) => operations,
  ): readonly string[] {
    return [...this.#operations].flatMap(([key, operations]) => {
      const called = needed(this.#withCalls(operations));
      const result = checkLinearizable(this.#model, called);
      if (result.kind === 'illegal') return `[D1] ${key} is not linearizable:\n${result.window}`;
      return result.kind === 'unknown' ? `[D1] ${key}: too many states to tell` : [];
    });
  }

  /**
   * An eventually consistent read cannot return a state from before the call of the write whose value it returned. Adding this fact
   * makes the check much faster.
   */
  #withCalls(operations: readonly Operation<Input, Output>[]): Operation<Input, Output>[] {
    const calls = new Map<string, LogicalTime>();
    for (const operation of operations) {
      const mark = this.#markOf(operation);
      const isWrite = !this.#model.isRead(operation.input, operation.output);
      if (isWrite && mark) calls.set(mark, operation.calledAt);
    }
    return operations.map((operation) => {
      if (operation.calledAt !== EVER) return operation;
      const calledAt = calls.get(this.#markOf(operation) ?? '') ?? EVER;
      return calledAt < operation.returnedAt ? { ...operation, calledAt } : operation;
    });
  }
}

/**
 * Removes writes whose outcome is not known and whose value was never read. The rest of the history is linearizable with them only
 * if it is linearizable without them. There are many such writes if nodes fail.
 */
function withoutUnseen(
  history: readonly Operation<RegisterInput, string>[],
): Operation<RegisterInput, string>[] {
  const seen = history.flatMap(({ input, output }) =>
    input.kind === 'get' && output !== undefined ? output : [],
  );
  return history.filter(({ input, output }) => {
    if (output !== undefined || input.kind === 'get' || input.value === '') return true;
    const { value } = input;
    return seen.some((text) => text.includes(value));
  });
}

function registerValue(item: Item | undefined): string {
  return item?.['v']?.S ?? '';
}

function numberOf(item: Item | undefined): number {
  return Number(item?.['n']?.N ?? 0);
}
