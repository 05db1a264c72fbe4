import { sleep } from '../harness/proc.ts';
import { percentile } from '../harness/ratios.ts';
import type { Subject } from '../harness/rounds.ts';
import type { Player, Turn } from '../harness/turns.ts';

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

/** Each client sends its next request when it has a response. A request returns the number of its items, and throws if it fails. */
export async function closedLoop(
  clients: number,
  ms: number,
  request: (client: number) => Promise<number>,
): Promise<Turn> {
  const began = performance.now();
  const latenciesMs: number[] = [];
  let count = 0;
  await each(clients, clients, async (client) => {
    for (let sentAt = performance.now(); sentAt < began + ms; ) {
      const items = await request(client);
      const now = performance.now();
      count += items;
      latenciesMs.push(now - sentAt);
      sentAt = now;
    }
  });
  return { count, seconds: (performance.now() - began) / 1000, latenciesMs, failures: [] };
}

/** A closed loop of this process on the servers of a subject. */
export function loopOn(
  { name, pids }: Subject,
  clients: number,
  request: (client: number) => Promise<number>,
): Player {
  return { name, pids, takeTurn: (ms) => closedLoop(clients, ms, request) };
}

/** The same player, but with the latencies of a quiet client beside it. */
export function withNeighbour(player: Player, request: () => Promise<unknown>): Player {
  const takeTurn = async (ms: number) => {
    const turn = player.takeTurn(ms);
    const latenciesMs = await timesBeside(turn, request);
    return { ...(await turn), latenciesMs };
  };
  return { ...player, takeTurn };
}

/** The latencies of a quiet client, which sends about 200 requests a second without waiting for responses, until the load ends. */
export async function latenciesBeside(
  load: Promise<unknown>,
  request: () => Promise<unknown>,
): Promise<Record<string, number>> {
  const ms = await timesBeside(load, request);
  return { 'p50 ms': percentile(ms, 0.5), 'p99 ms': percentile(ms, 0.99) };
}

async function timesBeside(
  load: Promise<unknown>,
  request: () => Promise<unknown>,
): Promise<number[]> {
  const ended = load.then(() => true);
  const latencies: Promise<number>[] = [];
  do {
    const began = performance.now();
    latencies.push(request().then(() => performance.now() - began));
  } while (!(await Promise.race([ended, sleep(QUIET_INTERVAL_MS)])));
  return Promise.all(latencies);
}
