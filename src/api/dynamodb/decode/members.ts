import { concatBytes, utf8 } from '../../../base/bytes/index.ts';
import { afterString } from '../../../state/item/index.ts';
import { ApiError, orApiError } from '../errors.ts';
import { isObject, type JsonObject, parseBody } from './json.ts';
import { type ItemPlaces, parseBodyWithItems } from './packed-items.ts';
import { ENTRIES_MAX } from './request-limits.ts';
import type { BatchMember, MemberPlaces, Shape } from './shape.ts';

/** Takes the place of a member in the parsed request. Its error waits until those of earlier parameters are reported. */
class DecodedMember {
  readonly outcome: unknown;

  constructor(outcome: unknown) {
    this.outcome = outcome;
  }
}

/** A member as it was parsed, or as it was decoded if its request is large. */
export function memberIn(json: unknown): unknown {
  return json instanceof DecodedMember ? json.outcome : json;
}

export function batchMember<T>(shape: Shape<T>): BatchMember<T> {
  return {
    ...shape,
    mayBeDecoded: true,
    decode(json, position) {
      if (!(json instanceof DecodedMember)) return shape.decode(json, position);
      if (json.outcome instanceof ApiError) throw json.outcome;
      return json.outcome as T;
    },
  };
}

/** Smaller members share a turn until they have this many bytes, which take a few milliseconds at most. */
const TURN_BYTES = 32 * 1024;
const QUOTE = 0x22;
const [OPEN_BRACKET, CLOSE_BRACKET, OPEN_BRACE, CLOSE_BRACE] = [0x5b, 0x5d, 0x7b, 0x7d];

/** Like `parseBody`, but each member is parsed and decoded in a turn of its own (E9). The bytes must not change meanwhile. */
export async function parseBodyInTurns(
  body: Uint8Array,
  { path, shape }: MemberPlaces,
  items: ItemPlaces | undefined,
  nextTurn: () => Promise<void>,
): Promise<JsonObject> {
  const places = items && { ...items, path: items.path.slice(path.length) };
  const members: DecodedMember[] = [];
  const rest: Uint8Array[] = [];
  let [copied, bytes] = [0, 0];
  for (const [start, end] of objectsAt(body, path.length)) {
    // The request is refused for this.
    if (members.length > ENTRIES_MAX) break;
    const text = body.subarray(start, end);
    const json =
      (places && parseBodyWithItems(text, places, path.length)) ?? parseBody(text, path.length);
    // Every object at this depth is replaced, so that no object of the client can pass for a stand-in.
    rest.push(body.subarray(copied, start), utf8(`{"at":${members.length}}`));
    members.push(new DecodedMember(orApiError(() => shape.decode(json, 'value'))));
    copied = end;
    bytes += text.length;
    if (bytes < TURN_BYTES) continue;
    bytes = 0;
    await nextTurn();
  }
  rest.push(body.subarray(copied));
  const json = parseBody(concatBytes(rest));
  putBack(json, path, members);
  return json;
}

/** Yields where each object begins and ends that lies within so many containers. It stops early if the JSON is not valid. */
function* objectsAt(json: Uint8Array, depth: number): Generator<readonly [number, number]> {
  for (let at = 0, open = 0, start = -1; at < json.length; at++) {
    const byte = json[at];
    if (byte === QUOTE) {
      at = afterString(json, at) - 1;
      if (at < 0) return;
    } else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) {
      if (open++ === depth) start = byte === OPEN_BRACE ? at : -1;
    } else if ((byte === CLOSE_BRACE || byte === CLOSE_BRACKET) && --open === depth && start >= 0) {
      yield [start, at + 1];
      start = -1;
    }
  }
}

function putBack(json: unknown, path: readonly string[], members: readonly DecodedMember[]): void {
  const [step, ...below] = path;
  if (typeof json !== 'object' || json === null || step === undefined) return;
  if (below.length > 0) {
    const children = step === '*' ? Object.values(json) : [(json as JsonObject)[step]];
    for (const child of children) putBack(child, below, members);
  } else if (Array.isArray(json)) {
    for (const [i, one] of json.entries())
      if (isObject(one)) json[i] = members[one['at'] as number];
  }
}
