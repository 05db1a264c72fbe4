import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { pods } from './kubernetes.ts';
import type { Load } from './load.ts';

export interface Allowance {
  /** The number of pods that may be unready at a time, among those that were ready at the start or have become so. The default is 1. */
  readonly down?: number;
  /** Whether writes may fail. None may ever be lost. */
  readonly failures?: boolean;
}

const WATCH_MS = 250;

/** Carries out a task of an operator beside the load, and judges what the clients and Kubernetes have seen of it. */
export async function task(
  title: string,
  load: Load,
  work: () => Promise<unknown>,
  { down = 1, failures: mayFail = false }: Allowance = {},
): Promise<void> {
  const began = performance.now();
  const wereReady = new Set<string>();
  let [isOver, mostDown] = [false, [] as string[]];
  const watching = (async () => {
    for (; !isOver; await pause(WATCH_MS)) {
      const all = await pods();
      for (const { name, isReady } of all) if (isReady) wereReady.add(name);
      const unready = all.filter(({ name, isReady }) => !isReady && wereReady.has(name));
      if (unready.length > mostDown.length) mostDown = unready.map(({ name }) => name);
    }
  })();
  try {
    await work();
  } finally {
    isOver = true;
    await watching;
  }
  const { writes, slowestMs, failures } = load.takeTally();
  const seconds = Math.round((performance.now() - began) / 1000);
  console.log(
    `  ${title}: ${seconds} s, ${writes} writes, ${failures.length} failed, the slowest took ${Math.round(slowestMs)} ms`,
  );
  assert(mostDown.length <= down, `these pods were down together: ${mostDown.join(', ')}`);
  if (!mayFail) assert.deepEqual(failures, [], 'writes have failed');
  await load.assertNothingIsLost();
}
