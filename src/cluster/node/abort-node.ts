import type { NodeOptions } from './options.ts';
import { StartError } from './records/start-error.ts';

/** Stops the node. A `StartError` is reported to the operator as a refusal, and any other error as fatal. */
export function abortNode({ refuse, fatal }: NodeOptions, error: unknown): void {
  if (error instanceof StartError) refuse(error.message);
  else fatal(error);
}
