import { createHash } from 'node:crypto';
import {
  type Credentials,
  formatSigningTime,
  SigningKey,
} from '../../../src/platform/sigv4/index.ts';

const HEAD_END = '\r\n\r\n';
const HASH = 'x-amz-content-sha256';

/** Signs the requests of `sdkHead` in their buffers. They must already have the id of the key, since their length cannot change. */
export class RequestSigner {
  readonly #secret: string;
  #second = { at: 0, text: '' };
  #day: { readonly text: string; readonly key: SigningKey } | undefined;

  constructor({ secretAccessKey }: Credentials) {
    this.#secret = secretAccessKey;
  }

  #time(): string {
    const now = Date.now();
    if (now - this.#second.at >= 1000) this.#second = { at: now, text: formatSigningTime(now) };
    return this.#second.text;
  }

  /** A retry keeps the hash of its body. */
  sign(request: Buffer, isRetry: boolean): void {
    const bodyAt = request.indexOf(HEAD_END) + HEAD_END.length;
    const head = request.toString('latin1', 0, bodyAt);
    const after = (text: string, from = 0) => head.indexOf(text, from) + text.length;
    const textAt = (at: number, end: string) => head.slice(at, head.indexOf(end, at));
    const hashAt = after(`\n${HASH}: `);
    const hash = isRetry
      ? textAt(hashAt, '\r')
      : createHash('sha256').update(request.subarray(bodyAt)).digest('hex');
    const time = this.#time();
    const day = time.slice(0, 8);
    const scopeAt = after('/', after('Credential='));
    if (this.#day?.text !== day) {
      const scope = day + textAt(scopeAt + day.length, ',');
      this.#day = { text: day, key: new SigningKey(this.#secret, scope) };
    }
    const names = textAt(after('SignedHeaders='), ',');
    const changed: Record<string, string> = { [HASH]: hash, 'x-amz-date': time };
    let canonical = 'POST\n/\n\n';
    for (const name of names.split(';'))
      canonical += `${name}:${changed[name] ?? textAt(after(`\n${name}: `), '\r')}\n`;
    const signature = this.#day.key.sign(time, `${canonical}\n${names}\n${hash}`);
    request.write(hash, hashAt, 'latin1');
    request.write(time, after('\nx-amz-date: '), 'latin1');
    request.write(day, scopeAt, 'latin1');
    request.write(signature, after('Signature='), 'latin1');
  }
}
