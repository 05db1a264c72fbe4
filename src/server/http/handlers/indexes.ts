import { afterKey, fromHex, utf8Text } from '../../../base/bytes/index.ts';
import type { SliceRequest } from '../../../cluster/service/index.ts';
import { isStorable } from '../../../state/store/index.ts';
import { jsonReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { AdminService } from '../service.ts';
import { malformed, unreadable } from './commands.ts';

/** The indexes that can be compared with their tables. */
export function listIndexes(_: HttpRequest, { administration }: AdminService): HttpReply {
  return jsonReply(200, { indexes: administration.indexes?.list() ?? [] });
}

/** Compares one slice of an index. It is a POST because the position has a key, which must stay out of the logs of proxies. */
export async function compareIndex(
  request: HttpRequest,
  { administration }: AdminService,
): Promise<HttpReply> {
  const refusal = unreadable(request);
  if (refusal) return refusal;
  const slice = readSliceRequest(request.body);
  if (!slice) {
    return malformed(
      'the body must have table, index, side (items or entries), and may have after',
    );
  }
  return jsonReply(200, (await administration.indexes?.compare(slice)) ?? { kind: 'no-index' });
}

function readSliceRequest(body: Uint8Array): SliceRequest | undefined {
  try {
    const { table, index, side, after } = JSON.parse(utf8Text(body)) as Record<string, unknown>;
    if (typeof table !== 'string' || typeof index !== 'string') return undefined;
    if (side !== 'items' && side !== 'entries') return undefined;
    if (after === undefined) return { table, index, side, after };
    const key = typeof after === 'string' && fromHex(after);
    return key && isStorable(afterKey(key)) ? { table, index, side, after: key } : undefined;
  } catch {
    return undefined;
  }
}
