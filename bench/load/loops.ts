import { sleep } from '../harness/proc.ts';
import { percentile } from '../harness/ratios.ts';

const QUIET_INTERVAL_MS = 4;

/** Calls `work` with each number below `count`, with at most `atOnce` calls in flight. */
export async function each(
  count: number,
  atOnce: number,
  work: (i: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const worker = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
}

/** Each client sends its next request when it has a response. Returns the sum of the requests' results. */
export async function closedLoop(
  clients: number,
  seconds: number,
  request: () => Promise<number>,
): Promise<number> {
  const end = performance.now() + 1000 * seconds;
  let sum = 0;
  await each(clients, clients, async () => {
    while (performance.now() < end) {
      const count = await request();
      sum += count;
    }
  });
  return sum;
}

/** The latencies of a quiet client, which sends about 200 requests a second without waiting for responses, until the load ends. */
export async function latenciesBeside(
  load: Promise<unknown>,
  request: () => Promise<unknown>,
): Promise<Record<string, number>> {
  const ended = load.then(() => true);
  const latencies: Promise<number>[] = [];
  do {
    const began = performance.now();
    latencies.push(request().then(() => performance.now() - began));
  } while (!(await Promise.race([ended, sleep(QUIET_INTERVAL_MS)])));
  const ms = await Promise.all(latencies);
  return { 'p50 ms': percentile(ms, 0.5), 'p99 ms': percentile(ms, 0.99) };
}
