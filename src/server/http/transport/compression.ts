import { promisify } from 'node:util';
import { deflate, gzip } from 'node:zlib';
import type { HttpReply } from '../request.ts';

/** Responses above this size are compressed for clients that ask for it, as DynamoDB does. */
const COMPRESSED_ABOVE_BYTES = 4096;

const ENCODERS = { gzip: promisify(gzip), deflate: promisify(deflate) };

type Encoding = keyof typeof ENCODERS;

/** Whether the reply is large enough to be compressed, if the client accepts that. */
export function wantsCompression(reply: HttpReply): boolean {
  return reply.body.length > COMPRESSED_ABOVE_BYTES && !reply.isEncoded;
}

/** Chooses an encoding by the Accept-Encoding of a request: gzip if the client accepts it, or else deflate. */
export function encodingFor(accepted: string | undefined): Encoding | undefined {
  if (accepted === undefined) return undefined;
  const weights = new Map<string, number>();
  for (const coding of accepted.toLowerCase().split(',')) {
    const [name = '', ...parameters] = coding.split(';').map((part) => part.trim());
    const weight = parameters.find((parameter) => parameter.startsWith('q='));
    weights.set(name, weight ? Number(weight.slice(2)) : 1);
  }
  if ((weights.get('gzip') ?? weights.get('x-gzip') ?? weights.get('*') ?? 0) > 0) return 'gzip';
  return (weights.get('deflate') ?? 0) > 0 ? 'deflate' : undefined;
}

export async function compressed(reply: HttpReply, encoding: Encoding): Promise<HttpReply> {
  return {
    ...reply,
    body: await ENCODERS[encoding](reply.body),
    headers: [...(reply.headers ?? []), 'Content-Encoding', encoding],
  };
}
