import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { constants, createGzip, type Deflate, gunzip } from 'node:zlib';
import { Semaphore } from '../../base/budgets/index.ts';
import type { FileCodec } from '../../base/ports/index.ts';

/** The number of bytes that are hashed in one turn of the event loop. */
const HASHED_BYTES = 256 * 1024;
/** With large chunks, a file passes between the threads only a few times. */
const CHUNK_BYTES = 512 * 1024;

/** zlib runs in the threads that also write the log, so only one file is worked on at a time. */
const turns = new Semaphore(1);

function chunkSize(bytes: number): number {
  return Math.max(constants.Z_MIN_CHUNK, Math.min(CHUNK_BYTES, bytes));
}

/** One stream makes all members, since a new one allocates and clears three times as many bytes as a usual piece has. */
let deflater: Deflate | undefined;

async function memberOf(bytes: Uint8Array): Promise<Uint8Array> {
  const options = { level: 1, flush: constants.Z_FINISH, chunkSize: CHUNK_BYTES };
  // The type of a stream of gzip lacks `reset`, which all streams of zlib have.
  if (!deflater || deflater.destroyed) deflater = createGzip(options) as Deflate;
  const stream = deflater;
  const chunks: Buffer[] = [];
  await new Promise<void>((resolve, reject) => {
    stream.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', reject);
    stream.write(bytes, (error) => (error ? reject(error) : resolve()));
  });
  // This passes the chunks that the stream still holds to the listener.
  while (stream.read() !== null);
  stream.removeAllListeners('data').removeAllListeners('error').reset();
  return plain(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks));
}

/** gzip at its fastest level, which saves nearly as much as the default at three times the rate. */
export const NODE_CODEC: FileCodec = {
  compress: (bytes) => turns.run(() => memberOf(bytes)),
  decompress: (bytes, bytesMax) =>
    turns.run(() =>
      promisify(gunzip)(bytes, {
        maxOutputLength: bytesMax,
        chunkSize: chunkSize(8 * bytes.length),
      }).then(plain, () => undefined),
    ),
  sha256: async (bytes) => (await digestOf('sha256', bytes)).toString('hex'),
};

export async function digestOf(algorithm: 'sha256' | 'md5', bytes: Uint8Array): Promise<Buffer> {
  const hash = createHash(algorithm);
  for (let at = 0; at < bytes.length; at += HASHED_BYTES) {
    if (at > 0) await setImmediate();
    hash.update(bytes.subarray(at, at + HASHED_BYTES));
  }
  return hash.digest();
}

/** The portable code expects `slice` to copy, which that of a Buffer does not. */
export function plain(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}
