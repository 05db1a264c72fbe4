import { createHash } from 'node:crypto';
import { utf8 } from '../../base/bytes/index.ts';
import { type Backups, NamedBucket, TransferError } from '../../cluster/backups/index.ts';
import { type Answer, type Authentication, isChecked } from './guard.ts';
import type { HttpReply, HttpRequest } from './request.ts';
import { element } from './sts.ts';

// A local cluster answers as much of S3's API as a test needs to fill a bucket for an import, and to read an export.

const SIGNED_FOR_S3 = /^AWS4-HMAC-SHA256 Credential=[^,]*\/s3\/aws4_request,/;
const LIST_PARAMETERS = ['list-type', 'prefix', 'continuation-token', 'start-after', 'max-keys'];
const PAGE_MAX = 1000;
/** To ignore one of these would give the client something else than it has asked for. */
const UNSUPPORTED_HEADERS = ['range', 'if-match', 'if-none-match', 'x-amz-copy-source'];

export function isForS3(request: HttpRequest): boolean {
  return SIGNED_FOR_S3.test(request.header('authorization') ?? '');
}

/** Serves only the folders of the backup store, and only while no keys are required, since it checks no rights. */
export function s3Answer(backups: Backups, authentication: Authentication | undefined): Answer {
  return (request) => {
    if (!backups.hasStore || backups.transferPorts?.buckets)
      return notImplemented('S3 is answered only for the folders of the backup store');
    if (authentication && isChecked(request, authentication))
      return errorReply(403, 'AccessDenied', 'S3 is not answered while keys are required');
    request.keepBody();
    return answer(backups, request).catch((error: unknown) => {
      if (error instanceof URIError) return errorReply(400, 'InvalidURI', error.message);
      if (!(error instanceof TransferError)) throw error;
      const status = error.code === 'S3NoSuchBucket' ? 404 : 403;
      return errorReply(status, error.code.replace(/^S3/, ''), error.message);
    });
  };
}

async function answer(backups: Backups, request: HttpRequest): Promise<HttpReply> {
  const { method } = request;
  const [, name = '', ...folders] = request.path.split('/');
  const key = decodeURIComponent(folders.join('/'));
  const bucket = NamedBucket.find(backups, name);
  if (bucket instanceof TransferError) throw bucket;
  const query = new URLSearchParams(request.query);
  query.delete('x-id');
  const isList = method === 'GET' && key === '' && query.get('list-type') === '2';
  const extra =
    query.keys().find((one) => !(isList && LIST_PARAMETERS.includes(one))) ??
    UNSUPPORTED_HEADERS.find((one) => request.headerValues(one) !== undefined);
  if (extra !== undefined) return notImplemented(`Flotilla does not support ${extra} in S3`);
  if (isList) return list(bucket, query);
  // Every bucket exists.
  if (key === '' && (method === 'PUT' || method === 'HEAD')) return objectReply(new Uint8Array());
  if (key !== '' && method === 'PUT') {
    if (request.headerValues('x-amz-content-sha256')?.startsWith('STREAMING'))
      return notImplemented('Flotilla does not support chunked encoding in S3');
    await bucket.put(key, request.sentBody);
    return objectReply(new Uint8Array(), request.sentBody);
  }
  if (key === '' || (method !== 'GET' && method !== 'HEAD'))
    return notImplemented('Of S3, Flotilla only creates buckets, and puts, gets and lists objects');
  const object = (await bucket.objects(key)).find((one) => one.key === key);
  if (!object) return errorReply(404, 'NoSuchKey', 'The specified key does not exist.');
  return objectReply(Buffer.concat(await Array.fromAsync(bucket.bytesOf(object))));
}

async function list(bucket: NamedBucket, query: URLSearchParams): Promise<HttpReply> {
  const after = query.get('continuation-token') ?? query.get('start-after') ?? '';
  const limit = Math.min(PAGE_MAX, Number(query.get('max-keys') ?? PAGE_MAX));
  if (!Number.isInteger(limit) || limit < 1)
    return errorReply(400, 'InvalidArgument', 'max-keys must be a positive integer');
  const found = (await bucket.objects(query.get('prefix') ?? '')).filter(({ key }) => key > after);
  const page = found.slice(0, limit);
  const next = found.length > limit ? page.at(-1)?.key : undefined;
  return xmlReply(200, 'ListBucketResult', [
    element('Name', bucket.name),
    element('KeyCount', `${page.length}`),
    element('IsTruncated', `${next !== undefined}`),
    next === undefined ? '' : element('NextContinuationToken', next),
    ...page.map(
      ({ key, bytes }) =>
        `<Contents>${element('Key', key)}${element('Size', `${bytes}`)}</Contents>`,
    ),
  ]);
}

function objectReply(body: Uint8Array, object = body): HttpReply {
  const headers = ['ETag', `"${createHash('md5').update(object).digest('hex')}"`];
  return { status: 200, contentType: 'application/octet-stream', body, isEncoded: true, headers };
}

function notImplemented(message: string): HttpReply {
  return errorReply(501, 'NotImplemented', message);
}

function errorReply(status: number, code: string, message: string): HttpReply {
  return xmlReply(status, 'Error', [element('Code', code), element('Message', message)]);
}

function xmlReply(status: number, root: string, elements: readonly string[]): HttpReply {
  const body = utf8(`<${root}>${elements.join('')}</${root}>\n`);
  return { status, contentType: 'application/xml', body, isEncoded: true };
}
