/**
 * The requests of the AWS SDK for JavaScript v3, header by header and in its order. All load generators take them from here. The hash of
 * the body and the signature have the right form, but are not computed, so they suit only nodes without `--auth`.
 */
import { randomBytes, randomUUID } from 'node:crypto';

const VERSION = '3.1163.0';
const SIGNED =
  'amz-sdk-invocation-id;amz-sdk-request;content-length;content-type;host;x-amz-content-sha256;x-amz-date;x-amz-target;x-amz-user-agent';

export const AMZ_USER_AGENT = `aws-sdk-js/${VERSION}`;
export const USER_AGENT = `${AMZ_USER_AGENT} ua/2.1 os/linux#6.1.0-28-amd64 lang/js md/nodejs#20.20.2 api/dynamodb#${VERSION} m/N,E,P,e`;

/** The parts of the headers that differ from one request to the next. */
export interface Varying {
  /** The bytes of the body. */
  readonly length: number | string;
  /** The invocation id, a UUID. */
  readonly id?: string;
  /** 64 hexadecimal digits, which stand for the hash of the body and for the signature. */
  readonly hash?: string;
}

function sdkHeaders(
  operation: string,
  port: number,
  { length, id = randomUUID(), hash = randomBytes(32).toString('hex') }: Varying,
): Record<string, string> {
  const date = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  const scope = `bench/${date.slice(0, 8)}/local/dynamodb/aws4_request`;
  return {
    'content-type': 'application/x-amz-json-1.0',
    'x-amz-target': `DynamoDB_20120810.${operation}`,
    'content-length': String(length),
    'x-amz-user-agent': AMZ_USER_AGENT,
    'user-agent': USER_AGENT,
    host: `127.0.0.1:${port}`,
    'amz-sdk-invocation-id': id,
    'amz-sdk-request': 'attempt=1; max=4',
    'x-amz-date': date,
    'x-amz-content-sha256': hash,
    authorization: `AWS4-HMAC-SHA256 Credential=${scope}, SignedHeaders=${SIGNED}, Signature=${hash}`,
    Connection: 'keep-alive',
  };
}

/** Everything before the body. */
export function sdkHead(operation: string, port: number, varying: Varying): string {
  const headers = Object.entries(sdkHeaders(operation, port, varying));
  return `POST / HTTP/1.1\r\n${headers.map(([name, value]) => `${name}: ${value}\r\n`).join('')}\r\n`;
}

/**
 * The head for a generator in another language, with five gaps that are marked by `|`: the operation, the length of the body, the
 * invocation id, and the first eight digits of the hash and of the signature.
 */
export function headWithGaps(port: number): string {
  return sdkHead('|', port, { length: '|', id: '|', hash: `|${randomBytes(28).toString('hex')}` });
}
