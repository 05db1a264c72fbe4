// Compares three things for each setting: the template, what the stack has applied before, and the table.

import type { DeclaredTable } from './declare.ts';
import { entriesFor, entryOfExport, settingEntry, type TableRecord } from './record.ts';
import { comparable, fullName, kindOf, type Settings, settingsOf } from './settings.ts';

/** A setting that somebody else has changed. It is a conflict if the template has changed it too, and the user has not decided. */
export interface Drift {
  readonly name: string;
  readonly text: string;
  readonly isConflict: boolean;
}

export interface Choices {
  /** The kinds of settings that are neither read nor changed. */
  readonly without?: readonly string[] | undefined;
  /** The full names of the settings that become what the template says, although others have changed them. `true` means all conflicts. */
  readonly overwrite?: readonly string[] | true | undefined;
  /** The full names of the conflicts in which the table stays as it is. */
  readonly keep?: readonly string[] | undefined;
}

export interface Comparison {
  /** The template's settings, without those that stay as they are. */
  readonly wanted: Settings;
  readonly drift: readonly Drift[];
  /** The record's entries while the table is being changed, and afterwards. */
  readonly during: readonly string[];
  readonly after: readonly string[];
}

export function compare(
  table: DeclaredTable,
  present: Settings,
  record: TableRecord,
  { without = [], overwrite = [], keep = [] }: Choices,
): Comparison {
  const declared = settingsOf(table);
  const wanted: Record<string, string | undefined> = {};
  const drift: Drift[] = [];
  const after = Object.entries(table.exports ?? {}).map(([name, attribute]) =>
    entryOfExport(name, table.name, attribute),
  );
  const during: string[] = [];
  for (const name of Object.keys({ ...declared, ...present })) {
    const [next, now] = [declared, present].map((one) => settingEntry(name, comparable(one, name)));
    const [applied, off] = [entriesFor(record, name), settingEntry(name)];
    const isLeftOut = without.includes(kindOf(name));
    after.push(...(isLeftOut ? applied : [next as string]).filter((entry) => entry !== off));
    if (isLeftOut) continue;
    const full = fullName(table.name, name);
    const isForeign = now !== next && !applied.includes(now as string);
    const isConflict = applied.some((entry) => entry !== next);
    if (isForeign && !(overwrite === true ? isConflict : overwrite.includes(full))) {
      const text = difference(name, present[name], declared[name]);
      drift.push({ name: full, text, isConflict: isConflict && !keep.includes(full) });
      continue;
    }
    wanted[name] = declared[name];
    // An index or a stream is replaced by way of having none, and takes its throughput or policy with it.
    const owner = name === 'stream-policy' ? 'stream' : name.replace(/^(\/.*):throughput$/, '$1');
    if (now !== next || declared[owner] !== present[owner])
      during.push(now as string, next as string, off);
  }
  return { wanted, drift, during, after };
}

function difference(name: string, present?: string, declared?: string): string {
  const isLong = kindOf(name) === 'policy' || /^\/[^:]*$/.test(name);
  if (isLong && present && declared) return 'the table has another one than the template';
  const shown = (value?: string) => (value === undefined ? 'none' : isLong ? 'one' : `"${value}"`);
  return `the table has ${shown(present)}, and the template ${shown(declared)}`;
}
