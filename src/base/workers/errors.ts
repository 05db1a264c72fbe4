/** A class whose errors keep their class when they pass between a node and its worker. */
export type ErrorClass = abstract new (...parameters: never) => Error;

/** `structuredClone` would keep neither the class of an error nor its fields. */
export interface SentError {
  /** The position of its class in the table that both sides have, or -1. */
  readonly kind: number;
  readonly fields: Readonly<Record<string, unknown>>;
  /** Set if the receiver has thrown the error itself, in the call with this number. */
  readonly ofCall?: number | undefined;
}

export function sentError(thrown: unknown, classes: readonly ErrorClass[]): SentError {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown));
  const { name, message, stack } = error;
  const own = Object.entries(error).filter(([, value]) => Object(value) !== value);
  return {
    kind: classes.findIndex((kind) => error instanceof kind),
    fields: { ...Object.fromEntries(own), name, message, stack },
  };
}

export function revivedError({ kind, fields }: SentError, classes: readonly ErrorClass[]): Error {
  return Object.assign(Reflect.construct(Error, [], classes[kind] ?? Error), fields);
}
