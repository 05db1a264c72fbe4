import { createWriteStream, mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { each } from '../load/loops.ts';

const LINES_AT_ONCE = 500;
const CHUNK_BYTES = 2 ** 20;

export interface Input {
  readonly items: number;
  readonly objects: number;
}

/** Spreads lines over the gzipped objects of a folder, with flat memory. `lineAt` is called once for each position. */
export async function writeObjects(
  folder: string,
  { items, objects }: Input,
  lineAt: (position: number) => string,
  level = 6,
): Promise<void> {
  function* textOf(object: number): Generator<string> {
    const end = Math.floor(((object + 1) * items) / objects);
    for (let at = Math.floor((object * items) / objects); at < end; at += LINES_AT_ONCE) {
      const length = Math.min(LINES_AT_ONCE, end - at);
      yield Array.from({ length }, (_, i) => `${lineAt(at + i)}\n`).join('');
    }
  }
  mkdirSync(folder, { recursive: true });
  await each(objects, availableParallelism() + 1, (i) =>
    pipeline(
      textOf(i),
      createGzip({ level, chunkSize: CHUNK_BYTES }),
      createWriteStream(join(folder, `${i}.json.gz`)),
    ),
  );
}
