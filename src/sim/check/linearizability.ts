/**
 * Checks whether a history is linearizable. This is the case if its operations can be put into one order in which each takes effect
 * between its call and its return, and a model gives the same responses. The algorithm is that of Wing and Gong, "Testing and
 * Verifying Concurrent Objects" (1993), and remembers visited states as in Lowe, "Testing for Linearizability" (2016).
 *
 * A history has the operations on one object. A history of many keys is checked key by key, since linearizability is a local
 * property (Herlihy and Wing, 1990, theorem 1).
 */

/** An operation of one client, and its result. */
export interface Operation<Input, Output> {
  readonly client: string;
  readonly input: Input;
  /** Undefined if the outcome is not known. The operation may have taken effect at any time after its call, or never. */
  readonly output: Output | undefined;
  /** A number that grows with time. Two operations may have the same number only if their order is not known. */
  readonly calledAt: number;
  /** Infinity if there was no response. */
  readonly returnedAt: number;
}

export interface Model<State, Input, Output> {
  readonly initial: State;
  /**
   * Returns the state after the operation, or undefined if this response is impossible in this state. Without a response, every
   * outcome is possible.
   */
  step(state: State, input: Input, output: Output | undefined): State | undefined;
  /** Returns a text that is equal for equal states and different for all others. */
  keyOf(state: State): string;
  /** Whether an operation with this response never changes the state, because it is a read or was refused. */
  isRead(input: Input, output: Output | undefined): boolean;
  print(input: Input, output: Output | undefined): string;
  /**
   * Makes the search faster. Returns whether a read with this response can still follow this state if no operation for which
   * `restarts` is true comes before it. Without this, the search may have to try all orders of concurrent writes.
   */
  leadsTo?(state: State, output: Output): boolean;
  restarts?(input: Input, output: Output): boolean;
  /**
   * Makes the search faster together with `leadsTo`. Set if only the responses of reads depend on the state. Then all states after
   * which no read of the history can follow are treated as one, since nothing depends on them any more.
   */
  readonly onlyReadsSee?: boolean;
}

export type CheckResult =
  | { readonly kind: 'linearizable'; readonly states: number }
  /** `window` shows a reader where the history breaks. */
  | { readonly kind: 'illegal'; readonly window: string }
  /** The search visited more states than allowed. This is not a success. */
  | { readonly kind: 'unknown'; readonly states: number };

/** Visiting this number of states takes one or two seconds. */
const STATES_MAX = 2_000_000;
const STATES_SHOWN_MAX = 20_000;
const WINDOW_OPERATIONS = 24;

/** Checks a history. `statesMax` limits the search. */
export function checkLinearizable<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: readonly Operation<Input, Output>[],
  statesMax = STATES_MAX,
): CheckResult {
  const operations = relevant(model, history);
  const found = search(model, operations, statesMax);
  if (found.kind !== 'illegal') return found;
  return { kind: 'illegal', window: describe(model, smallest(model, operations, statesMax)) };
}

/**
 * Returns the operations that matter, without reads that have no response. Operations with a response come first, in the order of their
 * calls, and then those without.
 */
function relevant<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: readonly Operation<Input, Output>[],
): Operation<Input, Output>[] {
  return history
    .filter(({ input, output }) => output !== undefined || !model.isRead(input, output))
    .toSorted(
      (a, b) =>
        Number(a.output === undefined) - Number(b.output === undefined) ||
        a.calledAt - b.calledAt ||
        a.returnedAt - b.returnedAt,
    );
}

type SearchResult<State> =
  | Exclude<CheckResult, { kind: 'illegal' }>
  /** The longest order that was found, as indexes of operations, and the state after it. */
  | { readonly kind: 'illegal'; readonly order: readonly number[]; readonly state: State };

/**
 * Searches for a valid order. Operations with a response come first in the list, then those without, each in the order of their
 * calls. The search continues with any operation that was called before the first return of the remaining ones and whose response
 * fits. If there is none, it goes back. In the end, operations without a response may remain, since they need not have taken effect.
 */
