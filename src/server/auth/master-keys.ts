import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';
import type { Random } from '../../base/ports/index.ts';
import type { Credentials } from '../../platform/sigv4/index.ts';
import type { SealedSecret } from '../../state/controller/index.ts';

const CIPHER = 'aes-256-gcm';
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/** In base64 these are the 40 characters that secrets of AWS have. */
export const SECRET_BYTES = 30;

export function randomBytes(random: Random, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  random.fill(bytes);
  return bytes;
}

/** A line for the file of master keys. */
export function newMasterKey(random: Random): string {
  return `${randomBytes(random, KEY_BYTES).toString('hex')}\n`;
}

/** One master key. It encrypts the secrets of access keys, and the credentials of `root` and the keys of backups are derived from it. */
export class MasterKey {
  /** Identifies the key without revealing anything about it. */
  readonly id: string;
  readonly #material: Buffer;
  readonly #cipherKey: Buffer;

  constructor(hex: string) {
    this.#material = Buffer.from(hex, 'hex');
    this.#cipherKey = this.#derived('encryption', KEY_BYTES);
    this.id = this.#derived('id', 8).toString('hex');
  }

  get root(): Credentials {
    return {
      accessKeyId: `ROOT${this.id.toUpperCase()}`,
      secretAccessKey: this.#derived('root', SECRET_BYTES).toString('base64'),
    };
  }

  /** The result can be decrypted only under the same key id. */
  seal({ accessKeyId: keyId, secretAccessKey }: Credentials, random: Random): SealedSecret {
    const nonce = randomBytes(random, NONCE_BYTES);
    const cipher = createCipheriv(CIPHER, this.#cipherKey, nonce).setAAD(Buffer.from(keyId));
    const parts = [nonce, cipher.update(secretAccessKey), cipher.final(), cipher.getAuthTag()];
    return { keyId, master: this.id, sealed: Buffer.concat(parts).toString('base64') };
  }

  /** Returns undefined if the record was not made by this key, or was changed. */
  open({ keyId, sealed }: SealedSecret): string | undefined {
    const bytes = Buffer.from(sealed, 'base64');
    try {
      const nonce = bytes.subarray(0, NONCE_BYTES);
      const cipher = createDecipheriv(CIPHER, this.#cipherKey, nonce, { authTagLength: TAG_BYTES });
      cipher.setAAD(Buffer.from(keyId)).setAuthTag(bytes.subarray(-TAG_BYTES));
      const text = cipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES));
      return Buffer.concat([text, cipher.final()]).toString();
    } catch {
      return undefined;
    }
  }

  /** The key of one file in the backup store. */
  fileKey(salt: Uint8Array): Buffer {
    return this.#derived('backup file', KEY_BYTES, salt);
  }

  #derived(purpose: string, length: number, salt: Uint8Array | string = ''): Buffer {
    return Buffer.from(hkdfSync('sha256', this.#material, salt, `flotilla ${purpose}`, length));
  }
}

/** The keys of the file that `--master-key` names, the oldest first. There is more than one only during a rotation. */
export class MasterKeys {
  readonly all: readonly MasterKey[];
  readonly oldest: MasterKey;
  readonly newest: MasterKey;
  /** The keys on the lines that begin with `retired`. They are not among the others, and only decrypt backups and archives. */
  readonly retired: readonly MasterKey[];

  private constructor(
    oldest: MasterKey,
    newer: readonly MasterKey[],
    retired: readonly MasterKey[],
  ) {
    this.retired = retired;
    this.all = [oldest, ...newer];
    this.oldest = oldest;
    this.newest = newer.at(-1) ?? oldest;
  }

  /** Returns an error message if the text is not such a file. The message quotes none of the text. */
  static parse(text: string): MasterKeys | string {
    const lines = text.split('\n').map((line) => line.trim());
    const wrong = lines.findIndex((line) => !/^((retired +)?[0-9a-f]{64})?$/i.test(line));
    if (wrong >= 0) return `line ${wrong + 1} is not 64 hexadecimal digits`;
    const keysOf = (form: RegExp) =>
      lines
        .filter((line) => form.test(line))
        .map((line) => new MasterKey(line.slice(-2 * KEY_BYTES)));
    const [oldest, ...newer] = keysOf(/^[0-9a-f]/i);
    const retired = keysOf(/^retired/i);
    if (oldest) return new MasterKeys(oldest, newer, retired);
    return retired.length > 0 ? 'all its keys are retired' : 'it is empty';
  }

  forBackups(keyId: string): MasterKey | undefined {
    return [...this.all, ...this.retired].find(({ id }) => id === keyId);
  }

  open(secret: SealedSecret): string | undefined {
    return this.all.find(({ id }) => id === secret.master)?.open(secret);
  }
}
