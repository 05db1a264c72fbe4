/**
 * Microseconds since the Unix epoch, by which archives and global tables order changes. The brand is optional, so that arithmetic and codecs
 * need no casts, while a value that is converted twice or in the wrong direction does not compile.
 */
export type Timestamp = number & { readonly unit?: 'microseconds' };

type Milliseconds = number & { readonly unit?: 'milliseconds' };

export function fromMs(time: Milliseconds): Timestamp {
  return 1000 * time;
}

/** The result may have a fraction. */
export function toMs(timestamp: Timestamp): Milliseconds {
  return timestamp / 1000;
}
