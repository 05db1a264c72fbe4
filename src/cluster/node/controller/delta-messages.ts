import { utf8 } from '../../../base/bytes/index.ts';
import type { Buggify, Clock } from '../../../base/ports/index.ts';
import type { ListDelta, MapDelta, MapVersion } from '../../../state/controller/index.ts';
import { LongReplies } from '../rpc/long-replies.ts';

/** A message ends with the slice that makes its JSON longer than this. It then takes about a millisecond to encode and to parse. */
const MESSAGE_LENGTH = 256 * 1024;
/** The elements that are encoded at a time. A table with 20 indexes, its tags and a policy has about 100 KB, and a shard 150 bytes. */
const SLICE = 32;
/** A delta is forgotten when no node has asked for it for this long, in milliseconds. It is given to further nodes for as long. */
const KEPT_MS = 5_000;
/** The number of deltas of one message that are kept. Watchers ask for the same few. */
const SHORT_MAX = 4;

/** The place at which a message begins: the name of its delta, a list, and a position among the elements and then the keys of that list. */
export type DeltaCursor = readonly [delta: string, list: number, at: number];

/** A part of a delta. Only the first one has `rest`. */
export interface DeltaMessage extends MapDelta {
  readonly kind: 'delta';
  /** Undefined in the last message. */
  readonly next?: DeltaCursor;
}

interface CachedDelta {
  readonly name: string;
  readonly delta: MapDelta;
  readonly madeAt: number;
  /** Its first message. All are kept of the last complete map and of the last long change, which hundreds of nodes may ask for. */
  readonly messages: Map<string, Uint8Array>;
}

/** Cuts the deltas of maps into messages, and keeps them while their receivers ask for one after the other. */
export class DeltaMessages {
  readonly #clock: Clock;
  readonly #buggify: Buggify;
  readonly #short = new Map<string, Uint8Array>();
  readonly #long: LongReplies<CachedDelta>;
  /** The names of the last long delta that has a complete map, and of the last one that has not. */
  readonly #last = { complete: '', change: '' };

  constructor(clock: Clock, buggify: Buggify) {
    this.#clock = clock;
    this.#buggify = buggify;
    this.#long = new LongReplies(clock, KEPT_MS);
  }

  /**
   * The first message of the delta between two maps. If that takes several messages, it may lead to a map that is a few seconds older, so
   * that its receiver must ask again afterwards.
   */
  first(known: MapVersion, map: MapVersion, deltaOf: () => MapDelta): Uint8Array {
    const short = this.#short.get(deltaName(known, map));
    if (short) return short;
    const delta = this.#long.get(deltaName(known, map))?.delta ?? deltaOf();
    const name = deltaName(delta.from === 0 ? { number: 0, digest: 0 } : known, map);
    const now = this.#clock.monotonic();
    const complete = delta.from === 0 ? this.#long.get(this.#last.complete) : undefined;
    const isShared =
      complete && now - complete.madeAt < KEPT_MS && complete.delta.number > known.number;
    const kept = isShared ? complete : this.#long.get(name);
    if (kept) return this.#message(kept, 0, 0);
    const { bytes, isLast } = this.#encode(name, delta, 0, 0);
    if (isLast) {
      this.#short.set(name, bytes);
      if (this.#short.size > SHORT_MAX) this.#short.delete(this.#short.keys().next().value ?? '');
    } else this.#keep({ name, delta, madeAt: now, messages: new Map([['0 0', bytes]]) });
    return bytes;
  }

  /** Undefined if the delta is forgotten. */
  next([name, list, at]: DeltaCursor): Uint8Array | undefined {
    const kept = this.#long.get(name);
    return kept && this.#message(kept, list, at);
  }

  #keep(kept: CachedDelta): void {
    this.#long.keep(kept.name, kept);
    const kind = kept.delta.from === 0 ? 'complete' : 'change';
    if (this.#last[kind] !== kept.name) this.#long.get(this.#last[kind])?.messages.clear();
    this.#last[kind] = kept.name;
  }

  #message(kept: CachedDelta, list: number, at: number): Uint8Array {
    const place = `${list} ${at}`;
    const bytes = kept.messages.get(place) ?? this.#encode(kept.name, kept.delta, list, at).bytes;
    if (Object.values(this.#last).includes(kept.name)) kept.messages.set(place, bytes);
    return bytes;
  }

  #encode(name: string, { lists, rest, ...versions }: MapDelta, first: number, from: number) {
    const isSmall = this.#buggify('controller: small messages');
    const [size, lengthMax] = isSmall ? [2, 512] : [SLICE, MESSAGE_LENGTH];
    const slices: string[] = [];
    let [list, at, length] = [first, from, 0];
    for (let all = lists[list]; all && length < lengthMax; all = lists[list]) {
      const text = JSON.stringify(sliceDelta(all, at, at + size));
      slices.push(text);
      length += text.length;
      at += size;
      if (at >= all.changed.length + all.gone.length) [list, at] = [list + 1, 0];
    }
    const isLast = list >= lists.length;
    const head: Omit<DeltaMessage, 'lists'> = {
      kind: 'delta',
      ...versions,
      rest: first === 0 && from === 0 ? rest : undefined,
      ...(!isLast && { next: [name, list, at] }),
    };
    const text = `${JSON.stringify(head).slice(0, -1)},"lists":[${slices.join()}]}`;
    return { bytes: utf8(text), isLast };
  }
}

function deltaName(known: MapVersion, map: MapVersion): string {
  return `${known.number} ${known.digest} ${map.number} ${map.digest}`;
}

function sliceDelta({ name, changed, gone }: ListDelta, from: number, to: number): ListDelta {
  const [first, end] = [from, to].map((at) => Math.max(0, at - changed.length));
  return { name, changed: changed.slice(from, to), gone: gone.slice(first, end) };
}
