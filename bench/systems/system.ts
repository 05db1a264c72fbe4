import type { ChildProcess } from 'node:child_process';
import { stop } from '../harness/processes.ts';
import type { Load } from '../harness/work.ts';
import type { Session } from '../load/driver.ts';

/** A running system under test. */
export interface System {
  readonly name: string;
  /** Its processes. */
  readonly pids: readonly number[];
  /** Writes every key once. */
  fill(): Promise<void>;
  /** Tries several settings in turns, and keeps the best one for the loads that follow. Returns a text that names it. */
  tune?(load: Load, turnMs: number): Promise<string>;
  connect(load: Load): Promise<Session>;
  /** Kills its processes. */
  stop(): Promise<void>;
}

/** The part of a system that does not depend on its protocol. */
export class Servers {
  readonly name: string;
  readonly pids: readonly number[];
  readonly #processes: readonly ChildProcess[];

  constructor(name: string, processes: readonly ChildProcess[]) {
    this.name = name;
    this.pids = processes.map(({ pid }) => pid ?? 0);
    this.#processes = processes;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map((child) => stop(child, 'SIGKILL')));
  }
}

/** Waits until `condition` holds. If it throws, it is tried again. By default, it throws after half a minute. */
export async function until(
  what: string,
  condition: () => Promise<boolean>,
  { attempts = 600, pauseMs = 50 } = {},
): Promise<void> {
  for (let tries = 0; tries < attempts; tries++) {
    if (await condition().catch(() => false)) return;
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
  throw new Error(`waited in vain until ${what}`);
}
