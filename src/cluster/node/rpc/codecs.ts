import { type ByteReader, type ByteWriter, utf8 } from '../../../base/bytes/index.ts';
import { parseJson } from '../../wire/index.ts';

/** The form of a request or a response on the wire. Control messages are JSON, since they are few. Messages with items are binary. */
export interface Codec<Value> {
  write(writer: ByteWriter, value: Value): void;
  /** Throws `MalformedError`. */
  read(reader: ByteReader): Value;
}

export const NOTHING: Codec<undefined> = { write() {}, read: () => undefined };

export const BOOLEAN: Codec<boolean> = {
  write: (writer, value) => writer.boolean(value),
  read: (reader) => reader.boolean(),
};

export const VARINT: Codec<number> = {
  write: (writer, value) => writer.varint(value),
  read: (reader) => reader.varint(),
};

/** A JSON codec, which consumes the rest of the message. */
export function json<Value>(): Codec<Value> {
  return {
    write: (writer, value) => writer.raw(utf8(JSON.stringify(value))),
    read: (reader) => parseJson(reader.raw(reader.remaining)) as Value,
  };
}

/** A value at the end of a message, which may be left out. Builds that do not know it neither send nor read it. */
export function trailing<Value>(codec: Codec<Value>): Codec<Value | undefined> {
  return {
    write: (writer, value) => value !== undefined && codec.write(writer, value),
    read: (reader) => (reader.remaining > 0 ? codec.read(reader) : undefined),
  };
}
