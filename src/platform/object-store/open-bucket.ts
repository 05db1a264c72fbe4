import { isIP } from 'node:net';
import { type BackupStore, isStoreName } from '../../base/ports/index.ts';
import { isS3OfAws } from '../aws/index.ts';
import { hasUnusableProxy } from '../exchange/index.ts';
import type { StoreOptions } from './options.ts';
import { isRegionName } from './s3-answers.ts';
import { S3Client } from './s3-client.ts';
import { credentialsOf } from './s3-credentials.ts';
import { S3Store } from './s3-store.ts';

/** Resolves with an error message if the options cannot be used. */
export async function openBucket(options: StoreOptions): Promise<BackupStore | string> {
  const { location, region = 'us-east-1', addressing, credentialsFile, limitMs } = options;
  const [, bucket, rest = ''] =
    /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*))?$/.exec(location) ?? [];
  const prefix = rest.replace(/\/$/, '');
  if (bucket === undefined || (prefix !== '' && !isStoreName(prefix)))
    return 'a store must be a directory or s3://BUCKET/PREFIX, with only letters, digits, "_", "." and "-" between the slashes';
  if (!isRegionName(region)) return `${region} is not the name of a region`;
  const endpoint = options.endpoint === undefined ? undefined : endpointOf(options.endpoint);
  if (typeof endpoint === 'string') return endpoint;
  // No certificate of Amazon matches the host name of a bucket that has a dot.
  const isVirtual = addressing ? addressing === 'virtual' : !endpoint && !bucket.includes('.');
  if (isVirtual && endpoint && isIP(endpoint.hostname.replace(/^\[|\]$/g, '')) !== 0)
    return '--s3-addressing virtual needs a host name in --s3-endpoint, and not an address';
  const usesProxy = options.usesProxy || !endpoint;
  const place = { bucket, endpoint, isVirtual, usesProxy, region };
  // The variable is not quoted, since it may have a password.
  if (options.usesProxy && hasUnusableProxy())
    return 'HTTPS_PROXY must be http://HOST:PORT or https://HOST:PORT';
  const credentials = await credentialsOf(credentialsFile, {
    region: endpoint ? undefined : options.region,
    isOfAws: !endpoint || isS3OfAws(endpoint),
  });
  if (typeof credentials === 'string') return credentials;
  return new S3Store(new S3Client({ ...place, credentials }), {
    location: location.replace(/\/$/, ''),
    prefix: prefix && `${prefix}/`,
    limitMs,
  });
}

function endpointOf(text: string): URL | string {
  const url = /^https?:\/\//.test(text) && URL.canParse(text) ? new URL(text) : undefined;
  if (url && !(url.username || url.password || url.search || url.hash)) return url;
  return '--s3-endpoint must be http://HOST:PORT or https://HOST:PORT, without a user or a query';
}
