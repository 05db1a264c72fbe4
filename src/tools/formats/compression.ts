import { pipeline } from 'node:stream';
import { createGunzip, createGzip, type Gunzip } from 'node:zlib';
import { ByteQueue } from './byte-queue.ts';
import { type Bytes, FormatError } from './rows.ts';
import { isZstd, unzstd } from './zstd.ts';

export type Compression = 'none' | 'gzip' | 'zstd';

/** Real data shrinks to a tenth or a fiftieth. A file of one repeated byte shrinks to a thousandth with gzip, and further with zstd. */
export const EXPANSION_MAX = 500;
/** The decompressed size that is allowed for any file, whatever its compression ratio. */
const FREE_BYTES = 32 * 1024 * 1024;
const CHUNK_BYTES = 65_536;
/** For zstd and the end of gzip. It is small, so that what was taken from the source is close to what was decompressed. */
const INPUT_BYTES = 4_096;
/** Each chunk of gzip's input or output is a round trip to another thread, which costs as much as inflating 30 KB. */
const INFLATED_BYTES = 4 * CHUNK_BYTES;
/** A stream that fails drops the output that waits in it, so that it must not work ahead of its reader. */
const INFLATER = { chunkSize: INFLATED_BYTES, highWaterMark: 1 };

/** With `detect`, the first bytes decide. */
export async function* decompress(
  bytes: Bytes,
  compression: Compression | 'detect',
  expansionMax = EXPANSION_MAX,
): AsyncGenerator<Uint8Array> {
  const queue = new ByteQueue(bytes);
  try {
    const kind = compression === 'detect' ? compressionOf(await queue.peek(4)) : compression;
    if (kind === 'none') return yield* queue.rest();
    let [taken, given] = [0, 0];
    const inflater = kind === 'gzip' ? createGunzip(INFLATER) : undefined;
    const counted = async function* () {
      for await (const chunk of inflater ? gzipInput(queue) : queue.rest(INPUT_BYTES)) {
        taken += chunk.length;
        yield chunk;
      }
    };
    const chunks = inflater ? gunzip(counted(), inflater, () => taken) : unzstd(counted());
    for await (const chunk of chunks) {
      given += chunk.length;
      if (given > FREE_BYTES + expansionMax * (inflater?.bytesWritten ?? taken)) {
        const reason = `it expands to more than ${expansionMax} times its size`;
        throw new FormatError(reason, undefined, 'expansion');
      }
      yield chunk;
    }
  } finally {
    await queue.close();
  }
}

function compressionOf(head: Uint8Array): Compression {
  if (head[0] === 0x1f && head[1] === 0x8b) return 'gzip';
  return isZstd(Buffer.from(head)) ? 'zstd' : 'none';
}

/** zlib drops the output of the chunk in which it finds a fault. The last one is therefore divided, since other data may follow good rows. */
async function* gzipInput(queue: ByteQueue): AsyncGenerator<Uint8Array> {
  for await (const chunk of queue.rest(CHUNK_BYTES)) {
    const size = (await queue.peek(1)).length > 0 ? CHUNK_BYTES : INPUT_BYTES;
    for (let at = 0; at < chunk.length; at += size) yield chunk.subarray(at, at + size);
  }
}

async function* gunzip(
  bytes: Bytes,
  stream: Gunzip,
  taken: () => number,
): AsyncGenerator<Uint8Array> {
  try {
    // The iteration gets every error of the pipeline.
    for await (const chunk of pipeline(bytes, stream, () => {}) as AsyncIterable<Uint8Array>) {
      for (let at = 0; at < chunk.length; at += CHUNK_BYTES)
        yield chunk.subarray(at, at + CHUNK_BYTES);
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (!code?.startsWith('Z_')) throw error;
    throw new FormatError(`it is damaged, or not gzip: ${message}`);
  }
  // zlib ends without an error at a zero that follows a member.
  if (stream.bytesWritten < taken()) throw new FormatError('it has other data after its gzip');
}

/** The fastest level takes a third of the time of the usual one, for a sixth more bytes. */
export async function* gzip(bytes: Bytes): AsyncGenerator<Uint8Array> {
  yield* pipeline(bytes, createGzip({ level: 1, chunkSize: CHUNK_BYTES }), () => {});
}
