import { expect, test } from 'vitest';
import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { settledStatus } from '../../src/server/doctor/index.ts';

/** Resolves with the number of fetches. The last vitals stay. */
async function fetchesFor(...reports: readonly object[]): Promise<number> {
  let fetches = 0;
  const fetch = async () =>
    ({ nodes: [{ vitals: reports[fetches++] ?? reports.at(-1) }] }) as unknown as ClusterStatus;
  await settledStatus(fetch, async () => {});
  return fetches;
}

test('the doctor waits for a new leader to check the backups, but not for ever or for a store that fails', async () => {
  const unchecked = { backupsUnchecked: true, backupStore: { error: null } };
  expect(await fetchesFor({})).toBe(1);
  expect(await fetchesFor(unchecked, unchecked, {})).toBe(3);
  expect(await fetchesFor(unchecked)).toBe(21);
  expect(await fetchesFor({ ...unchecked, backupStore: { error: 'EIO' } })).toBe(1);
});
