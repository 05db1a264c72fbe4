import { ByteReader, ByteWriter, crc32c, hexU32, MalformedError } from '../../base/bytes/index.ts';

/**
 * The format of frames. On the connection between two nodes, each side sends one frame per turn, which has the messages of all
 * groups.
 *
 *     magic f107, u16 · protocol version, u8 · 0, u8 · body length, u32 · cluster id, 8 bytes
 *     · crc32c of the body, u32 · crc32c of the 20 bytes before, u32 · body
 *
 * There are two checksums. The header's checksum is checked before the length is used, so that a flipped bit never makes a node wait
 * for gigabytes. The length is limited before memory is allocated (N1).
 */
const MAGIC = 0xf107;
export const PROTOCOL_VERSION = 5;
export const FRAME_HEADER_BYTES = 24;
/** The maximum size of a body, in bytes. Senders complete a frame much earlier (see {@link FrameWriter.isFull}). */
export const FRAME_BODY_BYTES_MAX = 32 * 1024 * 1024;
const FULL_BYTES = 4 * 1024 * 1024;
/** The maximum size of a message. The rest of a body is for the short messages that a link adds when it sends a frame. */
export const MESSAGE_BYTES_MAX = FRAME_BODY_BYTES_MAX - 1024;
const FIRST_BUFFER_BYTES = 4 * 1024;
/** Of the buffers that have held more than this, only a few are kept. */
const LARGE_BUFFER = { bytes: 64 * 1024, keptMax: 16 };

/** The buffers of frames that have been sent. A link has one only while it collects messages, since most of a large cluster's are idle. */
const spareBuffers: ByteWriter[] = [];

/** The cluster id of a node that has not joined a cluster. Ids have 16 hexadecimal digits. */
export const NO_CLUSTER = '0000000000000000';

/** Collects messages and makes one frame of them. */
export class FrameWriter {
  #buffer: ByteWriter | undefined;
  /** The position of the message that was started last. */
  #start = 0;
  // The cluster id, and its two words in the header.
  #clusterId = NO_CLUSTER;
  #clusterHigh = 0;
  #clusterLow = 0;

  get #writer(): ByteWriter {
    if (this.#buffer) return this.#buffer;
    this.#buffer = spareBuffers.pop()?.reset() ?? new ByteWriter(FIRST_BUFFER_BYTES);
    for (let i = 0; i < FRAME_HEADER_BYTES; i += 4) this.#buffer.u32(0);
    return this.#buffer;
  }

  /** The size of the frame so far, in bytes. */
  get length(): number {
    return this.#buffer?.length ?? FRAME_HEADER_BYTES;
  }

  get isEmpty(): boolean {
    return this.length === FRAME_HEADER_BYTES;
  }

  /** Whether the frame is so large that it should be sent before the turn ends. */
  get isFull(): boolean {
    return this.length >= FULL_BYTES;
  }

  /** Whether the frame must not be sent as it is, since its receiver might close the connection. */
  get isOverfull(): boolean {
    return this.length - FRAME_HEADER_BYTES - 4 > MESSAGE_BYTES_MAX;
  }

