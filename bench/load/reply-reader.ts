const HEAD_END = Buffer.from('\r\n\r\n', 'latin1');
const LENGTH = Buffer.from('\r\ncontent-length: ', 'latin1');
const LENGTH_CAPITAL = Buffer.from('\r\nContent-Length: ', 'latin1');
const CLOSE = Buffer.from('\r\nConnection: close\r\n', 'latin1');
/** The position of the status in `HTTP/1.1 200`. */
const STATUS_AT = 9;
const ZERO = 0x30;

/** Receives a whole response. Its bytes are valid only during the call. With `isLast`, the node closes the connection after it. */
export type OnReply = (status: number, body: Buffer, isLast: boolean) => void;

/**
 * Divides the stream of a connection into answers, which must have a Content-Length. Bytes are copied only if a response arrives in pieces.
 */
export class ReplyReader {
  #pieces: Buffer[] = [];
  /** The number of bytes that the incomplete response still lacks, or 0 if that is not known. */
  #missing = 0;

  read(chunk: Buffer, onReply: OnReply): void {
    if (chunk.length < this.#missing) {
      this.#pieces.push(Buffer.from(chunk));
      this.#missing -= chunk.length;
      return;
    }
    const bytes = this.#pieces.length === 0 ? chunk : Buffer.concat([...this.#pieces, chunk]);
    if (bytes !== chunk) this.reset();
    let at = 0;
    while (at < bytes.length) {
      const headEnd = bytes.indexOf(HEAD_END, at);
      if (headEnd < 0) break;
      const bodyStart = headEnd + HEAD_END.length;
      const end = bodyStart + contentLength(bytes, at, headEnd);
      if (end > bytes.length) {
        this.#missing = end - bytes.length;
        break;
      }
      const isLast = bytes.subarray(at, bodyStart).includes(CLOSE);
      onReply(number(bytes, at + STATUS_AT), bytes.subarray(bodyStart, end), isLast);
      at = end;
    }
    if (at < bytes.length) this.#pieces.push(Buffer.from(bytes.subarray(at)));
  }

  /** Must be called before the next connection. */
  reset(): void {
    this.#pieces = [];
    this.#missing = 0;
  }
}

function contentLength(bytes: Buffer, from: number, headEnd: number): number {
  let at = bytes.indexOf(LENGTH_CAPITAL, from);
  if (at < 0 || at > headEnd) at = bytes.indexOf(LENGTH, from);
  if (at < 0 || at > headEnd) throw new Error('an answer without Content-Length');
  return number(bytes, at + LENGTH.length);
}

function number(bytes: Buffer, from: number): number {
  let value = 0;
  for (let at = from; ; at++) {
    const digit = (bytes[at] ?? 0) - ZERO;
    if (digit < 0 || digit > 9) return value;
    value = 10 * value + digit;
  }
}
