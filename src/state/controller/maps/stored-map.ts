import { ByteWriter, utf8, utf8Text } from '../../../base/bytes/index.ts';
import type { FeatureLevel } from '../../../base/levels/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import { FIRST_LEVEL, hasRule } from '../../rules/index.ts';
import type { BackupState } from '../backup-types.ts';
import type { ControllerState } from '../change.ts';
import { type Identified, type RecordChanges, recordChanges, recordWith } from '../records.ts';
import type { AccessKey, ClusterMap, GroupRecord, Stream, Table } from '../types.ts';
import type { MapRest } from './map-delta.ts';
import {
  changedListsOf,
  type Lists,
  listsOf,
  type Piece,
  streamLists,
  tableLists,
  withoutLists,
} from './pieces.ts';
import { pageWrites } from './stored-pages.ts';

// The keys of the controller's state. The values are JSON. docs/internals/on-disk.md describes all of them.
const HEAD_KEY = Uint8Array.of(0x01);
const TABLE = 0x02;
const GROUP = 0x05;
const ACCESS_KEY = 0x06;
const STREAM = 0x08;
const NODES = 0x0c;
const REMOVED = 0x0d;
const BACKUPS_KEY = Uint8Array.of(0x0e);
const ENDED_SECRETS_KEY = Uint8Array.of(0x10);

/** The number of nodes under one key. */
const NODES_PER_KEY = 16;

/** Everything that has no key of its own. */
interface Head extends Omit<ControllerState, 'map'> {
  readonly map: Omit<MapRest, 'level' | 'nodes' | 'removed'> &
    /** Both have keys of their own from level 9 on, like `backups`. */
    Partial<Pick<MapRest, 'nodes' | 'removed'>> & {
      /** Undefined at level 1, so that the level 1 build finds the same record that it would write itself. */
      readonly level?: FeatureLevel;
      /** All groups, in states of builds in which they had no records of their own. */
      readonly groups?: readonly GroupRecord[];
    };
}

/**
 * The map in the controller's replicated state. From level 9 on, the pieces of tables and streams are in pages. A record that was stored
 * whole stays so until it changes, so that the conversion takes no larger step than a change did before.
 */
export class StoredMap {
  #hasGroupRecords = true;
  /** The tables and streams that are stored with their pieces. */
  readonly #whole = { [TABLE]: new Set<number>(), [STREAM]: new Set<number>() };

  /** Undefined if the cluster is not formed. `pages` are those of the same state. */
  restore(
    state: Reader,
    pages: ReadonlyMap<string, readonly Piece[]>,
  ): ControllerState | undefined {
    const completed = <R extends Identified>(
      space: typeof TABLE | typeof STREAM,
      own: Lists<R>,
    ) => {
      const whole = this.#whole[space];
      whole.clear();
      return records<R>(state, space).map((record) => {
        if ([...listsOf(record, own).values()].every(({ length }) => length === 0))
          return own(record, <P extends Piece>(name: string) => (pages.get(name) ?? []) as P[]);
        whole.add(record.id);
        return record;
      });
    };
    const tables = completed<Table>(TABLE, tableLists);
    const streams = completed<Stream>(STREAM, streamLists);
    const head = read<Head>(state, HEAD_KEY);
    this.#hasGroupRecords = !head?.map.groups;
    if (!head) return undefined;
    const { map: known, ...ids } = head;
    const keys = records<AccessKey>(state, ACCESS_KEY);
    const backups = read<BackupState>(state, BACKUPS_KEY);
    const endedSecrets = read<ClusterMap['endedSecrets']>(state, ENDED_SECRETS_KEY);
    const map: ClusterMap = {
      ...known,
      // The level 1 build stores neither of them.
      digest: known.digest ?? 0,
      level: known.level ?? FIRST_LEVEL,
      nodes: known.nodes ?? records<ClusterMap['nodes']>(state, NODES).flat(),
      removed: known.removed ?? records<ClusterMap['removed']>(state, REMOVED).flat(),
      groups: known.groups ?? records<GroupRecord>(state, GROUP),
      tables,
      ...(backups && { backups }),
      ...(endedSecrets && { endedSecrets }),
      ...(keys.length > 0 && { keys }),
      ...(streams.length > 0 && { streams }),
    };
    return { ...ids, map };
  }

