/**
 * Assertions. They stay on in production: a replica whose own state contradicts itself stops before it stores or sends anything else (V7).
 * Outside a replica, the whole process stops.
 *
 * Only an {@link InvariantError} means that. Other errors, such as those of Node.js for files and sockets, fail the request or the step
 * of a job in which they occur.
 */
export class InvariantError extends Error {
  override readonly name = 'InvariantError';
}

/** A message that names values costs time to make: on a hot path, test the condition and throw {@link InvariantError}. */
export function invariant(condition: unknown, message: string): asserts condition {
  if (!condition) throw new InvariantError(message);
}
