/**
 * The program behind a modelled volume. It is a FUSE server for a single file, whose bytes are those of an image. It serves one request at a
 * time, so that reads and writes share one queue and one limit. The structures are those of `linux/fuse.h`.
 */
import { execFileSync } from 'node:child_process';
import { fstatSync, openSync, readFileSync, readSync, writeSync, writevSync } from 'node:fs';
import { constants, setPriority } from 'node:os';

const OPCODE = { getattr: 3, open: 14, read: 15, write: 16, statfs: 17, init: 26 };
/** FORGET, INTERRUPT and BATCH_FORGET get no response. */
const UNANSWERED = new Set([2, 36, 42]);
const HEADER_BYTES = 40;
const WRITE_HEADER_BYTES = 40;
const REQUEST_BYTES_MAX = 1024 * 1024;
const BIG_WRITES = 1 << 5;
const MAX_PAGES = 1 << 22;
const OPEN_DIRECT_IO = 1;
/** The throughput of an ordinary volume, which is 125 MiB a second. */
const BYTES_PER_MS = (125 * 1024 * 1024) / 1000;
/** Unused time is saved up for this long, so that the volume reaches its rate although this process wakes up late. */
const BURST_MS = 2;
const LIMIT_POLL_MS = 100;

const [imagePath = '', mountPoint = '', limitPath = ''] = process.argv.slice(2);
const image = openSync(imagePath, 'r+');
const fuse = openSync('/dev/fuse', 'r+');
const request = Buffer.alloc(2 * REQUEST_BYTES_MAX);
const data = Buffer.alloc(REQUEST_BYTES_MAX);
const header = Buffer.alloc(16);
const sleeper = new Int32Array(new SharedArrayBuffer(4));
const limit = { perSecond: 0, readAt: Number.NEGATIVE_INFINITY };
let freeAt = 0;

/** Waits until the volume may serve a request of this size. A limit of 0 means none. */
function awaitTurn(bytes: number): void {
  const now = performance.now();
  if (now - limit.readAt > LIMIT_POLL_MS) {
    limit.perSecond = Number(readFileSync(limitPath, 'utf8'));
    limit.readAt = now;
  }
  if (limit.perSecond === 0) return;
  const beginsAt = Math.max(freeAt, now - BURST_MS);
  freeAt = beginsAt + Math.max(1000 / limit.perSecond, bytes / BYTES_PER_MS);
  if (beginsAt > now) Atomics.wait(sleeper, 0, 0, beginsAt - now);
}

function struct(bytes: number, wordsByOffset: Readonly<Record<number, number>> = {}): Buffer {
  const result = Buffer.alloc(bytes);
  for (const [offset, word] of Object.entries(wordsByOffset))
    result.writeUInt32LE(word, Number(offset));
  return result;
}

/** Returns undefined for an operation that is not implemented. */
function respondTo(opcode: number): Buffer | undefined {
  if (opcode === OPCODE.read || opcode === OPCODE.write) {
    const position = Number(request.readBigUInt64LE(HEADER_BYTES + 8));
    const bytes = request.readUInt32LE(HEADER_BYTES + 16);
    awaitTurn(bytes);
    if (opcode === OPCODE.read) return data.subarray(0, readSync(image, data, 0, bytes, position));
    data.writeBigUInt64LE(
      BigInt(writeSync(image, request, HEADER_BYTES + WRITE_HEADER_BYTES, bytes, position)),
    );
    return data.subarray(0, 8);
  }
  if (opcode === OPCODE.init) {
    const pages = REQUEST_BYTES_MAX / 4096;
    return struct(64, {
      0: 7,
      4: 31,
      12: BIG_WRITES | MAX_PAGES,
      20: REQUEST_BYTES_MAX,
      28: pages,
    });
  }
  if (opcode === OPCODE.getattr) {
    const attributes = struct(104, { 0: 86_400, 16: 1, 76: 0o100600, 80: 1 });
    attributes.writeBigUInt64LE(fstatSync(image, { bigint: true }).size, 24);
    return attributes;
  }
  if (opcode === OPCODE.open) return struct(16, { 8: OPEN_DIRECT_IO });
  return opcode === OPCODE.statfs ? struct(80) : undefined;
}

// A real volume does not wait for the processors of its machine.
setPriority(constants.priority.PRIORITY_HIGHEST);
const options = 'fd=3,rootmode=100000,user_id=0,group_id=0';
execFileSync('mount', ['-i', '-c', '-t', 'fuse', '-o', options, 'volume', mountPoint], {
  stdio: ['ignore', 'ignore', 'inherit', fuse],
});
writeSync(1, 'mounted\n');
for (;;) {
  readSync(fuse, request, 0, request.length, null);
  const opcode = request.readUInt32LE(4);
  if (UNANSWERED.has(opcode)) continue;
  const body = respondTo(opcode);
  header.writeUInt32LE(header.length + (body?.length ?? 0), 0);
  header.writeInt32LE(body ? 0 : -constants.errno.ENOSYS, 4);
  request.copy(header, 8, 8, 16);
  writevSync(fuse, body ? [header, body] : [header]);
}
