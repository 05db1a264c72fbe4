import { afterString } from '../../../state/item/index.ts';
import { serializationError } from '../errors.ts';
import { refuseExcess } from './request-limits.ts';

/**
 * Deeper than any request that could be valid (an item nests 32 levels, each two deep in JSON), and
 * shallow enough for every recursive walk over the parsed body (B4).
 */
const JSON_DEPTH_MAX = 512;

const QUOTE = 0x22;

/**
 * Bytes that are not UTF-8 are refused. Replacing them would make one name of two, such as Müller
 * and Möller when they are sent in Latin-1.
 */
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export type JsonObject = Readonly<Record<string, unknown>>;

export function isObject(json: unknown): json is JsonObject {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

/**
 * Parses the body of a request, which must be a JSON object. If a name is given twice, the last
 * value counts. `__proto__` and the like are ordinary names (J1): JSON.parse makes them own
 * properties, and these objects are never copied by assignment. Throws SerializationException, or
 * ValidationException beyond the limits of request-limits.ts. A part of a request has the `depth`
 * at which it lies there.
 */
export function parseBody(body: Uint8Array, depth = 0): JsonObject {
  if (isDeeperThan(body, JSON_DEPTH_MAX - depth)) {
    throw serializationError(`The request is nested deeper than ${JSON_DEPTH_MAX} levels`);
  }
  refuseExcess(body);
  const text = decodeBody(body);
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw serializationError('The request body is not valid JSON');
  }
  if (!isObject(json)) throw serializationError('The request body must be a JSON object');
  return json;
}

function decodeBody(body: Uint8Array): string {
  try {
    return UTF8.decode(body);
  } catch {
    throw serializationError('The request body is not valid UTF-8');
  }
}

/**
 * Looks at each byte once. In UTF-8 no byte of a longer character looks like a bracket, a quote or
 * a backslash.
 */
function isDeeperThan(json: Uint8Array, limit: number): boolean {
  // Every level takes two brackets, or the text is not JSON. Most bodies are too short to be deep.
  if (json.length <= 2 * limit) return false;
  let depth = 0;
  for (let i = 0; i < json.length; i++) {
    switch (json[i]) {
      case QUOTE:
        i = afterString(json, i) - 1;
        if (i < 0) return false;
        break;
      case 0x5b: // [
      case 0x7b: // {
        if (++depth > limit) return true;
        break;
      case 0x5d: // ]
      case 0x7d: // }
        depth--;
        break;
    }
  }
  return false;
}
