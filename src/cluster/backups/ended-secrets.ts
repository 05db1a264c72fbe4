import { utf8 } from '../../base/bytes/index.ts';
import type { EndedSecret, KeySettings } from '../../state/controller/index.ts';
import { REVOKED } from '../../state/controller/index.ts';
import { Folder, type StoreAccess } from './folder.ts';
import { ENDED_SECRETS } from './format.ts';

// A backup has the keys of its time. The store therefore also has a file for each secret that has ended, which is all that a new cluster
// can know of a later revocation (A13). Only the name of such a file counts, so that it is never rewritten, and a late write does no harm.

/** The id of the secret and its `expiresAt`. */
const NAME = /^(\w+)-(\d+)$/;

type End = Pick<EndedSecret, 'keyId' | 'expiresAt'>;

/** Writes the files that the store lacks. Rejects with `StoreError`. */
export async function recordEnded(
  access: StoreAccess,
  secrets: readonly EndedSecret[],
): Promise<void> {
  const folder = new Folder(access, ENDED_SECRETS);
  const stored = new Set(await folder.sortedNames());
  for (const { keyId, expiresAt } of secrets) {
    const name = `${keyId}-${Math.floor(expiresAt)}`;
    if (!stored.has(name)) await folder.putNamed(name, utf8(`${name}\n`));
    stored.add(name);
  }
}

/** The earliest end of each secret by its id, according to the store and to `known`. Rejects with `StoreError`. */
export async function readEnded(
  access: StoreAccess,
  known: readonly End[],
): Promise<ReadonlyMap<string, number>> {
  const stored = (await new Folder(access, ENDED_SECRETS).sortedNames()).flatMap((name) => {
    const [, keyId, time] = NAME.exec(name) ?? [];
    return keyId === undefined ? [] : { keyId, expiresAt: Number(time) };
  });
  const ends = new Map<string, number>();
  for (const { keyId, expiresAt } of [...stored, ...known])
    ends.set(keyId, Math.min(expiresAt, ends.get(keyId) ?? expiresAt));
  return ends;
}

/** The key with the ends that its secrets have got since. Undefined if it was revoked. */
export function withEnds(
  key: KeySettings,
  ends: ReadonlyMap<string, number>,
): KeySettings | undefined {
  if (key.secrets.some(({ keyId }) => ends.get(keyId) === REVOKED)) return undefined;
  const secrets = key.secrets.map((secret) => {
    const end = ends.get(secret.keyId);
    if (end === undefined) return secret;
    return { ...secret, expiresAt: Math.min(end, secret.expiresAt ?? end) };
  });
  return { ...key, secrets };
}