function search<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  statesMax: number,
): SearchResult<State> {
  const { length } = operations;
  let answered = operations.findIndex(({ output }) => output === undefined);
  if (answered < 0) answered = length;
  const isDone = new Uint8Array(length);
  const calledBy = (i: number, time: number) =>
    (operations[i] as Operation<Input, Output>).calledAt <= time;
  const visited = new Set<string>();
  const stateKey = keysOf(model, operations);
  const order: number[] = [];
  /** For each place in the order, whether no other operation needs to be tried there. */
  const forced: boolean[] = [];
  const states: State[] = [model.initial];
  let [bestOrder, bestState]: [readonly number[], State] = [[], model.initial];
  /** The first operation with a response that has no place yet. */
  let first = 0;
  /** All operations with a response from here on have no place yet. */
  let high = 0;
  /** The operation with which the search continues at this place. */
  let at = 0;
  for (;;) {
    while (first < answered && isDone[first]) first++;
    if (first === answered) return { kind: 'linearizable', states: visited.size };
    const firstReturn = firstReturnOf(operations, isDone, first, answered);
    const state = states.at(-1) as State;
    const goal = model.leadsTo && nextRead(model, operations, isDone, first, answered);
    const candidate = (i: number): State | undefined => {
      const { input, output } = operations[i] as Operation<Input, Output>;
      if (isDone[i]) return undefined;
      const after = model.step(state, input, output);
      const isLost = after !== undefined && goal !== undefined && !model.leadsTo?.(after, goal);
      return isLost ? undefined : after;
    };
    let next: State | undefined;
    let isForced = false;
    // An operation that never changes the state and fits now can be placed here, since nothing else depends on its place.
    for (let i = first; at <= first && i < answered && calledBy(i, firstReturn); i++) {
      const { input, output } = operations[i] as Operation<Input, Output>;
      if (!model.isRead(input, output) || candidate(i) === undefined) continue;
      [at, next, isForced] = [i, state, true];
      break;
    }
    for (at = Math.max(at, first); next === undefined && at < length; at++) {
      if (!calledBy(at, firstReturn)) {
        if (at >= answered) break;
        at = answered - 1; // No operation with an answer fits here, but one without an answer may.
        continue;
      }
      next = candidate(at);
      if (next !== undefined) break;
    }
    if (next !== undefined) {
      isDone[at] = 1;
      if (at < answered) high = Math.max(high, at + 1);
      const key = memoryKey(isDone, first, high, answered, stateKey(next));
      if (!visited.has(key)) {
        visited.add(key);
        if (visited.size > statesMax) return { kind: 'unknown', states: visited.size };
        order.push(at);
        forced.push(isForced);
        states.push(next);
        if (order.length > bestOrder.length) [bestOrder, bestState] = [[...order], next];
        at = 0;
        continue;
      }
      isDone[at] = 0;
      if (!isForced) {
        at++;
        continue;
      }
    }
    let last: number | undefined;
    do {
      last = order.pop();
      if (last === undefined) return { kind: 'illegal', order: bestOrder, state: bestState };
      states.pop();
      isDone[last] = 0;
      if (last < answered) first = Math.min(first, last);
    } while (forced.pop());
    at = last + 1;
  }
}

/** Returns a function that names states. States that make no difference any more get the same name. */
function keysOf<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
): (state: State) => string {
  const { keyOf, leadsTo, onlyReadsSee, isRead } = model;
  if (!onlyReadsSee || !leadsTo) return keyOf;
  const outputs = new Set<Output>();
  for (const { input, output } of operations) {
    if (output !== undefined && isRead(input, output)) outputs.add(output);
  }
  const known = new Map<string, string>();
  return (state) => {
    const key = keyOf(state);
    return known.getOrInsertComputed(key, () =>
      [...outputs].some((output) => leadsTo(state, output)) ? `=${key}` : '',
    );
  };
}

/**
 * Returns the response of the first read that has no place yet. Returns undefined if an operation that restarts the object may come
 * before it.
 */
function nextRead<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  isDone: Uint8Array,
  first: number,
  answered: number,
): Output | undefined {
  let read: Operation<Input, Output> | undefined;
  for (let i = first; i < answered; i++) {
    const operation = operations[i] as Operation<Input, Output>;
    if (read && operation.calledAt > read.returnedAt) break;
    if (isDone[i] || !model.isRead(operation.input, operation.output)) continue;
    if (!read || operation.returnedAt < read.returnedAt) read = operation;
  }
  if (!read) return undefined;
  const { returnedAt, output } = read;
  for (let i = first; i < operations.length; i++) {
    const operation = operations[i] as Operation<Input, Output>;
    if (operation.calledAt > returnedAt) {
      if (i >= answered) break;
      i = answered - 1;
      continue;
    }
    const restarts = output !== undefined && model.restarts?.(operation.input, output);
    if (!isDone[i] && restarts) return undefined;
  }
  return output;
}

