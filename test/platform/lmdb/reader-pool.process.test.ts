import { spawnSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openLmdb } from '../../../src/platform/lmdb/index.ts';
import { DATA_FILE } from '../../../src/platform/lmdb/options.ts';

let directory = '';

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-lmdb-'));
  const engine = await openLmdb(directory);
  await engine.commit([{ key: new Uint8Array(8), value: new Uint8Array(100) }]).durable;
  await engine.close();
});
afterAll(() => rm(directory, { recursive: true }));

/** Each program has a process of its own, since a fault would abort it. */
function run(body: string, before = '') {
  const program = `${before}
    const { ReaderPool } = await import('${new URL('../../../src/platform/lmdb/reader-pool.ts', import.meta.url)}');
    const open = () => new ReaderPool(${JSON.stringify(join(directory, DATA_FILE))}, console.error);
    const fetch = (pool) => new Promise((done) => pool.fetch(new Uint8Array(8), done));
    ${body}`;
  const options = ['--input-type=module', '-e', program];
  return spawnSync(process.execPath, options, { encoding: 'utf8', timeout: 60_000 });
}

test.each(['await Promise.all(pools.map((pool) => pool.close()))', 'process.exit()'])(
  '[E12] threads of many engines that are still starting end quietly on %s',
  (end) => {
    const body = `
      const pools = Array.from({ length: 16 }, open);
      await Promise.race(pools.map(fetch));
      ${end};`;
    expect(run(body)).toMatchObject({ status: 0, stderr: '' });
  },
);

test('[E12] a node that reads from the disk every two minutes does not start threads for ever', () => {
  const before = `
    import timers from 'node:timers';
    let timer;
    timers.setInterval = (fire, ms) => (timer = { fire, ms, passed: 0, unref: () => timer });
    timers.clearInterval = () => (timer = undefined);`;
  const body = `
    let threads = 0;
    process.on('worker', () => threads++);
    const pool = open();
    for (let seconds = 0; seconds < 3_600; seconds++) {
      if (seconds % 120 === 0) await fetch(pool);
      if (timer && (timer.passed += 1_000) % timer.ms === 0) timer.fire();
    }
    await pool.close();
    console.log(String(threads));`;
  expect(run(body, before)).toMatchObject({ status: 0, stdout: '3\n' });
});

test('[E12] threads that retire while jobs keep coming exit, and leave no job undone', () => {
  const body = `
    const { ReaderDemand } = await import('${new URL('../../../src/platform/lmdb/reader-demand.ts', import.meta.url)}');
    let [started, exited, wanted] = [0, 0, 3];
    ReaderDemand.prototype.exceeds = (threads) => threads < wanted;
    ReaderDemand.prototype.takeSurplus = (threads) => threads > wanted;
    process.on('worker', (thread) => (started++, thread.on('exit', () => exited++)));
    const pool = open();
    for (wanted of [3, 1, 3, 1]) {
      for (let i = 0; started - exited !== wanted; i++)
        await Promise.all(Array.from({ length: 1 + (i % 100) }, () => fetch(pool)));
    }
    console.log(started + ' ' + exited);
    await fetch(pool);
    await pool.close();`;
  expect(run(body)).toMatchObject({ status: 0, stderr: '', stdout: '5 4\n' });
});
