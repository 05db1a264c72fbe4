import { expect, test } from 'vitest';
import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import { bundleOf } from '../../src/server/doctor/index.ts';
import { createTable, formedWorld, nodeOf } from '../support/world.ts';

const CANARY = 'canary';
const ERROR = `StoreError: ENOSPC: key ${CANARY}`;
const HASH = '0123456789abcdef';
const SEGMENT = 731_205;

/** Fills every member that may quote a key, and one that a later build might add. */
function poisoned(status: ClusterStatus): ClusterStatus {
  const range = { table: 't', shard: 1, group: 1, hashStart: HASH, hashEnd: '' };
  const failure = { time: 1, reason: ERROR };
  const job = { name: 'moves', running: 0, done: 0, failures: 1, bytes: 0 };
  return {
    ...status,
    ...{ later: { note: CANARY } },
    hotKeys: [{ table: 't', shard: 1, segment: SEGMENT, perSecond: 50 }],
    holes: [{ ...range, state: 'lost' }],
    largePartitions: [{ ...range, items: 1, bytes: 1, segment: SEGMENT, attributes: ['pk'] }],
    backups: {
      backups: [],
      restores: [],
      transfers: [],
      failures: [{ kind: 'backup', name: 'b', ...failure }],
      transferFailures: [{ kind: 'import', id: 'i', table: 't', ...failure }],
    },
    groups: status.groups.map((group) => ({
      ...group,
      stopped: { n1: ERROR, leader: ERROR },
      quarantined: { n2: ERROR, name: ERROR },
    })),
    nodes: status.nodes.map((node) => ({
      ...node,
      damage: [ERROR],
      vitals: node.vitals && {
        ...node.vitals,
        jobs: [{ ...job, lastError: { time: 1, message: ERROR } }],
        backupStore: {
          location: `s3://${CANARY}`,
          checkedAt: 1,
          writtenAt: 1,
          sees: [],
          error: ERROR,
        },
        archives: [{ table: 't', completeAt: 1, isRestorable: true, obstacle: ERROR }],
        damagedBackups: [{ id: 'b', problem: ERROR }],
        regions: [{ region: 'west', lagMs: 1, table: 't', trouble: ERROR }],
      },
    })),
  };
}

test('[O6] a bundle has no text of an error, no segment and no whole hash, and keeps the rest of the status', async () => {
  const world = await formedWorld(1);
  await createTable(world, 't');
  const node = nodeOf(world, 'n1');
  node.monitor.events.record('job-failed', 'a job has failed', { detail: ERROR });
  const status = await world.settle(node.status({}, SEES_ALL));
  const others = {
    events: { value: await world.settle(node.diagnostics.events({ limit: 100 })) },
    history: { failure: 'no answer' },
    profiles: { failure: 'no answer' },
  };
  const bundle = bundleOf({ ...others, status: { value: poisoned(status) } });
  const leaks = new RegExp(`.{60}(${CANARY}|${HASH}|${SEGMENT}|undefined)`, 'g');
  expect(JSON.stringify(bundle).match(leaks)).toBeNull();
  expect(bundle.events?.events.at(-1)?.detail).toBe('StoreError: ENOSPC: (left out)');
  expect(bundle.findings?.map(({ message }) => message).join()).toMatch(
    /cannot split.*\(left out\)/,
  );
  expect(bundle.missing).toEqual(['the history; the versions, options and metrics: no answer']);

  const untouched = bundleOf({ ...others, status: { value: status } }).status;
  expect({ ...untouched, tables: [] }).toEqual({ ...status, tables: [] });
});
