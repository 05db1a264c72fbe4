import { pipeline, type Transform } from 'node:stream';
import { createGunzip, createGzip, createZstdDecompress, type Zlib } from 'node:zlib';
import { ByteQueue } from './byte-queue.ts';
import { type Bytes, FormatError } from './rows.ts';

export type Compression = 'none' | 'gzip' | 'zstd';

/** Real data shrinks to a tenth or a fiftieth. A file of one repeated byte shrinks to a thousandth with gzip, and further with zstd. */
export const EXPANSION_MAX = 500;
/** The decompressed size that is allowed for any file, whatever its compression ratio. */
const FREE_BYTES = 32 * 1024 * 1024;
const CHUNK_BYTES = 65_536;
/** For the end of a file. */
const INPUT_BYTES = 4_096;
/** Each chunk of zlib's input or output is a round trip to another thread, which costs as much as inflating 30 KB. */
const INFLATED_BYTES = 4 * CHUNK_BYTES;
/** A stream that fails drops the output that waits in it, so that it must not work ahead of its reader. */
const INFLATER = { chunkSize: INFLATED_BYTES, highWaterMark: 1 };
const INFLATERS = {
  gzip: () => createGunzip(INFLATER),
  // With gzip, this option would refuse a second member.
  zstd: () => createZstdDecompress({ ...INFLATER, rejectGarbageAfterEnd: true }),
};
/** The first bytes of a frame of zstd, and of a frame that is to be skipped (RFC 8878). */
const ZSTD_MAGIC = /^(?:28b52ffd|5.2a4d18)$/;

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
    const inflater = INFLATERS[kind]();
    let given = 0;
    for await (const chunk of inflate(inputOf(queue), inflater, kind)) {
      given += chunk.length;
      if (given > FREE_BYTES + expansionMax * inflater.bytesWritten) {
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
  return ZSTD_MAGIC.test(head.toHex()) ? 'zstd' : 'none';
}

/** zlib drops the output of the chunk in which it finds a fault. The last one is therefore divided, since other data may follow good rows. */
async function* inputOf(queue: ByteQueue): AsyncGenerator<Uint8Array> {
  for await (const chunk of queue.rest(CHUNK_BYTES)) {
    const size = (await queue.peek(1)).length > 0 ? CHUNK_BYTES : INPUT_BYTES;
    for (let at = 0; at < chunk.length; at += size) yield chunk.subarray(at, at + size);
  }
}

async function* inflate(
  bytes: Bytes,
  stream: Transform & Zlib,
  kind: Compression,
): AsyncGenerator<Uint8Array> {
  let taken = 0;
  const counted = async function* () {
    for await (const chunk of bytes) {
      taken += chunk.length;
      yield chunk;
    }
  };
  try {
    // The iteration gets every error of the pipeline.
    for await (const chunk of pipeline(counted(), stream, () => {}) as AsyncIterable<Uint8Array>) {
      for (let at = 0; at < chunk.length; at += CHUNK_BYTES)
        yield chunk.subarray(at, at + CHUNK_BYTES);
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ZSTD_error_frameParameter_windowTooLarge')
      throw new FormatError('its window of zstd is above 128 MiB: compress it without --long');
    if (!/^(?:Z_|ZSTD_|ERR_TRAILING_JUNK)/.test(code ?? '')) throw error;
    throw new FormatError(`it is damaged, or not ${kind}: ${message}`);
  }
  // zlib ends without an error at a zero that follows a member.
  if (stream.bytesWritten < taken) throw new FormatError(`it has other data after its ${kind}`);
}

/** The fastest level takes a third of the time of the usual one, for a sixth more bytes. */
export async function* gzip(bytes: Bytes): AsyncGenerator<Uint8Array> {
  yield* pipeline(bytes, createGzip({ level: 1, chunkSize: CHUNK_BYTES }), () => {});
}
