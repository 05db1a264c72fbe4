import { appendFile, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { AuditFiles, verifyAuditLog } from '../../../src/server/audit/index.ts';
import { ScriptedLog } from './scripted-log.ts';

const BUDGET = 8_000;
let directory: string;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-audit-'));
});
afterEach(() => rm(directory, { recursive: true }));

const open = () => AuditFiles.open({ directory, node: 'n1', budgetBytes: BUDGET, onFull() {} });
const paths = async () => (await readdir(directory)).sort().map((name) => join(directory, name));
const whole = async () =>
  (await Promise.all((await paths()).map((path) => readFile(path, 'utf8')))).join('');
const faults = async (expected?: string) => (await verifyAuditLog(directory, expected)).faults;

async function write(files: AuditFiles, count: number): Promise<AuditFiles> {
  const records = Array.from({ length: count }, (_, n) =>
    JSON.stringify({ event: 'request', caller: 'änn', n }),
  );
  while (records.length > 0) records.splice(0, await files.append(records));
  return files;
}

test('[SEC-O1] the chain goes on across files and restarts, within the budget', async () => {
  for (let start = 0; start < 4; start++) {
    const { head } = await write(await open(), 25);
    expect(await verifyAuditLog(directory)).toMatchObject({ faults: [], last: head });
    expect(Buffer.byteLength(await whole())).toBeLessThanOrEqual(BUDGET);
  }
  expect((await verifyAuditLog(directory)).first).toBeGreaterThan(1);
  expect((await whole()).length).toBeGreaterThan(BUDGET * 0.7);
});

test('[SEC-O1] changed, removed, repeated and swapped records are found, and a missing file', async () => {
  await write(await open(), 20);
  const [, path = ''] = await paths();
  const [a = '', b = '', c = '', ...rest] = (await readFile(path, 'utf8')).split('\n');
  for (const lines of [
    [a, b.replace('änn', 'bob'), c],
    [a, c],
    [b, c],
    [a, b, b, c],
    [a, c, b],
    [a, b, '{}', c],
  ]) {
    await writeFile(path, [...lines, ...rest].join('\n'));
    expect((await faults())[0]).toMatch(/^audit-0000000002.jsonl:[123]: /);
  }
  await rm(path);
  expect(await faults()).toEqual([expect.stringContaining('comes after record')]);
});

test('[SEC-O1] a hash that was noted shows that the end was cut off', async () => {
  const { head } = await write(await open(), 10);
  expect(await faults(head.hash)).toEqual([]);
  await rm((await paths()).at(-1) ?? '');
  expect(await faults(head.hash)).toEqual([`no record has the hash ${head.hash}`]);
});

test.each([0, 30, 300])(
  '[SEC-O1] the chain goes on after a crash at byte %i of a file',
  async (kept) => {
    await write(await open(), 10);
    const path = (await paths()).at(-1) ?? '';
    await writeFile(path, (await readFile(path)).subarray(0, kept));
    expect(await faults()).toEqual([]);
    const { head, tornBytes } = await write(await open(), 10);
    expect(tornBytes > 0).toBe(kept > 0);
    expect(await verifyAuditLog(directory)).toMatchObject({ faults: [], first: 1, last: head });
  },
);

test('[SEC-O1] a write that has failed leaves nothing behind', async () => {
  const files = await write(await open(), 1);
  await appendFile((await paths())[0] ?? '', '{"seq":3,"eve');
  await write(files, 1);
  await rename(directory, `${directory}-away`);
  await expect(write(files, 1)).rejects.toThrow('ENOENT');
  await rename(`${directory}-away`, directory);
  await write(files, 1);
  expect(await faults()).toEqual([]);
  expect((await whole()).match(/"request"/g)).toHaveLength(3);
});

test.each(['full', 'stalled'] as const)(
  '[SEC-O1] on a %s disk memory is bounded, and lost records are counted',
  async (state) => {
    const scripted = new ScriptedLog(2_000);
    const { log, records } = scripted;
    scripted.disk = state;
    for (const event of ['minor', 'major']) {
      for (let i = 0; i < 100; i++) log.record({ event }, event === 'minor');
      await scripted.tick();
    }
    expect(log.waitingBytes).toBeLessThan(2_100);
    expect(log.isBehind).toBe(true);
    await scripted.mend();
    expect(log.isBehind).toBe(false);
    expect(records.at(-2)).toMatchObject({ event: 'major' });
    expect(records.at(-1)).toMatchObject({ event: 'lost', records: 200 - (records.length - 1) });
  },
);

test('[SEC-O1] the log is closed without a stalled disk, with a warning', async () => {
  const scripted = new ScriptedLog();
  scripted.disk = 'stalled';
  scripted.log.record({ event: 'request' });
  await Promise.all([scripted.log.close(), scripted.tick()]);
  expect(scripted.warnings).toEqual(['the audit log lacks its last 2 records']);
});
