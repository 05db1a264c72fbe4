/** An object that a user has written, of which nothing is known yet. */
export type Members = Readonly<Record<string, unknown>>;

/** The kind of a value, such as `Object`, `Set` or `Date`. Unlike `instanceof`, this works for values from another context. */
export function typeTagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

export function isMembers(value: unknown): value is Members {
  return typeTagOf(value) === 'Object';
}

/** The value if it is an object, and otherwise an empty one. */
export function membersOf(value: unknown): Members {
  return isMembers(value) ? value : {};
}

/** The objects in the value, if it is a list. */
export function objectsOf(value: unknown): Members[] {
  return Array.isArray(value) ? value.filter(isMembers) : [];
}

/** Changes the value of each member, and leaves out those that become undefined. */
export function mapMembers(
  members: Members,
  change: (value: unknown, name: string) => unknown,
): Members {
  const changed = Object.entries(members).map(([name, value]) => [name, change(value, name)]);
  return Object.fromEntries(changed.filter(([, value]) => value !== undefined));
}
