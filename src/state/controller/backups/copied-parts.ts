import type { Write } from '../../../storage/engine/index.ts';
import type { CopiedPart, TableCopy } from '../backup-types.ts';
import type { Change } from '../change.ts';
import { changedList, type Piece } from '../maps/pieces.ts';
import { pageWrites } from '../maps/stored-pages.ts';
import { recordChanges, recordWith } from '../records.ts';
import type { ClusterMap, TableId } from '../types.ts';

const PREFIX = 'parts ';

function listName(table: TableId, copy: number): string {
  return `${PREFIX}${table} ${copy}`;
}

/**
 * The parts of the copies in progress, with the names of their files. Only the controller's leader needs them, when it completes a copy.
 * From level 9 on they are therefore no part of the map, which has only the ranges that are done.
 */
export class CopiedParts {
  readonly #lists = new Map<string, readonly CopiedPart[]>();

  restore(pages: ReadonlyMap<string, readonly Piece[]>): void {
    this.#lists.clear();
    for (const [name, parts] of pages)
      if (name.startsWith(PREFIX)) this.#lists.set(name, parts as readonly CopiedPart[]);
  }

  /** The parts of a copy of the present map, in the order of their hashes. */
  partsOf(table: TableId, copy: TableCopy): readonly CopiedPart[] {
    return copy.done ? (this.#lists.get(listName(table, copy.id)) ?? []) : copy.parts;
  }

  /** Must be called for every change of the map. Stores its parts, and forgets those of the copies that have ended. */
  take(before: ClusterMap, after: ClusterMap, { parts = [] }: Change): Write[] {
    const writes = parts.flatMap(({ table, copy, all }) => this.#set(listName(table, copy), all));
    if (this.#lists.size === 0) return writes;
    const { changed, gone } = recordChanges(before.tables, after.tables);
    const ended = [...gone, ...changed.map(({ id }) => id)].flatMap((table) => {
      const left = recordWith(after.tables, table)?.copies ?? [];
      return (recordWith(before.tables, table)?.copies ?? [])
        .filter(({ id }) => !left.some((copy) => copy.id === id && copy.done))
        .flatMap(({ id }) => this.#set(listName(table, id), []));
    });
    return [...writes, ...ended];
  }

  #set(name: string, parts: readonly CopiedPart[]): Write[] {
    const writes = changedList(name, this.#lists.get(name), parts).flatMap(pageWrites);
    if (parts.length > 0) this.#lists.set(name, parts);
    else this.#lists.delete(name);
    return writes;
  }
}
