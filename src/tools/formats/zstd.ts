// fzstd decodes the blocks. The frames (RFC 8878) are read here, because it ignores their checksums and sizes, allocates any window, and
// decodes all that it is given at once.
import { setImmediate } from '../../platform/timers/index.ts';
import { ByteQueue } from './byte-queue.ts';
import { type Bytes, FormatError } from './rows.ts';
import { Xxh64 } from './xxh64.ts';

const FRAME = 0xfd2fb528;
/** The last four bits may be any. */
const SKIPPABLE_FRAME = 0x184d2a50;
const BLOCK_BYTES_MAX = 128 * 1024;
const REPEATED_BYTE_BLOCK = 1;
/** fzstd misreads longer distances. The levels up to 20 stay within this. */
const WINDOW_BYTES_MAX = 32 * 1024 * 1024;
/**
 * fzstd moves the whole window for each block. The bytes that it may move are limited for each byte of output, with a fixed allowance for
 * any file.
 */
const MOVED_PER_BYTE_MAX = 50_000;
const MOVED_BYTES_FREE = 2 ** 32;
/** The event loop gets a turn after about 10 ms of that. */
const MOVED_BYTES_PER_TURN = 2 ** 26;

export function isZstd(head: Buffer): boolean {
  return head.length >= 4 && (head.readUInt32LE() === FRAME || isSkippable(head));
}

function isSkippable(magic: Buffer): boolean {
  return magic.readUInt32LE() >>> 4 === SKIPPABLE_FRAME >>> 4;
}

export async function* unzstd(bytes: Bytes): AsyncGenerator<Uint8Array> {
  const queue = new ByteQueue(bytes);
  let [credit, moved] = [MOVED_BYTES_FREE, 0];
  do {
    const magic = await exactly(queue, 4);
    if (!isZstd(magic)) throw damaged('a frame does not begin as one');
    if (isSkippable(magic)) {
      for (let left = (await exactly(queue, 4)).readUInt32LE(); left > 0; left -= BLOCK_BYTES_MAX)
        await exactly(queue, Math.min(left, BLOCK_BYTES_MAX));
      continue;
    }
    const header = await readHeader(queue, magic);
    for await (const block of blocksOf(queue, header)) {
      credit += MOVED_PER_BYTE_MAX * block.length - header.windowBytes;
      if (credit < 0) throw new FormatError('its blocks of zstd are too small for their window');
      moved += header.windowBytes;
      if (moved >= MOVED_BYTES_PER_TURN) await new Promise((resolve) => setImmediate(resolve));
      moved %= MOVED_BYTES_PER_TURN;
      yield block;
    }
  } while ((await queue.peek(1)).length > 0);
}

interface Header {
  readonly bytes: Buffer;
  readonly windowBytes: number;
  readonly contentBytes: number | undefined;
  readonly hasChecksum: boolean;
}

async function readHeader(queue: ByteQueue, magic: Buffer): Promise<Header> {
  const descriptor = await exactly(queue, 1);
  const flags = descriptor.readUInt8();
  const isOneSegment = (flags & 0x20) !== 0;
  const window = await exactly(queue, isOneSegment ? 0 : 1);
  const dictionary = await exactly(queue, (1 << (flags & 3)) >> 1);
  const size = await exactly(queue, flags >> 6 === 0 ? Number(isOneSegment) : 1 << (flags >> 6));
  if (dictionary.some((byte) => byte !== 0)) throw new FormatError('it needs a dictionary of zstd');
  const written = size.reduceRight((sum, byte) => 256 * sum + byte, 0);
  const contentBytes = size.length === 0 ? undefined : written + (size.length === 2 ? 256 : 0);
  const [code] = window;
  const windowBytes =
    code === undefined ? (contentBytes ?? 0) : 2 ** (7 + (code >> 3)) * (8 + (code & 7));
  if (windowBytes > WINDOW_BYTES_MAX) {
    throw new FormatError(
      'its window of zstd is above 32 MiB: compress it without --long and --ultra',
    );
  }
  const bytes = Buffer.concat([magic, descriptor, window, dictionary, size]);
  return { bytes, windowBytes, contentBytes, hasChecksum: (flags & 4) !== 0 };
}

async function* blocksOf(queue: ByteQueue, header: Header): AsyncGenerator<Uint8Array> {
  const { Decompress } = await import('fzstd');
  const decoded: Uint8Array[] = [];
  const decoder = new Decompress((block) => decoded.push(block));
  const hash = header.hasChecksum ? new Xxh64() : undefined;
  let checksum: Buffer = Buffer.alloc(0);
  let length = 0;
  for (let isLast = false, before = header.bytes; !isLast; before = Buffer.alloc(0)) {
    const head = await exactly(queue, 3);
    const word = head.readUIntLE(0, 3);
    if (word >> 3 > BLOCK_BYTES_MAX) throw damaged('a block is too large');
    isLast = (word & 1) === 1;
    const body = await exactly(queue, ((word >> 1) & 3) === REPEATED_BYTE_BLOCK ? 1 : word >> 3);
    if (isLast && hash) checksum = await exactly(queue, 4);
    try {
      // If it were given whole blocks, it would keep a reference to each.
      decoder.push(Buffer.concat([before, head]));
      decoder.push(Buffer.concat([body, checksum]), isLast);
    } catch (error) {
      throw damaged((error as Error).message);
    }
    for (const block of decoded.splice(0)) {
      hash?.update(block);
      length += block.length;
      yield block;
    }
  }
  if (length !== (header.contentBytes ?? length)) throw damaged('a frame has the wrong size');
  if (hash && Number(BigInt.asUintN(32, hash.digest())) !== checksum.readUInt32LE())
    throw damaged('the checksum is wrong');
}

async function exactly(queue: ByteQueue, count: number): Promise<Buffer> {
  const bytes = await queue.take(count);
  if (bytes.length < count) throw damaged('unexpected end of file');
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

function damaged(reason: string): FormatError {
  return new FormatError(`it is damaged, or not zstd: ${reason}`);
}
