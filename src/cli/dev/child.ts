import { TABLES_PENDING } from '../../tools/tables/index.ts';

/** The variable with which `flotilla dev` starts a node before the tables are there, and the message that says when they are. */
export const AWAITS_TABLES = 'FLOTILLA_DEV_AWAITS_TABLES';

/** In a node that waits for the tables of `flotilla dev`, returns a function that says why the node is not ready. */
export function tablesOfParent(): (() => string | undefined) | undefined {
  if (!process.send || !process.env[AWAITS_TABLES]) return undefined;
  let reason: string | undefined = TABLES_PENDING;
  process.once('message', (message) => {
    reason = undefined;
    process.send?.(message, undefined, undefined, () => {});
  });
  return () => reason;
}
