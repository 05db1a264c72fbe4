import { type ByteReader, ByteWriter } from '../../base/bytes/index.ts';
import { EarlierLayouts, readStoredItem, writeStoredItem } from './codec-item.ts';
import { CompactItem, jsonLengthOf } from './compact/compact-item.ts';
import { formForReceiver } from './compact/pack.ts';
import type { JsonList } from './json-list.ts';
import { JsonListWriter } from './json-list-writer.ts';
import type { StoredItem } from './operation.ts';

/** The receiver converts a list in one turn (E7). Items beyond this much JSON are therefore converted by the sender, in its slices. */
const CONVERTED_BYTES_MAX = 1024 * 1024;
const FIRST_BUFFER_BYTES = 32 * 1024;

/** Collects the whole items of a page for another node as they are stored. Nested items have three times as much JSON. */
export class PackedListWriter {
  readonly #earlier = new EarlierLayouts();
  #writer: ByteWriter | undefined;
  #jsonBytes = 0;

  /** Copies the item, and returns the number of bytes written. */
  add(item: StoredItem): number {
    this.#writer ??= new ByteWriter(FIRST_BUFFER_BYTES);
    const { length } = this.#writer;
    this.#jsonBytes += jsonLengthOf(item);
    const sent = this.#jsonBytes > CONVERTED_BYTES_MAX ? formForReceiver(item, false) : item;
    writeStoredItem(this.#writer, sent, this.#earlier);
    return this.#writer.length - length;
  }

  finish(): Uint8Array | undefined {
    return this.#writer?.view();
  }
}

/** Converts the items from here to the end of the reader. */
export function readPackedList(reader: ByteReader): JsonList {
  const [list, earlier] = [new JsonListWriter(), new EarlierLayouts()];
  while (reader.remaining > 0) {
    const item = readStoredItem(reader, earlier);
    if (item instanceof CompactItem) list.addCompact(item, undefined);
    else list.addJson(item.json);
  }
  return list.finish();
}
