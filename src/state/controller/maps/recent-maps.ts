import { type Identified, idOf, recordChanges } from '../records.ts';
import { compareKeys, elementWith, type ListChanges, type ListKey } from '../sorted-lists.ts';
import type { ClusterMap, Stream, Table } from '../types.ts';
import {
  type ListDelta,
  type MapDelta,
  type MapRest,
  RECORD_LISTS,
  type RecordList,
  restOf,
} from './map-delta.ts';
import { EMPTY_MAP, type MapVersion } from './map-version.ts';
import { patchBetween } from './patches.ts';
import {
  changedLists,
  keyOfPiece,
  type Lists,
  listsOf,
  streamLists,
  tableLists,
  withoutLists,
} from './pieces.ts';

/** The number of older maps that are known. In a burst of new tables, a node may be hundreds of maps behind. */
const RECENT_MAX = 4_096;
/** Older maps are forgotten, too, while their changes have more keys than this for each map that may be known. */
const KEYS_PER_MAP = 64;

/** A map, with the keys at which each of its lists differs from that of the map before. */
interface Step {
  readonly rest: MapRest;
  readonly lists: readonly (readonly [name: string, keys: readonly ListKey[]])[];
}

/** Returns the changes of a list since an older map. */
type Since = <T>(name: string, list: readonly T[], keyOf: (one: T) => ListKey) => ListChanges<T>;

/** The latest maps. A receiver that knows one of them needs only the changes since then. */
export class RecentMaps {
  readonly #steps: Step[] = [];
  readonly #lengthMax: number;
  #keys = 0;
  #last: ClusterMap | undefined;

  constructor(lengthMax = RECENT_MAX) {
    this.#lengthMax = lengthMax;
  }

  remember(map: ClusterMap): void {
    const last = this.#last ?? map;
    const lists: Step['lists'][number][] = [];
    for (const name of RECORD_LISTS) {
      const { changed, gone } = recordChanges<Identified>(last[name] ?? [], map[name] ?? []);
      if (changed.length + gone.length > 0) lists.push([name, [...changed.map(idOf), ...gone]]);
    }
    for (const { name, changed, gone } of changedLists(last, map))
      lists.push([name, [...changed.map(keyOfPiece), ...gone]]);
    const step = { rest: restOf(map), lists };
    this.#steps.push(step);
    this.#keys += keysIn(step);
    this.#last = map;
    const isFull = () =>
      this.#steps.length > this.#lengthMax ||
      (this.#steps.length > 2 && this.#keys > KEYS_PER_MAP * this.#lengthMax);
    while (isFull()) this.#keys -= keysIn(this.#steps.shift() as Step);
  }

  has(version: MapVersion): boolean {
    return this.#positionOf(version) >= 0;
  }

  /** Whether one of the latest maps has this number and another digest. */
  contradicts({ number, digest }: MapVersion): boolean {
    return this.#steps.some(({ rest }) => rest.number === number && rest.digest !== digest);
  }

  /** Returns the delta for a receiver that has the map `known`. Unless both maps are among the latest, it has the complete map. */
  deltaSince(known: MapVersion, map: ClusterMap): MapDelta {
    const { rest, since } = this.#between(known, map);
    const inPieces = <R extends Table | Stream>(
      name: RecordList,
      records: readonly R[],
      own: Lists<R>,
    ): ListDelta[] => {
      const { changed, gone } = since(name, records, idOf);
      const pieces = changed.flatMap((record) =>
        Array.from(listsOf(record, own), ([list, all]) => ({
          name: list,
          ...since(list, all, keyOfPiece),
        })),
      );
      return [
        { name, changed: changed.map((record) => withoutLists(record, own)), gone },
        ...pieces,
      ];
    };
    const lists = [
      { name: 'groups', ...since('groups', map.groups, idOf) },
      { name: 'keys', ...since('keys', map.keys ?? [], idOf) },
      ...inPieces('tables', map.tables, tableLists),
      ...inPieces('streams', map.streams ?? [], streamLists),
    ];
    return {
      from: rest.number,
      number: map.number,
      digest: map.digest,
      rest: patchBetween(rest, restOf(map)),
      lists: lists.filter(({ changed, gone }) => changed.length + gone.length > 0),
    };
  }

  #between(known: MapVersion, map: ClusterMap): { readonly rest: MapRest; readonly since: Since } {
    const [from, to] = [this.#positionOf(known), this.#positionOf(map)];
    const first = this.#steps[from];
    if (!first || to < 0)
      return { rest: restOf(EMPTY_MAP), since: (_, changed) => ({ changed, gone: [] }) };
    const touched = new Map<string, Set<ListKey>>();
    // The receiver's map may be the newer one.
    for (const { lists } of this.#steps.slice(Math.min(from, to) + 1, Math.max(from, to) + 1)) {
      for (const [name, keys] of lists) {
        const all = touched.getOrInsert(name, new Set());
        for (const key of keys) all.add(key);
      }
    }
    const since: Since = <T>(name: string, list: readonly T[], keyOf: (one: T) => ListKey) => {
      const changes = { changed: [] as T[], gone: [] as ListKey[] };
      for (const key of [...(touched.get(name) ?? [])].sort(compareKeys)) {
        const element = elementWith(list, key, keyOf);
        if (element === undefined) changes.gone.push(key);
        else changes.changed.push(element);
      }
      return changes;
    };
    return { rest: first.rest, since };
  }

  #positionOf({ number, digest }: MapVersion): number {
    return this.#steps.findLastIndex(
      ({ rest }) => rest.number === number && rest.digest === digest,
    );
  }
}

function keysIn({ lists }: Step): number {
  return lists.reduce((sum, [, keys]) => sum + keys.length, 0);
}
