/**
 * Checks that a history of transactions on lists is strictly serializable, by the method of Elle (Kingsbury and Alvaro, 2020). Every
 * element is appended once, so that the longest read of a list shows the order of all its versions. From this follows which transaction
 * must come before which. The history is strictly serializable if these dependencies and the order in time have no cycle.
 */

export type ListStep =
  | { readonly kind: 'append'; readonly list: string; readonly element: number }
  | { readonly kind: 'read'; readonly list: string; readonly elements: readonly number[] }
  /** A condition has held that the list has this length. */
  | { readonly kind: 'length'; readonly list: string; readonly length: number };

export interface ListTransaction {
  /** At most one for each list. */
  readonly steps: readonly ListStep[];
  readonly outcome: 'committed' | 'cancelled' | 'unknown';
  /** When the request was sent and answered, by any one clock. */
  readonly began: number;
  readonly ended: number;
}

type Orders = ReadonlyMap<string, readonly number[]>;

/** The elements of each list in their order: its longest read. */
export function ordersIn(history: readonly ListTransaction[]): Orders {
  const orders = new Map<string, readonly number[]>();
  for (const { steps } of history) {
    for (const step of steps) {
      if (step.kind !== 'read' || step.elements.length < (orders.get(step.list)?.length ?? 0))
        continue;
      orders.set(step.list, step.elements);
    }
  }
  return orders;
}

/** Returns the first anomaly in words, or undefined if there is none. */
export function anomalyIn(history: readonly ListTransaction[]): string | undefined {
  const orders = ordersIn(history);
  const isSeen = (step: ListStep) =>
    step.kind === 'append' && orders.get(step.list)?.includes(step.element);
  const done = history.filter(
    ({ outcome, steps }) => outcome === 'committed' || steps.some(isSeen),
  );
  const cancelled = done.find(({ outcome }) => outcome === 'cancelled');
  if (cancelled) return `a cancelled transaction took effect: ${formatTransaction(cancelled)}`;
  const writers = new Map<string, Map<number, number>>();
  for (const [i, { steps }] of done.entries()) {
    for (const step of steps) {
      if (step.kind !== 'append') continue;
      writers.set(step.list, (writers.get(step.list) ?? new Map()).set(step.element, i));
    }
  }
  const impossible = impossibleRead(done, orders, writers);
  if (impossible !== undefined) return impossible;
  const after = dependencies(done, orders, writers);
  addTime(done, after);
  const cycle = cycleIn(after)?.flatMap((node) => done[node] ?? []);
  return (
    cycle &&
    `each must come before the next, and the last before the first:\n${cycle.map(formatTransaction).join('\n')}`
  );
}

/** For each list and element, the number of the transaction that appended it. */
type Writers = ReadonlyMap<string, ReadonlyMap<number, number>>;

function impossibleRead(
  done: readonly ListTransaction[],
  orders: Orders,
  writers: Writers,
): string | undefined {
  for (const [list, order] of orders) {
    if (new Set(order).size < order.length) return `${list} has an element twice: ${order}`;
    const foreign = order.find((element) => !writers.get(list)?.has(element));
    if (foreign !== undefined) return `${list} has ${foreign}, which was never appended to it`;
  }
  for (const step of done.flatMap(({ steps }) => steps)) {
    const order = orders.get(step.list) ?? [];
    if (step.kind !== 'read' || step.elements.every((element, i) => element === order[i])) continue;
    return `${step.list} was read as ${step.elements} and as ${order}`;
  }
  return undefined;
}

/** For each transaction, those that must come after it. */
function dependencies(
  done: readonly ListTransaction[],
  orders: Orders,
  writers: Writers,
): number[][] {
  const after = done.map((): number[] => []);
  for (const [i, { steps }] of done.entries()) {
    for (const step of steps) {
      const order = orders.get(step.list) ?? [];
      const ofList = writers.get(step.list) ?? new Map<number, number>();
      const length = lengthBefore(step, order);
      const earlier = ofList.get(order[Math.min(length, order.length) - 1] ?? Number.NaN);
      if (earlier !== undefined) after[earlier]?.push(i);
      if (step.kind === 'append' || length > order.length) continue;
      // An element that no read has seen comes after all that were seen.
      const next =
        length < order.length
          ? order.slice(length, length + 1)
          : [...ofList.keys()].filter((element) => !order.includes(element));
      for (const element of next) after[i]?.push(ofList.get(element) as number);
    }
  }
  return after;
}

/** The length of the list that the step has met. */
function lengthBefore(step: ListStep, order: readonly number[]): number {
  if (step.kind !== 'append') return step.kind === 'read' ? step.elements.length : step.length;
  const position = order.indexOf(step.element);
  return position < 0 ? order.length : position;
}

/** Adds a chain of nodes, one for each response, so that the order in time needs no edge for each pair of transactions. */
function addTime(done: readonly ListTransaction[], after: number[][]): void {
  const events = done.flatMap(({ began, ended, outcome }, node) => [
    { at: began, isEnd: false, node },
    ...(outcome === 'committed' ? [{ at: ended, isEnd: true, node }] : []),
  ]);
  events.sort((a, b) => a.at - b.at || Number(a.isEnd) - Number(b.isEnd));
  let moment: number[] = [];
  for (const { isEnd, node } of events) {
    moment.push(isEnd ? after.length : node);
    if (!isEnd) continue;
    after[node]?.push(after.length);
    moment = [];
    after.push(moment);
  }
}

/** A depth-first search without recursion, since a path may have all transactions. */
function cycleIn(after: readonly (readonly number[])[]): number[] | undefined {
  const taken = new Uint32Array(after.length);
  const onPath = new Set<number>();
  for (const start of after.keys()) {
    const path = [start];
    for (let node = path.at(-1); node !== undefined; node = path.at(-1)) {
      const edge = taken[node] as number;
      const next = after[node]?.[edge];
      if (next === undefined) {
        onPath.delete(node);
        path.pop();
        continue;
      }
      taken[node] = edge + 1;
      if (onPath.add(node).has(next)) return path.slice(path.indexOf(next));
      path.push(next);
    }
  }
  return undefined;
}

function formatTransaction({ steps, outcome, began, ended }: ListTransaction): string {
  const texts = steps.map((step) => {
    if (step.kind === 'append') return `${step.list} += ${step.element}`;
    return step.kind === 'read'
      ? `${step.list} = [${step.elements}]`
      : `${step.list} has ${step.length}`;
  });
  return `  ${began} to ${ended}, ${outcome}: ${texts.join(', ')}`;
}
