import { ApiRefusal } from '../client/index.ts';

/** Puts the place before the message of an error. */
export function errorAt(place: string, error: unknown): Error {
  const reason = error instanceof ApiRefusal ? error.reason : (error as Error).message;
  return new Error(`${place}: ${reason}`, { cause: error });
}

/** For `catch`: rejects with the place before the message. */
export function failingAt(place: string): (error: unknown) => never {
  return (error) => {
    throw errorAt(place, error);
  };
}

/** Returns the result of `read`, or throws with the place before the message. */
export function readAt<T>(place: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw errorAt(place, error);
  }
}
