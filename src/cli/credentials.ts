import type { Credentials } from '../platform/sigv4/index.ts';
import type { MasterKeys } from '../server/auth/index.ts';
import { fail } from './fail.ts';
import { readText } from './user-files.ts';

/** The credentials of `root` if the file of the master key is named. Otherwise those in the variables of the AWS SDKs, if any. */
export async function credentialsOf(
  masterKey: string | undefined,
): Promise<Credentials | undefined> {
  // During a rotation, the oldest key is the one that all nodes have.
  if (masterKey !== undefined) return (await readMasterKeys(masterKey)).oldest.root;
  const credentials = credentialsIn('AWS');
  // Keys of AWS itself begin like this. Their session tokens must not be sent anywhere else.
  return /^A[KS]IA/.test(credentials?.accessKeyId ?? '') ? undefined : credentials;
}

/** The credentials in the variables that have this prefix in place of `AWS`, if any. */
export function credentialsIn(prefix: string): Credentials | undefined {
  // Variables that were filled from files often end in a line break, which no header can have.
  const variable = (name: string) => process.env[`${prefix}_${name}`]?.trim() || undefined;
  const accessKeyId = variable('ACCESS_KEY_ID');
  const secretAccessKey = variable('SECRET_ACCESS_KEY');
  if (!accessKeyId || !secretAccessKey) return undefined;
  return { accessKeyId, secretAccessKey, sessionToken: variable('SESSION_TOKEN') };
}

export async function readMasterKeys(file: string): Promise<MasterKeys> {
  const auth = await import('../server/auth/index.ts');
  const keys = auth.MasterKeys.parse(readText(file));
  return typeof keys === 'string' ? fail(`${file} is no master key: ${keys}`) : keys;
}
