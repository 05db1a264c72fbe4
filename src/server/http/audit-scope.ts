import type { AuditLog } from '../audit/index.ts';
import { errorReply } from './replies.ts';

/** `control` has refusals, administration and changes of tables. `writes` adds changes of items, and `all` adds reads. */
export type AuditScope = 'control' | 'writes' | 'all';

export interface Audit {
  readonly log: AuditLog;
  readonly scope: AuditScope;
  /** Whether operations that need a record are refused while the log is behind. */
  readonly isStrict: boolean;
  /** Whether records have the keys of items. */
  readonly hasKeys?: boolean | undefined;
}

export const AUDIT_BEHIND = errorReply(
  'ThrottlingException',
  'The audit log of this node cannot be written. Nothing was done: try again.',
);

export function includesScope({ scope }: Audit, needed: AuditScope): boolean {
  return scope === needed || scope === 'all' || needed === 'control';
}
