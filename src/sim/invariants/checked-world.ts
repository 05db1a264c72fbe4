import type { Machine } from '../machine.ts';
import type { VirtualTime } from '../virtual-time.ts';

/** The part of a `World` that its own checks read. */
export interface CheckedWorld {
  readonly time: VirtualTime;
  readonly machines: readonly Machine[];
  readonly isReady: boolean;
  machine(name: string): Machine;
}
