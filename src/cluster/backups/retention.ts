import type { Manifest } from './format.ts';

/**
 * Returns the backups of a schedule that are due for deletion. The input is sorted oldest first. While a backup that is kept leaves
 * a table out, the last one before it that has the table is kept as well (P14).
 */
export function beyondRetention(backups: readonly Manifest[], keep: number): Manifest[] {
  const old = backups.slice(0, -keep);
  const needed = new Set<Manifest | undefined>();
  for (const [i, { leftOut = [] }] of backups.entries()) {
    for (const { uuid } of i < old.length ? [] : leftOut)
      needed.add(
        backups.findLast(({ tables }, at) => at < i && tables.some((one) => one.uuid === uuid)),
      );
  }
  return old.filter((backup) => !needed.has(backup));
}
