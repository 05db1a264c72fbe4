import { createHmac } from 'node:crypto';
import { type Credentials, isSame } from '../../platform/sigv4/index.ts';

// A session is stored nowhere. Its token has its terms and their MAC, and its secret is another MAC of them. Both are made with the secret of
// the access key, so that the session ends with that secret, and the holder of a session cannot change its terms (A7).

/** The token has to fit into the headers of a request. */
export const SESSION_POLICY_BYTES_MAX = 4_096;

export interface SessionTerms {
  /** Milliseconds since the epoch. */
  readonly expiresAt: number;
  /** A request must be allowed by this policy as well as by that of the key. */
  readonly policy: string | undefined;
}

export function openSession(
  { accessKeyId, secretAccessKey }: Credentials,
  { expiresAt, policy = '' }: SessionTerms,
): Credentials {
  const terms = `1.${expiresAt}.${Buffer.from(policy).toString('base64url')}`;
  return {
    accessKeyId,
    secretAccessKey: mac(secretAccessKey, 'secret', terms),
    sessionToken: `${terms}.${mac(secretAccessKey, 'token', terms)}`,
  };
}

/** Returns undefined unless the token was made with this secret. */
export function readSession(
  token: string,
  keySecret: string,
): (SessionTerms & { readonly secret: string }) | undefined {
  const [, terms = '', expiresAt, policy, sent = ''] =
    /^(1\.(\d{1,15})\.([\w-]*))\.([\w-]+)$/.exec(token) ?? [];
  if (!isSame(mac(keySecret, 'token', terms), sent)) return undefined;
  return {
    expiresAt: Number(expiresAt),
    policy: policy ? Buffer.from(policy, 'base64url').toString() : undefined,
    secret: mac(keySecret, 'secret', terms),
  };
}

function mac(secret: string, purpose: 'token' | 'secret', terms: string): string {
  return createHmac('sha256', secret)
    .update(`flotilla session ${purpose}\n${terms}`)
    .digest('base64url');
}
