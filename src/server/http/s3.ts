import { createHash } from 'node:crypto';
import { hostIn } from '../../base/addresses/index.ts';
import { utf8 } from '../../base/bytes/index.ts';
import { type Backups, NamedBucket, TransferError } from '../../cluster/backups/index.ts';
import { type Answer, type Authentication, isChecked } from './guard.ts';
import type { HttpReply, HttpRequest } from './request.ts';
import { element } from './sts.ts';
import { targetOf } from './target.ts';

// A local cluster answers as much of S3's API as a test needs to fill a bucket for an import, and to read an export.

const SIGNED_FOR_S3 = /^AWS4-HMAC-SHA256 Credential=[^,]*\/s3\/aws4_request,/;
const LIST_PARAMETERS = [
  'list-type',
  'prefix',
  'continuation-token',
  'start-after',
  'max-keys',
  'encoding-type',
];
const OPERATIONS = 'Of S3, Flotilla only creates buckets, and puts, gets and lists objects';
const PAGE_MAX = 1000;
/** To ignore one of these would give the client something else than it has asked for. */
const UNSUPPORTED_HEADERS = ['range', 'if-match', 'if-none-match', 'x-amz-copy-source'];

export function isForS3(request: HttpRequest): boolean {
  return (
    SIGNED_FOR_S3.test(request.header('authorization') ?? '') && targetOf(request) === undefined
  );
}

/** Serves only the folders of the backup store, and only while no keys are required, since it checks no rights. */
export function s3Answer(backups: Backups, authentication: Authentication | undefined): Answer {
  return async (request) => {
    if (!backups.hasStore || backups.transferPorts?.buckets)
      return notImplemented('S3 is answered only for the folders of the backup store');
    request.keepBody();
    if ((await authentication?.settled?.()) === false)
      return errorReply(503, 'ServiceUnavailable', 'It is not known yet whether keys are required');
    if (authentication && isChecked(request, authentication))
      return errorReply(403, 'AccessDenied', 'S3 is not answered while keys are required');
    // The first folder of the key would be taken for the bucket.
    if (hostIn(request.header('host') ?? '').endsWith('.localhost'))
      return notImplemented('The bucket must be in the path, not in the host: set forcePathStyle');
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
  if (name === '') return notImplemented(OPERATIONS);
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
    const content = contentOf(request);
    if (!content) return errorReply(400, 'IncompleteBody', 'The chunks do not make up the object');
    await bucket.put(key, content);
    return objectReply(new Uint8Array(), content);
  }
  if (key === '' || (method !== 'GET' && method !== 'HEAD')) return notImplemented(OPERATIONS);
  const object = (await bucket.objects(key)).find((one) => one.key === key);
  if (!object) return errorReply(404, 'NoSuchKey', 'The specified key does not exist.');
  return objectReply(Buffer.concat(await Array.fromAsync(bucket.bytesOf(object))));
}

/** SDKs send a stream in chunks, each after a line with its length. Undefined if these are not whole. */
function contentOf(request: HttpRequest): Uint8Array | undefined {
  const { sentBody } = request;
  if (!request.headerValues('x-amz-content-sha256')?.startsWith('STREAMING')) return sentBody;
  const body = Buffer.from(sentBody.buffer, sentBody.byteOffset, sentBody.length);
  const chunks: Uint8Array[] = [];
  for (let at = 0; ; ) {
    const start = body.indexOf('\r\n', at) + 2;
    const length = Number.parseInt(body.toString('latin1', at, start), 16);
    if (!(start > at + 2 && length >= 0)) return undefined;
    if (length === 0) break;
    chunks.push(body.subarray(start, start + length));
    at = start + length + 2;
  }
  const content = Buffer.concat(chunks);
  const expected = Number(request.headerValues('x-amz-decoded-content-length'));
  return content.length === expected ? content : undefined;
}

async function list(bucket: NamedBucket, query: URLSearchParams): Promise<HttpReply> {
  const after = query.get('continuation-token') ?? query.get('start-after') ?? '';
  const limit = Math.min(PAGE_MAX, Number(query.get('max-keys') ?? PAGE_MAX));
  if (!Number.isInteger(limit) || limit < 1)
    return errorReply(400, 'InvalidArgument', 'max-keys must be a positive integer');
  const found = (await bucket.objects(query.get('prefix') ?? '')).filter(({ key }) => key > after);
  const page = found.slice(0, limit);
  const next = found.length > limit ? page.at(-1)?.key : undefined;
  // boto3 and the AWS CLI always ask for this.
  const isEncoded = query.get('encoding-type') === 'url';
  const shown = isEncoded ? encodeURIComponent : String;
  return xmlReply(200, 'ListBucketResult', [
    isEncoded ? element('EncodingType', 'url') : '',
    element('Name', bucket.name),
    element('KeyCount', `${page.length}`),
    element('IsTruncated', `${next !== undefined}`),
    next === undefined ? '' : element('NextContinuationToken', next),
    ...page.map(
      ({ key, bytes }) =>
        `<Contents>${element('Key', shown(key))}${element('Size', `${bytes}`)}</Contents>`,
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