function firstReturnOf(
  operations: readonly Operation<unknown, unknown>[],
  isDone: Uint8Array,
  first: number,
  answered: number,
): number {
  let least = Number.POSITIVE_INFINITY;
  for (let i = first; i < answered; i++) {
    const { calledAt, returnedAt } = operations[i] as Operation<unknown, unknown>;
    // Later operations were called after the earliest return, so they also return later.
    if (calledAt > least) break;
    if (!isDone[i] && returnedAt < least) least = returnedAt;
  }
  return least;
}

/** Identifies the operations that have a place, and the state. */
function memoryKey(
  isDone: Uint8Array,
  from: number,
  high: number,
  answered: number,
  state: string,
): string {
  let first = from;
  while (first < answered && isDone[first]) first++;
  let last = high;
  while (last > first && !isDone[last - 1]) last--;
  return `${first};${bits(isDone, first, last)};${bits(isDone, answered, isDone.length)};${state}`;
}

function bits(isDone: Uint8Array, from: number, to: number): string {
  let text = '';
  for (let i = from; i < to; ) {
    let word = 1;
    for (let n = 0; n < 30 && i < to; n++, i++) word = (word << 1) | (isDone[i] as number);
    text += word.toString(36);
  }
  return text;
}

/** Returns the shortest prefix of the history that is not linearizable, without the reads that are not needed to show this. */
function smallest<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  statesMax: number,
): readonly Operation<Input, Output>[] {
  const isIllegal = (part: readonly Operation<Input, Output>[]) =>
    search(model, part, statesMax).kind === 'illegal';
  const ends = operations.map(({ returnedAt }) => returnedAt).toSorted((a, b) => a - b);
  let [low, high] = [0, ends.length - 1];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isIllegal(until(model, operations, ends[middle] as number))) high = middle;
    else low = middle + 1;
  }
  let part = until(model, operations, ends[low] as number);
  for (let i = part.length - 1; i >= 0; i--) {
    const { input, output } = part[i] as Operation<Input, Output>;
    if (!model.isRead(input, output)) continue;
    const without = part.toSpliced(i, 1);
    if (isIllegal(without)) part = without;
  }
  return part;
}

/** Returns the history up to a moment. Operations that had not returned by then have no response. */
function until<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  end: number,
): Operation<Input, Output>[] {
  const part = operations
    .filter(({ calledAt }) => calledAt <= end)
    .map((operation) =>
      operation.returnedAt <= end
        ? operation
        : { ...operation, output: undefined, returnedAt: Number.POSITIVE_INFINITY },
    );
  return relevant(model, part);
}

/** Describes the last operations of a history that is not linearizable, with the longest valid order and the state after it. */
function describe<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
): string {
  // The order is searched without pruning, so that a reader can follow it. If this takes too long, pruning is used.
  const { initial, step, keyOf, isRead, print } = model;
  const plain = search({ initial, step, keyOf, isRead, print }, operations, STATES_SHOWN_MAX);
  const found = plain.kind === 'illegal' ? plain : search(model, operations, STATES_MAX);
  if (found.kind !== 'illegal') return 'no window';
  const place = new Map(found.order.map((index, i) => [index, i + 1]));
  const from = Math.max(0, operations.length - WINDOW_OPERATIONS);
  const byCall = operations.map((operation, i) => ({ operation, order: place.get(i) }));
  byCall.sort((a, b) => a.operation.calledAt - b.operation.calledAt);
  const lines = byCall.slice(from).map(({ operation, order }) => {
    const { client, input, output, calledAt, returnedAt } = operation;
    const when = `${calledAt.toFixed(1)} to ${returnedAt === Number.POSITIVE_INFINITY ? '?' : returnedAt.toFixed(1)}`;
    const fits = order === undefined ? 'does not fit' : `place ${order}`;
    return `  ${when.padEnd(24)} ${client.padEnd(10)} ${model.print(input, output)}   (${fits})`;
  });
  const before = from > 0 ? `  … ${from} operations before\n` : '';
  const state = model.keyOf(found.state);
  const shown = state.length > 200 ? `…${state.slice(-200)}` : state;
  return `${before}${lines.join('\n')}\n  the longest order that fits ends in the state ${JSON.stringify(shown)}`;
}
