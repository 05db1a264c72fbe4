import { setFlagsFromString } from 'node:v8';

/**
 * Lets the heap grow to three times its live size between full collections, for a process that is nothing but a node. V8 chooses a factor
 * between 1.1 and 4 by the rate at which objects are allocated, but it also counts buffers against the limit. A node has a small heap and
 * many short-lived buffers, so that it would run a full collection twice a second, which takes a tenth of its processor time.
 */
export function spaceOutCollections(): void {
  const given = [...process.execArgv, process.env['NODE_OPTIONS'] ?? ''];
  if (given.some((option) => /heap.growing.percent/.test(option))) return;
  setFlagsFromString('--heap-growing-percent=200');
}