  /** Removes the last message, and returns it. The frame keeps the earlier ones. */
  takeLast(): Uint8Array {
    const bytes = this.#writer.view();
    this.#buffer = new ByteWriter(FIRST_BUFFER_BYTES).raw(bytes.subarray(0, this.#start));
    return bytes.subarray(this.#start + 4);
  }

  /** Starts a message. Everything that is written until {@link end} belongs to it, and the receiver gets exactly these bytes. */
  begin(): ByteWriter {
    this.#start = this.#writer.length;
    return this.#writer.u32(0);
  }

  end(): void {
    this.#writer.patchU32(this.#start, this.#writer.length - this.#start - 4);
  }

  /** Returns the frame in memory of its own. The writer is empty afterwards. */
  take(clusterId: string): Uint8Array {
    this.#setClusterId(clusterId);
    const writer = this.#writer;
    const checksum = writer.crc32c(FRAME_HEADER_BYTES);
    writer
      .patchU32(0, ((MAGIC << 16) | (PROTOCOL_VERSION << 8)) >>> 0)
      .patchU32(4, writer.length - FRAME_HEADER_BYTES)
      .patchU32(8, this.#clusterHigh)
      .patchU32(12, this.#clusterLow)
      .patchU32(16, checksum);
    writer.patchU32(20, writer.crc32c(0, FRAME_HEADER_BYTES - 4));
    const frame = writer.take();
    this.#buffer = undefined;
    if (isWorthKeeping(writer)) spareBuffers.push(writer);
    return frame;
  }

  #setClusterId(clusterId: string): void {
    if (clusterId === this.#clusterId) return;
    this.#clusterId = clusterId;
    this.#clusterHigh = Number.parseInt(clusterId.slice(0, 8), 16);
    this.#clusterLow = Number.parseInt(clusterId.slice(8), 16);
  }
}

/** The process must not keep the memory of an unusually large frame. */
function isWorthKeeping({ length }: ByteWriter): boolean {
  if (length <= LARGE_BUFFER.bytes) return true;
  return length <= 2 * FULL_BYTES && spareBuffers.length < LARGE_BUFFER.keptMax;
}

/** The other side uses another version of the protocol, so that no messages can be exchanged. */
export class OtherProtocolError extends MalformedError {
  readonly version: number;
  constructor(version: number) {
    super(`protocol version ${version}`);
    this.version = version;
  }
}

export interface Frame {
  readonly clusterId: string;
  /** A reader for each message. Their memory is valid only within the call. */
  readonly messages: readonly ByteReader[];
}

/** Divides a byte stream into frames. Throws {@link MalformedError}, after which the connection must be closed. */
export class FrameReader {
  readonly #header = new Uint8Array(FRAME_HEADER_BYTES);
  #headerFilled = 0;
  #length = 0;
  #clusterId = NO_CLUSTER;
  #clusterHigh = 0;
  #clusterLow = 0;
  #checksum = 0;
  /** A body that arrives in several chunks. */
  #body: Uint8Array | undefined;
  #bodyFilled = 0;
  /** Keeps the memory of that body for the next one. New memory for each frame of a snapshot keeps the garbage collector busy. */
  keepsMemory = false;

  read(chunk: Uint8Array, onFrame: (frame: Frame) => void): void {
    let at = 0;
    while (at < chunk.length || (this.#headerFilled === FRAME_HEADER_BYTES && this.#length === 0)) {
      if (this.#headerFilled === 0 && at + FRAME_HEADER_BYTES <= chunk.length) {
        this.#parseHeader(chunk, at);
        at += FRAME_HEADER_BYTES;
      } else if (this.#headerFilled < FRAME_HEADER_BYTES) {
        const part = chunk.subarray(at, at + FRAME_HEADER_BYTES - this.#headerFilled);
        this.#header.set(part, this.#headerFilled);
        this.#headerFilled += part.length;
        at += part.length;
        if (this.#headerFilled < FRAME_HEADER_BYTES) return;
        this.#parseHeader(this.#header, 0);
      }
      const end = at + this.#length - this.#bodyFilled;
      if (end <= chunk.length && this.#bodyFilled === 0) {
        this.#emit(chunk, at, end, onFrame);
        at = end;
        continue;
      }
      const part = chunk.subarray(at, end);
      at += part.length;
      if (!this.#body || this.#body.length < this.#length)
        this.#body = new Uint8Array(this.#length);
      this.#body.set(part, this.#bodyFilled);
      this.#bodyFilled += part.length;
      if (this.#bodyFilled === this.#length) this.#emit(this.#body, 0, this.#length, onFrame);
    }
  }

  #parseHeader(bytes: Uint8Array, at: number): void {
    const reader = new ByteReader(bytes, at);
    const magic = reader.u16();
    const version = reader.u8();
    reader.u8();
    const length = reader.u32();
    const clusterHigh = reader.u32();
    const clusterLow = reader.u32();
    const checksum = reader.u32();
    if (magic !== MAGIC) throw new MalformedError('not a flotilla node');
    if (reader.u32() !== crc32c(bytes, 0, at, at + FRAME_HEADER_BYTES - 4)) {
      throw new MalformedError('frame header fails its checksum');
    }
    if (version !== PROTOCOL_VERSION) throw new OtherProtocolError(version);
    if (length > FRAME_BODY_BYTES_MAX) throw new MalformedError(`frame of ${length} bytes`);
    this.#headerFilled = FRAME_HEADER_BYTES;
    this.#length = length;
    this.#checksum = checksum;
    if (clusterHigh === this.#clusterHigh && clusterLow === this.#clusterLow) return;
    this.#clusterHigh = clusterHigh;
    this.#clusterLow = clusterLow;
    this.#clusterId = hexU32(clusterHigh) + hexU32(clusterLow);
  }

  /** Decodes a frame whose body is bytes[start, end). */
  #emit(bytes: Uint8Array, start: number, end: number, onFrame: (frame: Frame) => void): void {
    this.#headerFilled = 0;
    this.#bodyFilled = 0;
    if (!this.keepsMemory) this.#body = undefined;
    if (crc32c(bytes, 0, start, end) !== this.#checksum) {
      throw new MalformedError('frame fails its checksum');
    }
    const messages = messagesOf(new ByteReader(bytes, start, end));
    onFrame({ clusterId: this.#clusterId, messages });
  }
}

function messagesOf(body: ByteReader): ByteReader[] {
  if (body.remaining === 0) return [];
  // Most frames have one message. An array that grows from nothing would allocate room for seventeen.
  const messages = [body.part(body.u32())];
  while (body.remaining > 0) messages.push(body.part(body.u32()));
  return messages;
}
