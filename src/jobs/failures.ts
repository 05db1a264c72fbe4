import { EngineDamagedError } from '../engine/index.ts';
import { InvariantError } from '../invariant/index.ts';
import { DiskError } from '../ports/index.ts';
import type { JobContext } from './job-context.ts';

export interface FailureOptions extends Pick<JobContext, 'notice'> {
  /** The same as `notice`, for something that the operator has to act on. */
  readonly warn?: (message: string) => void;
  /** Called with each error that a job survives. A simulation can end the run here. */
  readonly onBroken?: (error: unknown) => void;
  /** Ends the process. */
  readonly fatal: (error: unknown) => void;
}

const FATAL = [InvariantError, EngineDamagedError, DiskError];

/** Makes {@link JobContext.failed}. */
export function failureHandler(options: FailureOptions): JobContext['failed'] {
  const { notice, warn = notice, onBroken, fatal } = options;
  return (error) => {
    if (FATAL.some((kind) => error instanceof kind)) return fatal(error);
    warn(`background work has failed and will be tried again: ${String(error)}`);
    onBroken?.(error);
  };
}
