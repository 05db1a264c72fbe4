import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { HttpReply } from '../request.ts';

/** Answers above this are compressed for clients that ask for it, as DynamoDB does. */
const COMPRESSED_ABOVE_BYTES = 4096;

const compress = promisify(gzip);

/** Whether the reply is large enough to be compressed, if the client accepts that. */
export function wantsCompression(reply: HttpReply): boolean {
  return reply.body.length > COMPRESSED_ABOVE_BYTES && !reply.isEncoded;
}

/** Whether the client accepts gzip. `accepted` is the Accept-Encoding of its request. */
export function acceptsGzip(accepted: string | undefined): boolean {
  if (accepted === undefined) return false;
  const weights = new Map<string, number>();
  for (const coding of accepted.toLowerCase().split(',')) {
    const [name = '', ...parameters] = coding.split(';').map((part) => part.trim());
    const weight = parameters.find((parameter) => parameter.startsWith('q='));
    weights.set(name, weight ? Number(weight.slice(2)) : 1);
  }
  return (weights.get('gzip') ?? weights.get('x-gzip') ?? weights.get('*') ?? 0) > 0;
}

export async function compressed(reply: HttpReply): Promise<HttpReply> {
  return {
    ...reply,
    body: await compress(reply.body),
    headers: [...(reply.headers ?? []), 'Content-Encoding', 'gzip'],
  };
}
