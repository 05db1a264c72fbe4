import type { Layout } from '../items.ts';
import type { SimRandom } from '../random.ts';
import type { Histories } from './histories.ts';
import type { Requests } from './requests.ts';

/** A client of a world, which repeats one operation. */
export interface Client {
  /** Executes one operation. Resolves when the client knows the outcome, or that it will never know it. */
  operate(random: SimRandom): Promise<void>;
}

/** A client with its name, which also names its random stream, and its operations per second. At the rate 0 it does not run. */
export type PacedClient = readonly [name: string, client: Client, perSecond: number];

/** The clients of one feature in a world, and their checks. A function that rejects has found a fault. */
export interface Workload {
  readonly clients: readonly PacedClient[];
  /** Ends the faults that the workload causes itself. */
  heal?(): void;
  /** Waits for the work that faults have delayed, and checks it. The clients have stopped, and shards may still move. */
  finish?(): Promise<unknown>;
  /** Reads the final state of a world at rest. */
  readAtRest?(): Promise<unknown>;
  /** Reads the final state after all other workloads have sent their last requests. */
  readLast?(): Promise<unknown>;
  /** Checks what must still hold long after the last request. It may take up to a day. */
  linger?(): Promise<unknown>;
  /** Returns the faults in the history, in words. */
  check?(): readonly string[];
  /** How often the events of interest have occurred. */
  counts?(): ReadonlyMap<string, number>;
}

/** The objects that clients of the same items share. */
export interface Shared {
  readonly requests: Requests;
  readonly histories: Histories;
  readonly layout: Layout;
  /** The number of items of each kind. */
  readonly keys: number;
  /** One in this many reads is eventually consistent. 0 means none. */
  readonly eventualOnceIn: number;
}

export function isConsistent({ eventualOnceIn }: Shared, random: SimRandom): boolean {
  return eventualOnceIn === 0 || !random.once(eventualOnceIn);
}
