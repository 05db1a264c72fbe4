/** The difference between two values of JSON. Arrays are compared by position, which suits lists that mostly grow at their ends. */
export type Patch =
  /** The new value. Without one, the member is removed. */
  | { readonly is?: unknown }
  /** The members or elements that differ, and the new length of an array. */
  | { readonly in: Readonly<Record<string, Patch>>; readonly length?: number };

type Members = Readonly<Record<string, unknown>>;

/** Undefined if the values are equal. Parts that are the same object are not looked into. */
export function patchBetween(before: unknown, after: unknown): Patch | undefined {
  if (before === after) return undefined;
  if (!hasMembers(before) || !hasMembers(after) || Array.isArray(before) !== Array.isArray(after))
    return { is: after };
  const patches: [string | number, Patch][] = [];
  const compare = (name: string | number) => {
    const patch = patchBetween(before[name], after[name]);
    if (patch) patches.push([name, patch]);
  };
  const length = Array.isArray(after) ? after.length : undefined;
  if (length !== undefined) for (let at = 0; at < length; at++) compare(at);
  else {
    for (const name in before) compare(name);
    for (const name in after) if (!Object.hasOwn(before, name)) compare(name);
  }
  if (patches.length === 0 && (length === undefined || length === before['length']))
    return undefined;
  return { in: Object.fromEntries(patches), ...(length !== undefined && { length }) };
}

/** Whatever the patch does not name stays the same object. */
export function patched<T>(before: T, patch: Patch | undefined): T {
  if (!patch) return before;
  if (!('in' in patch)) return patch.is as T;
  const old = before as Members;
  const memberAt = (name: string | number) => patched(old[name], patch.in[name]);
  const { length } = patch;
  if (length !== undefined) return Array.from({ length }, (_, at) => memberAt(at)) as T;
  const members = Object.keys({ ...old, ...patch.in }).map((name) => [name, memberAt(name)]);
  return Object.fromEntries(members.filter(([, value]) => value !== undefined)) as T;
}

function hasMembers(value: unknown): value is Members {
  return typeof value === 'object' && value !== null;
}
