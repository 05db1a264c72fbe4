import { InvariantError } from '../base/invariant/index.ts';

/**
 * Makes the error of a broken invariant, with the values that broke it. It must be thrown: the replica must stop before it sends or
 * writes anything else.
 */
export function broken(what: string, values: Readonly<Record<string, unknown>>): Error {
  const details = Object.entries(values).map(([name, value]) => `${name}=${String(value)}`);
  return new InvariantError(`raft: ${what} (${details.join(' ')})`);
}

export function assertNever(value: never): never {
  throw broken('unreachable', { value: JSON.stringify(value) });
}
