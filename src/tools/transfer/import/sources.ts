import { createHash } from 'node:crypto';
import { createReadStream, existsSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { readUserFile } from '../../../platform/system/index.ts';
import { type Bytes, type DataFile, dataFilesIn, FormatError } from '../../formats/index.ts';
import { Scratch } from '../files.ts';

const LIST = 'manifest-files.json';
const SUMMARY = 'manifest-summary.json';

/** A file to import. It can be read several times. */
export interface Source {
  readonly name: string;
  readonly size: number;
  /** Its entry in the manifest of its export. */
  readonly listed?: DataFile;
  /** It changes with the contents. */
  version(): string;
  bytes(): Bytes;
  close?(): Promise<void>;
}

/** The files that a path refers to: `-`, a file, a pipe, an export or its manifest, or a directory of files. */
export async function sourcesAt(path: string): Promise<Source[]> {
  if (path === '-') return [await copyOf('standard input', process.stdin)];
  const stats = statSync(path, { throwIfNoEntry: false });
  if (!stats) throw new Error(`there is no file ${path}`);
  if (stats.isDirectory()) return sourcesIn(path);
  if ([LIST, SUMMARY].includes(basename(path))) return sourcesOfExport(dirname(path));
  return [stats.isFile() ? fileAt(path) : await copyOf(path, createReadStream(path))];
}

function sourcesIn(directory: string): Source[] {
  const entries = readdirSync(directory)
    .filter((name) => !name.startsWith('.'))
    .sort();
  if ([LIST, SUMMARY, '_started'].some((name) => entries.includes(name)))
    return sourcesOfExport(directory);
  const paths = entries.map((name) => join(directory, name));
  const inner = paths.filter((path) => statSync(path).isDirectory());
  // An export lies in PREFIX/AWSDynamoDB/ID.
  if (paths.length === 1 && inner[0] !== undefined) return sourcesIn(inner[0]);
  if (inner.length > 0)
    throw new Error(`${directory} has directories, such as ${inner[0]}: name one export, or files`);
  if (paths.length === 0) throw new Error(`there is no file in ${directory}`);
  return paths.map(fileAt);
}

function sourcesOfExport(directory: string): Source[] {
  const textOf = (name: string) => {
    const path = join(directory, name);
    if (!existsSync(path))
      throw new Error(`the export ${directory} is not complete: it lacks ${name}`);
    return readUserFile(path);
  };
  try {
    return dataFilesIn(textOf(LIST), textOf(SUMMARY)).map((listed) => {
      // Only the last part of the key is used, so that a manifest cannot lead outside its export.
      const path = join(directory, 'data', basename(listed.dataFileS3Key));
      if (!statSync(path, { throwIfNoEntry: false })?.isFile())
        throw new Error(`the export ${directory} is not complete: it lacks ${path}`);
      return { ...fileAt(path), listed, bytes: () => checked(createReadStream(path), listed) };
    });
  } catch (error) {
    throw error instanceof FormatError ? error.in(directory) : error;
  }
}

async function* checked(bytes: Bytes, { md5Checksum }: DataFile): Bytes {
  const hash = createHash('md5');
  for await (const chunk of bytes) {
    hash.update(chunk);
    yield chunk;
  }
  if (hash.digest('base64') !== md5Checksum)
    throw new FormatError('its checksum is not that in the manifest');
}

function fileAt(path: string): Source {
  return {
    name: path,
    size: statSync(path).size,
    version() {
      const { size, mtimeMs } = statSync(path);
      return JSON.stringify([resolve(path), size, mtimeMs]);
    },
    bytes: () => createReadStream(path),
  };
}

/** A pipe can be read only once. */
async function copyOf(name: string, bytes: Bytes): Promise<Source> {
  const scratch = await Scratch.create();
  const hash = createHash('sha256');
  for await (const chunk of bytes) {
    hash.update(chunk);
    await scratch.append(chunk);
  }
  const digest = hash.digest('hex');
  return {
    name,
    size: scratch.size,
    version: () => digest,
    bytes: () => scratch.bytes(),
    close: () => scratch.close(),
  };
}
