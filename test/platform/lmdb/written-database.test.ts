import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { open } from 'lmdb';
import { expect, onTestFinished, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes/index.ts';
import { ENVIRONMENT, RECORDS } from '../../../src/platform/lmdb/options.ts';
import type { ThreadDatabase } from '../../../src/platform/lmdb/thread-database.ts';
import { WrittenDatabase } from '../../../src/platform/lmdb/written-database.ts';
import type { Write } from '../../../src/storage/engine/index.ts';
import { packedWrites } from '../../storage/engine/packed-writes.ts';

test('stored commits reuse one buffer, and none repeats the writes of an earlier one', () => {
  const path = mkdtempSync(join(tmpdir(), 'flotilla-written-'));
  const root = open({ ...ENVIRONMENT, path }) as unknown as ThreadDatabase;
  const onDamage = (_: Uint8Array, reason: string) => expect.unreachable(reason);
  const database = new WrittenDatabase(root, path, onDamage, () => false);
  onTestFinished(async () => {
    await database.close();
    rmSync(path, { recursive: true });
  });
  const items = Array.from({ length: 128 }, (_, i) => utf8(`item ${1000 + i}`));
  const pieces = items.map((key, i) => ({
    key: utf8(`piece ${1000 + i}`),
    value: packedWrites({ key, value: new Uint8Array(8000) }),
  }));
  const keys = pieces.map(({ key }) => key);
  const write = (writes: Write[]) =>
    database.transaction(() => database.writeChunk(packedWrites(...writes)));
  write(pieces);
  database.transaction(() => database.writeStored(keys));

  const before = process.memoryUsage().arrayBuffers;
  database.transaction(() => database.writeStored(keys));
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(256 * 1024);

  write(items.map((key) => ({ key, value: undefined })));
  database.transaction(() => database.writeStored(keys.slice(0, 2)));
  const records = root.openDB(RECORDS);
  expect(items.filter((key) => records.getBinaryFast(key))).toEqual(items.slice(0, 2));
});
