/**
 * The audit log of one node: lines of JSON in numbered files, each line with a hash that covers all earlier ones (docs/audit.md). This
 * is an adapter on Node.js. http/audited.ts decides what is recorded.
 *
 * `AuditLog.record` never waits and never throws. Memory and disk space are bounded, and records for which there was no room are
 * counted in the log itself. The chain continues across files, restarts and crashes (SEC-O1). The folder assumes that no other
 * process writes to the directory.
 */
export { AuditLog } from './audit-log.ts';
export { AuditFiles } from './files.ts';
export { missingHashText, type Verification, verifyAuditLog } from './verify.ts';
