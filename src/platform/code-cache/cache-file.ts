/**
 * The files of the cache, in a directory of the user among the temporary files. Each bundle has one for each build of Node.js:
 *
 *     CRC-32 of the rest, u32 · SHA-256 of the bundle · number of runs, u8 · V8's code
 */
import { createHash, randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';

const DIGEST_AT = 4;
const RUNS_AT = DIGEST_AT + 32;
const CODE_AT = RUNS_AT + 1;
/** The oldest files beyond this number are deleted. Each has a few MB. */
const FILES_MAX = 16;

export interface CachedCode {
  readonly code: Buffer;
  /** The number of processes that have added to it. */
  readonly runs: number;
}

/** Undefined unless there is a whole file for the bundle with this digest, and only this user can have written it. */
export function readCode(bundle: string, digest: Buffer): CachedCode | undefined {
  let file: number | undefined;
  try {
    const path = join(directory(), cacheFileName(bundle));
    file = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW);
    if (!isPrivate(fs.fstatSync(file))) return undefined;
    const bytes = fs.readFileSync(file);
    // V8 would run damaged code.
    if (bytes.readUInt32BE(0) !== crc32(bytes.subarray(DIGEST_AT))) return undefined;
    if (!digest.equals(bytes.subarray(DIGEST_AT, RUNS_AT))) return undefined;
    return { code: bytes.subarray(CODE_AT), runs: bytes.readUInt8(RUNS_AT) };
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) fs.closeSync(file);
  }
}

/** Replaces the file atomically. A failure only leaves the next start slower, so it is not reported. */
export function writeCode(bundle: string, digest: Buffer, { code, runs }: CachedCode): void {
  const bytes = Buffer.concat([Buffer.alloc(DIGEST_AT), digest, Buffer.of(runs), code]);
  bytes.writeUInt32BE(crc32(bytes.subarray(DIGEST_AT)));
  try {
    const parent = directory();
    const part = join(parent, `${randomUUID()}.part`);
    try {
      fs.writeFileSync(part, bytes, { flag: 'wx', mode: 0o600 });
      fs.renameSync(part, join(parent, cacheFileName(bundle)));
    } finally {
      fs.rmSync(part, { force: true });
    }
    const files = fs.readdirSync(parent).map((name) => join(parent, name));
    const ages = files.map((path) => ({ path, at: fs.lstatSync(path).mtimeMs }));
    for (const { path } of ages.sort((a, b) => b.at - a.at).slice(FILES_MAX)) fs.rmSync(path);
  } catch {}
}

/** Throws unless the directory is the user's alone. Windows has no such owners and modes, and so no cache. */
function directory(): string {
  if (!process.getuid) throw new Error('files have no owners here');
  const path = join(tmpdir(), `flotilla-code-${process.getuid()}`);
  // With `recursive`, this would create a missing TMPDIR, and never return where a file system refuses that with ENOENT, as /proc does.
  if (!fs.existsSync(path)) fs.mkdirSync(path, { mode: 0o700 });
  const status = fs.lstatSync(path);
  if (!status.isDirectory() || !isPrivate(status)) throw new Error(`${path} is not private`);
  return path;
}

function isPrivate({ uid, mode }: fs.Stats): boolean {
  return uid === process.getuid?.() && (mode & 0o077) === 0;
}

function cacheFileName(bundle: string): string {
  const parts = [bundle, process.execPath, process.version, process.arch];
  return createHash('sha256').update(parts.join('\0')).digest('hex').slice(0, 32);
}
