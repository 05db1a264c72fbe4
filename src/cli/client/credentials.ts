import { credentialsIn, isKeyOfAws } from '../../platform/aws/index.ts';
import type { Credentials } from '../../platform/sigv4/index.ts';
import type { MasterKeys } from '../../server/auth/index.ts';
import { readText } from '../options/user-files.ts';
import { fail } from '../output/fail.ts';

export { credentialsIn };

/** The credentials of `root` if the file of the master key is named. Otherwise those in the variables of the AWS SDKs, if any. */
export async function credentialsOf(
  masterKey: string | undefined,
): Promise<Credentials | undefined> {
  // During a rotation, the oldest key is the one that all nodes have.
  if (masterKey !== undefined) return (await readMasterKeys(masterKey)).oldest.root;
  const credentials = credentialsIn('AWS');
  // The session tokens of AWS must not be sent anywhere else.
  return credentials && isKeyOfAws(credentials) ? undefined : credentials;
}

export async function readMasterKeys(file: string): Promise<MasterKeys> {
  const auth = await import('../../server/auth/index.ts');
  if (auth.isProgram(file)) {
    const keys = await auth.readMasterKeySource(file).catch((error: Error) => error.message);
    return typeof keys === 'string'
      ? fail(`the master key ${auth.sourceName(file)} cannot be used: ${keys}`)
      : keys;
  }
  const keys = auth.MasterKeys.parse(readText(file));
  return typeof keys === 'string' ? fail(`${file} is no master key: ${keys}`) : keys;
}
