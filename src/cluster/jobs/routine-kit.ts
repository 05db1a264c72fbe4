import type { FileCodec, Pace } from '../../base/ports/index.ts';
import { type Caller, Pipeline } from '../../base/workers/index.ts';
import type { ItemFormats } from '../backups/index.ts';

// What the routines of all jobs have in common.

export interface RoutineTools {
  readonly codec: FileCodec;
  readonly formats: ItemFormats;
}

/** The call of a routine that runs by itself, instead of being fed or drained by its job. */
export interface PaceCalls {
  pace: Pace;
}

/** A job is this many slices ahead of its routine or behind it, which bridges the few milliseconds for which a worker waits for a core. */
export const SLICES_IN_FLIGHT = 8;
/** Files with items are about this many times as large as their compressed form. */
export const EXPANSION = 8;
/** A routine asks for the budget once for this many bytes. */
const PACED_BYTES = 256 * 1024;

/** A pace for pieces of any size. The routine works on while its last request waits. `end` pays for the rest. */
export function paceOf(job: Caller<PaceCalls>): Pace & { end(): Promise<unknown> } {
  const requests = new Pipeline<void>(2);
  let unpaid = 0;
  const pay = () => {
    const request = job.call('pace', unpaid);
    unpaid = 0;
    return requests.push(request);
  };
  const pace = async (bytes: number) => {
    unpaid += bytes;
    if (unpaid >= PACED_BYTES) await pay();
  };
  return Object.assign(pace, { end: () => pay().then(() => requests.drain()) });
}
