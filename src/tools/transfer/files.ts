import { randomUUID } from 'node:crypto';
import { type FileHandle, open, readFile, rename, unlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemErrorCode } from '../../platform/system/index.ts';
import type { Bytes } from '../formats/index.ts';

const CHUNK_BYTES = 65_536;
/** These files have the contents of items. */
export const PRIVATE = 0o600;

/** Adds the path to an error of the file system, which lacks it after a write. */
export function withPathInError<T>(path: string, work: Promise<T>): Promise<T> {
  return work.catch((error: Error) => {
    throw new Error(`cannot write ${path}: ${error.message}`, { cause: error });
  });
}

/** A write to a disk that is nearly full takes only a part. With the position null, it goes to the file's own. */
export async function writeAll(
  file: FileHandle,
  bytes: Uint8Array,
  position: number | null,
): Promise<void> {
  for (let done = 0; done < bytes.length; ) {
    const at = position === null ? null : position + done;
    done += (await file.write(bytes, done, bytes.length - done, at)).bytesWritten;
  }
}

export async function readExactly(
  file: FileHandle,
  position: number,
  length: number,
): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, position);
  if (bytesRead < length) throw new Error('a file is shorter than it was written');
  return buffer;
}

/** After a crash, the file has the old text or the new one. */
export function replaceFile(path: string, text: string): Promise<void> {
  const replace = async () => {
    await writeFile(`${path}.new`, text, { mode: PRIVATE, flush: true });
    await rename(`${path}.new`, path);
  };
  return withPathInError(path, replace());
}

/** Reads a file of progress, which must have this `format`. Undefined: there is none. */
export async function readSaved<Saved extends { readonly format: string }>(
  path: string,
  format: Saved['format'],
): Promise<Saved | undefined> {
  try {
    const saved = JSON.parse(await readFile(path, 'utf8')) as Saved | null;
    if (saved?.format === format) return saved;
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined;
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw new Error(`${path} is not in the format ${format}`);
}

/** A temporary file without a name, so that no end of the process leaves it behind. */
export class Scratch {
  size = 0;
  readonly #file: FileHandle;
  readonly #folder: string;

  private constructor(file: FileHandle, folder: string) {
    this.#file = file;
    this.#folder = folder;
  }

  static async create(folder = tmpdir()): Promise<Scratch> {
    const path = join(folder, `.flotilla-${randomUUID()}`);
    const file = await withPathInError(path, open(path, 'wx+', PRIVATE));
    await unlink(path);
    return new Scratch(file, folder);
  }

  /** Resolves with the position of the bytes. */
  async append(bytes: Uint8Array): Promise<number> {
    const position = this.size;
    this.size += bytes.length;
    await withPathInError(
      `a temporary file in ${this.#folder}`,
      writeAll(this.#file, bytes, position),
    );
    return position;
  }

  read(position: number, length: number): Promise<Buffer> {
    return readExactly(this.#file, position, length);
  }

  async *bytes(): Bytes {
    for (let at = 0; at < this.size; at += CHUNK_BYTES)
      yield await this.read(at, Math.min(CHUNK_BYTES, this.size - at));
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