  /** Must be called for every change of the map. Returns the writes that store it. */
  writes(before: ClusterMap, { map: after, ...ids }: ControllerState): Write[] {
    const hasPieces = hasRule(after.level, 'map-pieces');
    const inPieces = <R extends Identified>(
      space: typeof TABLE | typeof STREAM,
      [old = [], next = []]: (readonly R[] | undefined)[],
      own: Lists<R>,
    ): Write[] => {
      const whole = this.#whole[space];
      const { changed, gone } = recordChanges(old, next);
      const pages = [...gone, ...changed.map(({ id }) => id)].flatMap((id) => {
        const paged = whole.delete(id) ? undefined : recordWith(old, id);
        const record = recordWith(next, id);
        if (hasPieces) return changedListsOf(paged, record, own).flatMap(pageWrites);
        if (record) whole.add(id);
        return [];
      });
      const stored = hasPieces ? changed.map((record) => withoutLists(record, own)) : changed;
      return [...recordWrites(space, { changed: stored, gone }), ...pages];
    };
    const groups = recordChanges(this.#hasGroupRecords ? before.groups : [], after.groups);
    this.#hasGroupRecords = true;
    return [
      ...restWrites(before, after, ids),
      ...inPieces(TABLE, [before.tables, after.tables], tableLists),
      ...recordWrites(GROUP, groups),
      ...recordWrites(ACCESS_KEY, recordChanges(before.keys ?? [], after.keys ?? [])),
      ...inPieces(STREAM, [before.streams, after.streams], streamLists),
    ];
  }
}

function restWrites(before: ClusterMap, after: ClusterMap, ids: Omit<Head, 'map'>): Write[] {
  const { number, digest, clusterId, level, nodes, removed, backups, endedSecrets } = after;
  const headWith = (more: Partial<MapRest>): Write => {
    const head: Head = { ...ids, map: { number, digest, clusterId, ...more } };
    return { key: HEAD_KEY, value: json(head) };
  };
  if (!hasRule(level, 'level-records')) return [headWith({ nodes, removed })];
  if (!hasRule(level, 'map-pieces'))
    return [headWith({ level, ...optionalsOf(after), nodes, removed })];
  const old: Partial<MapRest> = hasRule(before.level, 'map-pieces') ? before : {};
  return [
    headWith({ level, ...optionalsOf({ ...after, backups: undefined, endedSecrets: undefined }) }),
    ...nodeWrites(NODES, old.nodes, nodes),
    ...nodeWrites(REMOVED, old.removed, removed),
    ...(backups === old.backups ? [] : [{ key: BACKUPS_KEY, value: backups && json(backups) }]),
    ...(endedSecrets === old.endedSecrets
      ? []
      : [{ key: ENDED_SECRETS_KEY, value: endedSecrets && json(endedSecrets) }]),
  ];
}

/** These members are left out unless they are set, so that every release stores the same bytes. */
function optionalsOf({
  backgroundLimit,
  leaderZone,
  replicationFactor,
  clockLags,
  backups,
  requiresKeys,
  endedSecrets,
}: MapRest) {
  return {
    ...(backgroundLimit !== undefined && { backgroundLimit }),
    ...(leaderZone !== undefined && { leaderZone }),
    ...(replicationFactor && { replicationFactor }),
    ...(clockLags && { clockLags }),
    ...(backups && { backups }),
    ...(requiresKeys && { requiresKeys }),
    ...(endedSecrets && { endedSecrets }),
  };
}

function nodeWrites<T>(space: number, before: readonly T[] = [], after: readonly T[]): Write[] {
  const writes: Write[] = [];
  const end = before === after ? 0 : Math.max(before.length, after.length);
  for (let at = 0; at < end; at += NODES_PER_KEY) {
    const [old, next] = [before.slice(at, at + NODES_PER_KEY), after.slice(at, at + NODES_PER_KEY)];
    if (old.length === next.length && next.every((node, i) => node === old[i])) continue;
    writes.push({ key: recordKey(space, at), value: next.length > 0 ? json(next) : undefined });
  }
  return writes;
}

function recordKey(space: number, id: number): Uint8Array {
  return new ByteWriter(5).u8(space).u32(id).take();
}

function read<T>(state: Reader, key: Uint8Array): T | undefined {
  const value = state.get(key);
  return value && (JSON.parse(utf8Text(value)) as T);
}

/** Returns the records in the order of their ids. */
function records<T>(state: Reader, space: number): T[] {
  const found: T[] = [];
  const cursor = state.range({ from: Uint8Array.of(space), to: Uint8Array.of(space + 1) });
  for (let pair = cursor.next(); pair; pair = cursor.next()) {
    found.push(JSON.parse(utf8Text(pair.value)) as T);
  }
  cursor.close();
  return found;
}

function recordWrites<T extends Identified>(
  space: number,
  { changed, gone }: RecordChanges<T>,
): Write[] {
  return [
    ...changed.map((record) => ({ key: recordKey(space, record.id), value: json(record) })),
    ...gone.map((id) => ({ key: recordKey(space, id), value: undefined })),
  ];
}

function json(value: unknown): Uint8Array {
  return utf8(JSON.stringify(value));
}
