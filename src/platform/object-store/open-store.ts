import { resolve } from 'node:path';
import type { Semaphore } from '../../base/budgets/index.ts';
import { type BackupStore, isStoreName } from '../../base/ports/index.ts';
import type { Credentials } from '../sigv4/index.ts';
import { codeOf, readTextFile } from '../system/index.ts';
import { DirectoryStore } from './directory-store.ts';

export interface StoreOptions {
  /** A directory, or `s3://BUCKET/PREFIX`. */
  readonly location: string;
  /** The URL of a service other than Amazon S3. */
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  /** A file in the form of `~/.aws/credentials`. Without it, the credentials come from FLOTILLA_S3_ACCESS_KEY_ID and so on. */
  readonly credentialsFile?: string | undefined;
  /** Directories that share these take only one thread together. */
  readonly turns?: Semaphore | undefined;
  /** For tests: the time after which a call fails, in milliseconds. */
  readonly limitMs?: number | undefined;
}

const CREDENTIALS_MS = 10_000;

/** Resolves with the mistake if the options cannot be used. The store itself is not asked, since it may be away for now. */
export async function openStore({
  location,
  endpoint,
  region = 'us-east-1',
  credentialsFile,
  turns,
  limitMs,
}: StoreOptions): Promise<BackupStore | string> {
  if (!/^[a-z][a-z0-9+.-]*:\/\//i.test(location))
    return location === ''
      ? 'a store has an empty name'
      : new DirectoryStore(resolve(location), limitMs, turns);
  const [, name, rest = ''] =
    /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*))?$/.exec(location) ?? [];
  const prefix = rest.replace(/\/$/, '');
  if (name === undefined || (prefix !== '' && !isStoreName(prefix)))
    return 'a store must be a directory or s3://BUCKET/PREFIX, with only letters, digits, "_", "." and "-" between the slashes';
  if (!/^[a-z0-9_-]+$/i.test(region)) return `${region} is not the name of a region`;
  const bucket = bucketUrl(name, endpoint, region);
  if (!bucket)
    return '--s3-endpoint must be http://HOST:PORT or https://HOST:PORT, without a user or a query';
  const credentials = credentialsFile === undefined ? fromEnvironment : rereading(credentialsFile);
  const mistake = await credentials().then(
    () => undefined,
    (error: Error) => error.message,
  );
  if (mistake !== undefined) return mistake;
  const { S3Store } = await import('./s3-store.ts');
  return new S3Store({
    location: location.replace(/\/$/, ''),
    bucket,
    prefix: prefix && `${prefix}/`,
    region,
    credentials,
    limitMs,
  });
}

/** Amazon has the bucket in the host name, unless it has a dot, which no certificate would match. Other services have it in the path. */
function bucketUrl(name: string, endpoint: string | undefined, region: string): URL | undefined {
  if (endpoint === undefined) {
    const host = `s3.${region}.amazonaws.com`;
    return new URL(name.includes('.') ? `https://${host}/${name}` : `https://${name}.${host}`);
  }
  const url =
    /^https?:\/\//.test(endpoint) && URL.canParse(endpoint) ? new URL(endpoint) : undefined;
  if (!url || url.username || url.password || url.search || url.hash) return undefined;
  return new URL(`${url.origin}${url.pathname.replace(/\/$/, '')}/${name}`);
}

/** AWS_ACCESS_KEY_ID is not used, since commands take it for a key of the cluster. */
async function fromEnvironment(): Promise<Credentials> {
  const found = credentialsFrom((name) => process.env[`FLOTILLA_S3_${name.toUpperCase()}`]);
  if (found) return found;
  throw new Error(
    'a store in S3 needs --s3-credentials, or FLOTILLA_S3_ACCESS_KEY_ID and FLOTILLA_S3_SECRET_ACCESS_KEY',
  );
}

/** The file is read again now and then, by one call at a time, so that temporary credentials can be replaced. */
function rereading(path: string): () => Promise<Credentials> {
  let known: Promise<Credentials> | undefined;
  let readAt = Number.POSITIVE_INFINITY;
  return () => {
    if (!known || performance.now() - readAt > CREDENTIALS_MS) {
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
    throw new Error(`the credentials in ${path} cannot be read: ${codeOf(error)}`);
  });
  const profiles = text.split(/^(?=[ \t]*\[)/m).filter((part) => /aws_access_key_id/i.test(part));
  const profile = profiles.find((part) => /^\s*\[default\]/.test(part)) ?? profiles[0] ?? '';
  const found = credentialsFrom(
    (name) =>
      new RegExp(`^[ \\t]*aws_${name}[ \\t]*=[ \\t]*["']?([^\\s"']+)`, 'im').exec(profile)?.[1],
  );
  if (found) return found;
  throw new Error(
    `${path} must have the lines aws_access_key_id = … and aws_secret_access_key = …`,
  );
}

function credentialsFrom(valueFor: (name: string) => string | undefined): Credentials | undefined {
  const [accessKeyId, secretAccessKey, sessionToken] = [
    'access_key_id',
    'secret_access_key',
    'session_token',
  ].map(valueFor);
  return accessKeyId && secretAccessKey
    ? { accessKeyId, secretAccessKey, sessionToken }
    : undefined;
}
