/**
 * `npx tsx bench/larger-than-memory.ts [--items 400000] [--memory 1024] [--seconds 10] [--data DIR]` measures reads of the engine when its
 * file is larger than the memory for it (`--memory`, in MiB). The items have 4 KB. It does the same with LMDB in its default settings,
 * which reads ahead. It needs Linux and root, because a control group limits the memory.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { open } from 'lmdb';
import { compareBytes } from '../src/base/bytes/index.ts';
import { openLmdb } from '../src/platform/lmdb/index.ts';
import { ENVIRONMENT, RECORDS } from '../src/platform/lmdb/options.ts';
import { enter, memoryGroup } from './harness/control-group.ts';
import { giveUp } from './harness/processes.ts';
import { makeDirectory } from './harness/settings.ts';
import { row } from './harness/tables.ts';

const MIB = 2 ** 20;
const VALUE = new Uint8Array(4096).fill(120);
const COMMIT_ITEMS = 1_000;
const RANGE_ITEMS = 20;
const DROP_CACHES = '/proc/sys/vm/drop_caches';

/** Reads one value, or some values from a key on. Returns the number of values. */
interface Reads {
  readonly get: (key: Uint8Array) => number;
  readonly range: (from: Uint8Array) => number;
  readonly close: () => Promise<void>;
}

const { values } = parseArgs({
  options: {
    items: { type: 'string', default: '400000' },
    memory: { type: 'string', default: '1024' },
    seconds: { type: 'string', default: '10' },
    data: { type: 'string', default: tmpdir() },
    /** How a child process reads. */
    by: { type: 'string' },
    group: { type: 'string', default: '' },
  },
});
const [items, memory, seconds] = [values.items, values.memory, values.seconds].map(Number) as [
  number,
  number,
  number,
];
if (![items, memory, seconds].every((count) => Number.isSafeInteger(count) && count > 0)) {
  giveUp('--items, --memory and --seconds are whole numbers');
}

if (values.by === undefined) await compare();
else await measure(values.by);

async function compare(): Promise<void> {
  const directory = makeDirectory(values.data);
  const group = memoryGroup('reads', memory * MIB);
  await fill(directory);
  const size = statSync(join(directory, 'data.mdb')).size / MIB;
  console.log(`a file of ${size.toFixed(0)} MiB, ${memory} MiB of memory for it\n`);
  row(['read by', 'what'], ['reads/s', 'p50 ms', 'p99 ms', 'KiB each']);
  for (const by of ['the engine', 'LMDB as it comes']) {
    writeFileSync(DROP_CACHES, '3');
    const own = ['--by', by, '--data', directory, '--group', group];
    const args = [...process.execArgv, import.meta.filename, ...process.argv.slice(2), ...own];
    const { status } = spawnSync(process.execPath, args, { stdio: 'inherit' });
    if (status !== 0) giveUp(`the reads by ${by} failed`);
  }
}

async function fill(directory: string): Promise<void> {
  const engine = await openLmdb(directory);
  for (let first = 0; first < items; first += COMMIT_ITEMS) {
    const length = Math.min(COMMIT_ITEMS, items - first);
    const keys = Array.from({ length }, (_, i) => keyOf(first + i)).sort(compareBytes);
    await engine.commit(keys.map((key) => ({ key, value: VALUE }))).durable;
  }
  await engine.close();
}

/** Makes a key that begins with a hash, like the keys of items. */
function keyOf(i: number): Uint8Array {
  return new Uint8Array(createHash('sha256').update(String(i)).digest().subarray(0, 16));
}

async function measure(by: string): Promise<void> {
  enter(values.group, process.pid);
  const reads = by === 'the engine' ? await throughEngine() : plain();
  for (const what of ['get', 'range'] as const) {
    const tooks: number[] = [];
    const before = readBytes();
    const until = performance.now() + 1000 * seconds;
    while (performance.now() < until) {
      const began = performance.now();
      const found = reads[what](keyOf(Math.floor(Math.random() * items)));
      tooks.push(performance.now() - began);
      if (found === 0) throw new Error('an item is not there');
    }
    const read = (readBytes() - before) / 1024 / tooks.length;
    tooks.sort((a, b) => a - b);
    const at = (part: number) => (tooks[Math.floor(part * tooks.length)] as number).toFixed(2);
    row(
      [by, what === 'get' ? 'one item' : `${RANGE_ITEMS} items`],
      [(tooks.length / seconds).toFixed(0), at(0.5), at(0.99), read.toFixed(0)],
    );
  }
  await reads.close();
}

function readBytes(): number {
  return Number(/^read_bytes: (\d+)/m.exec(readFileSync('/proc/self/io', 'utf8'))?.[1]);
}

async function throughEngine(): Promise<Reads> {
  const engine = await openLmdb(values.data);
  return {
    get: (key) => (engine.get(key) ? 1 : 0),
    range: (from) => {
      const cursor = engine.range({ from, to: new Uint8Array(17).fill(255) });
      let found = 0;
      while (found < RANGE_ITEMS && cursor.next()) found++;
      cursor.close();
      return found;
    },
    close: () => engine.close(),
  };
}

function plain(): Reads {
  const readingAhead = { ...ENVIRONMENT, noReadAhead: false };
  const root = open({ ...readingAhead, path: values.data });
  const records = root.openDB<Uint8Array, Uint8Array>(RECORDS);
  return {
    get: (key) => (records.get(key) ? 1 : 0),
    range: (start) => [...records.getRange({ start, limit: RANGE_ITEMS })].length,
    close: () => root.close(),
  };
}
