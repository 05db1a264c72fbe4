import { createHash } from 'node:crypto';
import { createReadStream, existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { readUserFile } from '../../../platform/system/index.ts';
import { tryParseJson } from '../../client/index.ts';
import {
  type Bytes,
  type DataFile,
  dataFilesIn,
  FormatError,
  objectsOf,
} from '../../formats/index.ts';
import { RUNS } from '../feed.ts';
import { readExactly, Scratch } from '../files.ts';

const LIST = 'manifest-files.json';
const SUMMARY = 'manifest-summary.json';
const PIPELINE_LIST = 'manifest';
/** Spark and pyarrow write these files beside those with rows. */
const BESIDE_PARQUET = ['_SUCCESS', '_metadata', '_common_metadata'];
/** A manifest has a line for each of at most some thousand files. */
const PIPELINE_LIST_BYTES_MAX = 16 * 1024 * 1024;

/** A file to import. It can be read several times. */
export interface Source {
  readonly name: string;
  readonly size: number;
  /** Its entry in the manifest of its export. */
  readonly listed?: DataFile;
  /** It changes with the contents. */
  version(): string;
  bytes(): Bytes;
  read(position: number, length: number): Promise<Uint8Array>;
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
    .filter((name) => !name.startsWith('.') && !BESIDE_PARQUET.includes(name))
    .sort();
  if ([LIST, SUMMARY, '_started'].some((name) => entries.includes(name)))
    return sourcesOfExport(directory);
  if (entries.includes(RUNS))
    throw new Error(`${directory} is a feed, and only full exports can be imported`);
  // This is a table of dynamodump.
  if (entries.join() === 'data,schema.json' && statSync(join(directory, 'data')).isDirectory())
    return sourcesIn(join(directory, 'data'));
  const ofPipeline = entries.includes(PIPELINE_LIST) && sourcesOfPipeline(directory);
  if (ofPipeline) return ofPipeline;
  const paths = entries.map((name) => join(directory, name));
  const inner = paths.filter((path) => statSync(path).isDirectory());
  // An export lies in PREFIX/AWSDynamoDB/ID.
  if (paths.length === 1 && inner[0] !== undefined) return sourcesIn(inner[0]);
  // The files of a partitioned Parquet table lie in folders such as year=2026.
  if (
    inner.length > 0 &&
    paths.every((path) => inner.includes(path) && basename(path).includes('='))
  )
    return inner.flatMap(sourcesIn);
  if (inner.length > 0)
    throw new Error(`${directory} has directories, such as ${inner[0]}: name one export, or files`);
  if (paths.length === 0) throw new Error(`there is no file in ${directory}`);
  return paths.map(fileAt);
}

function sourcesOfExport(directory: string): Source[] {
  const readManifest = (name: string) => {
    const path = join(directory, name);
    if (!existsSync(path))
      throw new Error(`the export ${directory} is not complete: it lacks ${name}`);
    return readUserFile(path);
  };
  try {
    return dataFilesIn(readManifest(LIST), readManifest(SUMMARY)).map((listed) => {
      const path = listedPath(directory, 'data', listed.dataFileS3Key);
      return { ...fileAt(path), listed, bytes: () => checked(createReadStream(path), listed) };
    });
  } catch (error) {
    throw error instanceof FormatError ? error.in(directory) : error;
  }
}

/** The files of an export of Data Pipeline. Undefined: the directory's manifest is something else. */
function sourcesOfPipeline(directory: string): Source[] | undefined {
  const path = join(directory, PIPELINE_LIST);
  const stats = statSync(path);
  if (!stats.isFile() || stats.size > PIPELINE_LIST_BYTES_MAX) return undefined;
  const { name, entries } = Object(tryParseJson(readFileSync(path, 'utf8')));
  if (name !== 'DynamoDB-export') return undefined;
  return objectsOf(entries).map(({ url }) => fileAt(listedPath(directory, '', String(url))));
}

/** Only the last part of the key is used, so that a manifest cannot lead outside its export. */
function listedPath(directory: string, folder: string, key: string): string {
  const path = join(directory, folder, basename(key));
  if (statSync(path, { throwIfNoEntry: false })?.isFile()) return path;
  throw new Error(`the export ${directory} is not complete: it lacks ${path}`);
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
    async read(position, length) {
      await using file = await open(path);
      return await readExactly(file, position, length);
    },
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
    read: (position, length) => scratch.read(position, length),
    close: () => scratch.close(),
  };
}
