import { utf8 } from '../../base/bytes/index.ts';
import { setImmediate } from '../../platform/timers/index.ts';
import type { HttpReply } from './request.ts';

/** The characters that are encoded in one turn of the event loop, which takes a few milliseconds. */
const TURN_LENGTH = 256 * 1024;
/** Values at this depth are encoded whole: a group, a node's vitals, a shard of a table, or a sample of a node. */
const DEPTH = 4;
/** In a list that is longer than this, so are the elements. */
const LONG_LIST = 256;

/** Like `jsonReply`, for the documents about a whole cluster, which may have tens of megabytes. They must be plain data. */
export async function longJsonReply(status: number, document: unknown): Promise<HttpReply> {
  const chunks: Uint8Array[] = [];
  let text = '';
  for (const piece of jsonChunks(document, DEPTH)) {
    text += piece;
    if (text.length < TURN_LENGTH) continue;
    chunks.push(utf8(text));
    text = '';
    await new Promise((resolve) => setImmediate(resolve));
  }
  return { status, contentType: 'application/json', body: Buffer.concat([...chunks, utf8(text)]) };
}

function* jsonChunks(value: unknown, depth: number): Generator<string> {
  if (depth === 0 || typeof value !== 'object' || value === null) {
    yield JSON.stringify(value ?? null);
  } else if (Array.isArray(value)) {
    yield '[';
    for (const [i, element] of value.entries()) {
      if (i > 0) yield ',';
      yield* jsonChunks(element, value.length > LONG_LIST ? 0 : depth - 1);
    }
    yield ']';
  } else {
    yield '{';
    const members = Object.entries(value).filter(([, member]) => member !== undefined);
    for (const [i, [name, member]] of members.entries()) {
      yield `${i > 0 ? ',' : ''}${JSON.stringify(name)}:`;
      yield* jsonChunks(member, depth - 1);
    }
    yield '}';
  }
}
