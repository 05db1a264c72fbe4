/**
 * The checks of `flotilla doctor`, which the console shows, too.
 *
 * In: the status of a cluster, and for indexes a function that compares one slice. Out: findings, each with a remedy if it needs one.
 * Promised: a check changes nothing, and accepts the status of the previous release. A bundle has no secret and nothing of an item (O6).
 */

export { ABSENCES } from './absences.ts';
export {
  backupTroubles,
  failureText,
  isoTime,
  isRecent,
  waitText,
} from './backup-troubles.ts';
export { type Bundle, bundleOf, type Fetched } from './bundle.ts';
export { type CheckFinding, checkStatus, noMapFinding } from './check-status.ts';
export {
  CHECKS,
  type CheckName,
  type Finding,
  isHealthy,
  ok,
  problem,
  unknown,
} from './finding.ts';
export { type CompareSlice, checkIndex } from './index-checks.ts';
export { type Scan, type ScanPage, withKey } from './partition-checks.ts';
export { settledStatus } from './settled-status.ts';
