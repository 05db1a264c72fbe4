import { CONTROLLER_GROUP } from '../../state/controller/index.ts';
import type { Machine } from '../machine.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import type { Operator } from './operator.ts';

/** The duration of a fault that ends by itself, in milliseconds. */
export const HOLD_MS = [100, 4_000] as const;

export type Way = readonly [from: string, to: string];

/** The objects and functions that a fault uses. */
export interface FaultContext {
  readonly world: World;
  readonly random: SimRandom;
  readonly machine: Machine;
  readonly name: string;
  /** Another machine. It is the same one if the world has only one. */
  readonly other: string;
  /** The names of all machines. */
  readonly names: readonly string[];
  /** The machine whose disk has lost accepted data, if there is one. */
  readonly damaged: string | undefined;
  readonly operator: Operator;
  /** Runs a function after a delay in milliseconds, unless the faults have ended by then. */
  later(ms: number, run: () => void): void;
  /** Calls `end` after a delay in milliseconds, or when the faults end. */
  until(ms: number, end: () => void): void;
  /** Keeps a machine from starting before this delay in milliseconds. By default, the delay is random. */
  startLater(name: string, ms?: number): void;
  /** Cuts the network in these directions for a time in milliseconds. By default, the time is random. */
  cut(ways: readonly Way[], ms?: number): void;
  /** Must be called when a fault happens that was delayed. */
  happened(): void;
}

/** Returns false if the fault cannot happen now, or will report by `happened` that it did. */
export type Fault = (context: FaultContext) => boolean;

export function both(a: string, b: string): readonly Way[] {
  return [
    [a, b],
    [b, a],
  ];
}

/** All ways from and to a machine. */
export function waysOf(world: World, name: string): readonly Way[] {
  return world.others(name).flatMap((other) => both(name, other));
}

/** Returns a random group of the world, which may be that of the controller. */
export function someGroup({ random, world }: FaultContext): number {
  const groups = world.map?.groups ?? [];
  return groups.length > 0 ? random.pick(groups).id : CONTROLLER_GROUP;
}
