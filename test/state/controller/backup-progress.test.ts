import { expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import { backupProgressOf } from '../../../src/state/controller/index.ts';
import { ALL_HASHES, type HashRange } from '../../../src/state/item/index.ts';
import { formed } from './support.ts';

test('the time left of a backup is not estimated from small tables while the large one has no checkpoint', async () => {
  const controller = await formed();
  const { machine } = controller;
  const incarnations = machine.map.nodes.map(({ incarnation }) => incarnation);
  controller.apply({ kind: 'raise-level', level: NEWEST_LEVEL, incarnations });
  for (let i = 0; i < 20; i++) {
    controller.create(`t${i}`);
    controller.serve(`t${i}`);
  }
  const tables = machine.map.tables.map(({ id }) => id);
  const [large = 0, ...small] = tables;
  const job = {
    id: 'b',
    name: 'b',
    header: { name: 'h', bytes: 1, sha256: '' },
    isScheduled: false,
  };
  controller.apply({ kind: 'begin-backup', request: 'r', job, folder: 'f', tables, time: 0 });
  const cut = machine.map.backups?.jobs[0]?.cut ?? 0;
  controller.apply({ kind: 'backup-cut', cut, time: 0 });
  const sizes = Object.fromEntries(tables.map((id) => [id, id === large ? 200e6 : 10e3]));
  controller.apply({ kind: 'backup-sized', cut, sizes });
  const copy = (table: number, range: HashRange, bytes: number) => {
    const part = { ...range, files: [], items: 1, bytes, stamp: 0 };
    controller.apply({ kind: 'part-copied', table, copy: cut, part });
  };
  const paceAt = (now: number) => backupProgressOf(machine.map, now).backups[0]?.pace;

  for (const table of small) copy(table, ALL_HASHES, 10e3);
  expect(paceAt(4_000)).toBeUndefined();
  copy(large, { ...ALL_HASHES, hashEnd: '4000000000000000' }, 50e6);
  expect(paceAt(5_000)?.secondsLeft).toBe(15);
});
