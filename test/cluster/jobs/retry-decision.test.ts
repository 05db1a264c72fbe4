import { expect, test } from 'vitest';
import {
  LEADERSHIP_WAIT_MS,
  retryDecision,
} from '../../../src/cluster/jobs/indexes/retry-decision.ts';

const HOUR_MS = 3_600_000;
const USUAL = { failures: 3, isExpired: false, waitedMs: 0, workMs: 1_000, hasUnledParts: false };

test.each([
  ['resend', { failures: 1, isExpired: true, hasUnledParts: true, waitedMs: HOUR_MS }],
  ['pause', { failures: 2, isExpired: true }],
  ['pause', { failures: 2, waitedMs: HOUR_MS }],
  ['pause', { waitedMs: 1_000 }],
  ['give-up', { waitedMs: 1_001 }],
  ['pause', { waitedMs: HOUR_MS, workMs: HOUR_MS }],
  ['pause', { hasUnledParts: true, waitedMs: 500 }],
  ['drop-unled-parts', { hasUnledParts: true, waitedMs: 501 }],
  ['drop-unled-parts', { hasUnledParts: true, waitedMs: HOUR_MS }],
  ['pause', { hasUnledParts: true, waitedMs: LEADERSHIP_WAIT_MS, workMs: HOUR_MS }],
  ['drop-unled-parts', { hasUnledParts: true, waitedMs: LEADERSHIP_WAIT_MS + 1, workMs: HOUR_MS }],
])('a refused backfill decides to %s after %j', (decision, refusal) => {
  expect(retryDecision({ ...USUAL, ...refusal })).toBe(decision);
});
