/**
 * Limits the speed of background work. It is called after each piece of work with its size, and the work continues when the promise
 * resolves. Sizes are in bytes unless stated otherwise.
 */
export type Pace = (size: number) => Promise<void>;

/** A pace without pauses. */
export const AT_ONCE: Pace = () => Promise.resolve();
