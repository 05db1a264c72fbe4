import { asObject, type Document, type SeenRequest } from './seen-request.ts';

const KEPT_MAX = 50_000;
/** The numbers from here on survive a double, and hardly any table has them. */
const FIRST_NUMBER = -8_007_199_254_740_991;

/**
 * The keys with which empty pages end. Each represents the position at which its page began, and is new, since the paginators of
 * boto3 and the AWS CLI fail if they get a key twice. It has the attributes of a real one, since applications pass keys through
 * their own types.
 */
export class StandIns {
  /** Maps each synthetic value to the ExclusiveStartKey that it represents, oldest first. */
  readonly #starts = new Map<string, unknown>();
  #count = 0;

  /** `key` with another value for the attribute `name`. */
  make(key: Document, name: string, start: unknown): Document {
    const text = `flotilla: empty page ${this.#count}`;
    const { S, N } = asObject(key[name]);
    const value =
      S !== undefined
        ? { S: text }
        : N !== undefined
          ? { N: `${FIRST_NUMBER + this.#count}` }
          : { B: Buffer.from(text).toString('base64') };
    this.#count++;
    this.#starts.set(canonicalKey(value), start);
    const [oldest = ''] = this.#starts.keys();
    if (this.#starts.size > KEPT_MAX) this.#starts.delete(oldest);
    return { ...key, [name]: value };
  }

  /** Returns the request with its synthetic ExclusiveStartKey replaced by the real one. */
  resolve(request: SeenRequest): SeenRequest {
    const names = Object.values(asObject(request.input['ExclusiveStartKey'])).map(canonicalKey);
    const name = names.find((one) => this.#starts.has(one));
    return name === undefined
      ? request
      : request.with({ ExclusiveStartKey: this.#starts.get(name) });
  }
}

/** A client may write a number in another way. */
function canonicalKey(value: unknown): string {
  const { S, N, B } = asObject(value);
  return JSON.stringify([S, typeof N === 'string' && Number(N), B]);
}
