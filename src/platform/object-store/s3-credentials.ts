import type { CredentialProvider, Recipient } from '../aws/index.ts';
import { awsCredentials, CredentialsError, credentialsIn } from '../aws/index.ts';
import type { Credentials } from '../sigv4/index.ts';
import { readTextFile, systemErrorCode } from '../system/index.ts';
import { clearTimeout, performance, setTimeout } from '../timers/index.ts';

/** The interval at which a credentials file is reloaded. */
const FILE_MS = 10_000;
/** A node starts without its credentials if STS or another source takes longer, in milliseconds. */
const FIRST_MS_MAX = 5_000;

/**
 * Finds the credentials in the file, in Flotilla's variables, or in the sources of AWS. Resolves with an error message if there are
 * none.
 */
export async function credentialsOf(
  file: string | undefined,
  recipient: Recipient,
): Promise<Credentials | CredentialProvider | string> {
  if (file !== undefined) {
    const source = fileCredentials(file);
    return source().then(
      () => source,
      (error: Error) => error.message,
    );
  }
  const source = credentialsIn('FLOTILLA_S3') ?? awsCredentials(recipient);
  if (typeof source !== 'function') return source;
  const failure = await new Promise<unknown>((resolve) => {
    const timer = setTimeout(resolve, FIRST_MS_MAX);
    void source()
      .then(() => resolve(undefined), resolve)
      .finally(() => clearTimeout(timer));
  });
  return failure instanceof CredentialsError && failure.isMistake
    ? `a store in S3 needs --s3-credentials, or FLOTILLA_S3_ACCESS_KEY_ID and FLOTILLA_S3_SECRET_ACCESS_KEY, since ${failure.message}`
    : source;
}

/** The file is read again now and then, by one call at a time, so that temporary credentials can be replaced. */
function fileCredentials(path: string): CredentialProvider {
  let known: Promise<Credentials> | undefined;
  let readAt = Number.POSITIVE_INFINITY;
  return (options) => {
    if (!known || performance.now() - readAt >= (options?.forceRefresh ? 0 : FILE_MS)) {
      readAt = Number.POSITIVE_INFINITY;
      known = fromFile(path).finally(() => {
        readAt = performance.now();
      });
    }
    return known;
  };
}

/** Takes the profile `default`, or else the first one. No message quotes the file. */
async function fromFile(path: string): Promise<Credentials> {
  const text = await readTextFile(path).catch((error: unknown) => {
    throw new Error(`the credentials in ${path} cannot be read: ${systemErrorCode(error)}`);
  });
  const profiles = text.split(/^(?=[ \t]*\[)/m).filter((part) => /aws_access_key_id/i.test(part));
  const profile = profiles.find((part) => /^\s*\[default\]/.test(part)) ?? profiles[0] ?? '';
  const [accessKeyId, secretAccessKey, sessionToken] = [
    'access_key_id',
    'secret_access_key',
    'session_token',
  ].map(
    (name) =>
      new RegExp(`^[ \\t]*aws_${name}[ \\t]*=[ \\t]*["']?([^\\s"']+)`, 'im').exec(profile)?.[1],
  );
  if (accessKeyId && secretAccessKey) return { accessKeyId, secretAccessKey, sessionToken };
  throw new Error(
    `${path} must have the lines aws_access_key_id = … and aws_secret_access_key = …`,
  );
}
