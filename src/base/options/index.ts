/**
 * Checks the names of the options that a program gives to a function of the package, and has the default that these functions share.
 *
 * In: the options as a caller without types may give them. Out: nothing, or a `TypeError`.
 * Promised: an option is never ignored because of its name. The message never contains a value, which may be a secret.
 */

import { printable } from '../bytes/index.ts';

/** Every runtime has it, but the types of the portable layers know no runtime. */
declare const console: { warn(message: string): void };

/** The default of the option `notice`. A message may quote a handler's error, a file or a server, which must not command the terminal. */
export function defaultNotice(message: string): void {
  console.warn(`flotilla: ${printable(message)}`);
}

/** Each option of a type. The compiler refuses such a table if it lacks an option or has a further one. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/** Throws a TypeError for the first unknown option. It names the nearest known one, or all of them if none is near. */
export function checkOptionNames(owner: string, options: unknown, known: object): void {
  if (typeof options !== 'object' || options === null || Array.isArray(options))
    throw new TypeError(`the options of ${owner} must be an object`);
  const names = Object.keys(known);
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown === undefined) return;
  const nearest = nearestTo(unknown, names);
  const advice = nearest ? `did you mean ${nearest}?` : `its options are ${names.join(', ')}`;
  throw new TypeError(`${owner} has no option ${unknown}: ${advice}`);
}

/** A name is near if few letters differ, or if one name is a part of the other, as `timeout` is of `timeoutMs`. */
export function nearestTo(unknown: string, names: readonly string[]): string | undefined {
  const given = unknown.toLowerCase();
  const near = names.flatMap((name) => {
    const own = name.toLowerCase();
    const distance = editDistance(given, own);
    const isPart =
      Math.min(given.length, own.length) > 2 && (own.includes(given) || given.includes(own));
    return isPart || distance <= Math.ceil(given.length / 3) ? { name, distance } : [];
  });
  return near.sort((a, b) => a.distance - b.distance)[0]?.name;
}

/** Levenshtein's distance. */
export function editDistance(a: string, b: string): number {
  let above = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 0; i < a.length; i++) {
    const row = [i + 1];
    for (let j = 0; j < b.length; j++) {
      const replaced = (above[j] as number) + (a[i] === b[j] ? 0 : 1);
      row.push(Math.min(replaced, (above[j + 1] as number) + 1, (row[j] as number) + 1));
    }
    above = row;
  }
  return above[b.length] as number;
}
