import { changesBetween, EMPTY_MAP, type MapChanges, type MapVersion } from './map-changes.ts';
import { type RecordChanges, recordWith } from './records.ts';
import type { ClusterMap } from './types.ts';

/** The number of older maps that are known. In a burst of new tables, a node may be hundreds of maps behind. */
const RECENT_MAX = 4_096;

/** A map, with the ids of the records in which it differs from the one before. */
interface Step extends MapVersion, Pick<ClusterMap, 'nodes' | 'removed'> {
  readonly groups: readonly number[];
  readonly tables: readonly number[];
  readonly keys: readonly number[];
  readonly streams: readonly number[];
}

/** The latest maps. A receiver that knows one of them needs only the changes since then. */
export class RecentMaps {
  readonly #steps: Step[] = [];
  readonly #lengthMax: number;
  #last = EMPTY_MAP;

  constructor(lengthMax = RECENT_MAX) {
    this.#lengthMax = lengthMax;
  }

  remember(map: ClusterMap): void {
    const { number, digest, nodes, removed } = map;
    const { groups, tables, keys, streams } = changesBetween(this.#last, map);
    this.#steps.push({
      number,
      digest,
      nodes,
      removed,
      groups: idsIn(groups),
      tables: idsIn(tables),
      keys: keys ? idsIn(keys) : [],
      streams: streams ? idsIn(streams) : [],
    });
    if (this.#steps.length > this.#lengthMax) this.#steps.shift();
    this.#last = map;
  }

  has(version: MapVersion): boolean {
    return this.#positionOf(version) >= 0;
  }

  /** Whether one of the latest maps has this number and another digest. */
  contradicts({ number, digest }: MapVersion): boolean {
    return this.#steps.some((step) => step.number === number && step.digest !== digest);
  }

  /** Returns the changes for a receiver that has the map `known`. Unless both maps are among the latest, they are the complete map. */
  changesSince(known: MapVersion, map: ClusterMap): MapChanges {
    const [from, to] = [this.#positionOf(known), this.#positionOf(map)];
    const first = this.#steps[from];
    if (!first || to < 0) return changesBetween(EMPTY_MAP, map);
    // The receiver's map may be the newer one.
    const steps = this.#steps.slice(Math.min(from, to) + 1, Math.max(from, to) + 1);
    const { number, nodes, removed } = first;
    const keys = steps.flatMap((step) => step.keys);
    const streams = steps.flatMap((step) => step.streams);
    return {
      ...changesBetween({ ...map, number, nodes, removed }, map),
      groups: changesOf(
        map.groups,
        steps.flatMap(({ groups }) => groups),
      ),
      tables: changesOf(
        map.tables,
        steps.flatMap(({ tables }) => tables),
      ),
      ...(keys.length > 0 && { keys: changesOf(map.keys ?? [], keys) }),
      ...(streams.length > 0 && { streams: changesOf(map.streams ?? [], streams) }),
    };
  }

  #positionOf({ number, digest }: MapVersion): number {
    return this.#steps.findLastIndex((step) => step.number === number && step.digest === digest);
  }
}

function idsIn({ changed, gone }: RecordChanges<{ readonly id: number }>): readonly number[] {
  return [...changed.map(({ id }) => id), ...gone];
}

function changesOf<T extends { readonly id: number }>(
  records: readonly T[],
  ids: readonly number[],
): RecordChanges<T> {
  const sorted = [...new Set(ids)].sort((a, b) => a - b);
  return {
    changed: sorted.flatMap((id) => recordWith(records, id) ?? []),
    gone: sorted.filter((id) => !recordWith(records, id)),
  };
}
