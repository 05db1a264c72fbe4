import { concatBytes, utf8 } from '../../../base/bytes/index.ts';
import {
  afterBlanks,
  afterString,
  type CompactItem,
  ItemView,
  PACKED_JSON_BYTES_MAX,
  type ParseMode,
  packInput,
} from '../../../state/item/index.ts';
import { ApiError } from '../errors.ts';
import { type JsonObject, parseBody } from './json.ts';

/** Where the request of an operation has members `Item`. Other members of this name at the same depth must be unknown to the operation. */
export interface ItemPlaces {
  /** The path to the objects that have such a member. `*` stands for all members of a list or map. */
  readonly path: readonly string[];
  readonly reading?: ParseMode;
}

/** No valid request has more items. */
const ITEMS_MAX = 100;
/** The numeric placeholder for each item. The blank keeps it apart from whatever follows. */
const STAND_INS = Array.from({ length: ITEMS_MAX }, (_, i) => utf8(`${i} `));
const ITEM = utf8('"Item"');
const [QUOTE, COLON, BACKSLASH] = [0x22, 0x3a, 0x5c];
const [OPEN_BRACKET, CLOSE_BRACKET, OPEN_BRACE, CLOSE_BRACE] = [0x5b, 0x5d, 0x7b, 0x7d];

/**
 * Like {@link parseBody}, but the items go from the request's bytes straight into the compact form, and are `ItemView`s in the result.
 * Undefined: something is invalid or unusual, and `parseBody` has to read the whole request, so that all errors come from there.
 */
export function parseBodyWithItems(
  body: Uint8Array,
  places: ItemPlaces,
  depth = 0,
): JsonObject | undefined {
  const items: CompactItem[] = [];
  const rest = withoutItems(body, places, items);
  if (!rest) return undefined;
  try {
    const json = parseBody(rest, depth);
    putBack(json, places.path, 0, items);
    return json;
  } catch (error) {
    if (error instanceof ApiError) return undefined;
    throw error;
  }
}

/** Adds the items to the list, and returns the body with their positions in their places. */
function withoutItems(
  body: Uint8Array,
  { path, reading }: ItemPlaces,
  items: CompactItem[],
): Uint8Array | undefined {
  const parts: Uint8Array[] = [];
  let copied = 0;
  for (let at = 0, depth = 0; at < body.length; ) {
    const byte = body[at];
    if (byte !== QUOTE) {
      if (byte === OPEN_BRACE || byte === OPEN_BRACKET) depth++;
      else if (byte === CLOSE_BRACE || byte === CLOSE_BRACKET) depth--;
      at++;
      continue;
    }
    const name = at;
    at = afterString(body, name);
    if (at < 0) return undefined;
    const colon = afterBlanks(body, at);
    if (depth !== path.length + 1 || body[colon] !== COLON) continue;
    let isItem = at - name === ITEM.length;
    for (let i = name; i < at; i++) {
      // With escapes, a client could spell a member `Item` whose number would pass for a stand-in.
      if (body[i] === BACKSLASH) return undefined;
      isItem &&= body[i] === ITEM[i - name];
    }
    if (!isItem) continue;
    // A valid request of this length has one item, or has been cut into its members. The limits of `parseBody` must see any other.
    if (copied > 0 && at > PACKED_JSON_BYTES_MAX) return undefined;
    const standIn = STAND_INS[items.length];
    const packed = packInput(body, colon + 1, reading);
    if (!standIn || !packed) return undefined;
    parts.push(body.subarray(copied, colon + 1), standIn);
    items.push(packed.item);
    copied = packed.end;
    at = packed.end;
  }
  parts.push(body.subarray(copied));
  return items.length > 0 ? concatBytes(parts) : undefined;
}

function putBack(
  json: unknown,
  path: readonly string[],
  depth: number,
  items: readonly CompactItem[],
): void {
  if (typeof json !== 'object' || json === null) return;
  const members = json as Record<string, unknown>;
  const step = path[depth];
  if (step === '*') for (const one of Object.values(members)) putBack(one, path, depth + 1, items);
  else if (step !== undefined) putBack(members[step], path, depth + 1, items);
  else if (typeof members['Item'] === 'number')
    members['Item'] = new ItemView(items[members['Item']] as CompactItem);
}
