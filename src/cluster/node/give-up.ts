import type { NodeOptions } from './options.ts';
import { StartError } from './records/start-error.ts';

/** Ends the node. A `StartError` is a message to the operator, and any other error a broken node. */
export function giveUp({ refuse, fatal }: NodeOptions, error: unknown): void {
  if (error instanceof StartError) refuse(error.message);
  else fatal(error);
}
