import { ByteReader, ByteWriter, utf8Text } from '../../../base/bytes/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import {
  type AttributeValue,
  type Condition,
  ConditionEvaluator,
  contains,
  decodeBase64,
  decodeStoredItem,
  encodeBase64,
  type HashRange,
  hashAfter,
  ITEM_STEPS_MAX,
  type Item,
  type Projection,
  projector,
  readCondition,
  sizeOfItem,
  tooMuchWork,
  writeCondition,
} from '../../../state/item/index.ts';
import type { Change } from '../changes.ts';
import type { KeyVersion } from '../runs.ts';
import type { OutputFormat } from '../transfer-ports.ts';
import { TransferError } from './buckets.ts';

export type ExportView = 'NEW_IMAGE' | 'NEW_AND_OLD_IMAGES';

/** The filter of an export, as it is stored in JSON with the export's plan. */
export interface ExportFilter {
  /** The conditions that an item must meet, each in Base64 of its form in the log. */
  readonly conditions: readonly string[];
  readonly projection: Projection | undefined;
  /** Set if they allow only one partition key. */
  readonly hash: string | undefined;
}

export interface ExportRow<Content = Item | string> {
  readonly key: Uint8Array;
  /** An item, its JSON, or the record of a change as `changeText` takes it. */
  readonly item: Content;
  /** The size of its items by DynamoDB's rules, and the length of their JSON before a projection. */
  readonly size: number;
  readonly length: number;
}

export function encodeFilter(
  conditions: readonly Condition[],
  projection: Projection | undefined,
  hash: string | undefined,
): ExportFilter {
  const encodeCondition = (condition: Condition) => {
    const writer = new ByteWriter(256);
    writeCondition(writer, condition, true);
    return encodeBase64(writer.view());
  };
  return { conditions: conditions.map(encodeCondition), projection, hash };
}

/** Makes the lines of an export of the items and changes of an archive. Throws {@link TransferError} if a condition takes too much work. */
export class ExportRows {
  readonly #hash: string | undefined;
  readonly #conditions: readonly ConditionEvaluator[];
  readonly #project: ((item: Item) => Item) | undefined;

  constructor(filter: ExportFilter | undefined) {
    this.#hash = filter?.hash;
    this.#project = filter?.projection && projector(filter.projection);
    this.#conditions = (filter?.conditions ?? []).map((text) => {
      const decoded = decodeBase64(text);
      invariant(decoded.ok, 'the filter of an export is not in Base64');
      return new ConditionEvaluator(readCondition(new ByteReader(decoded.bytes)), ITEM_STEPS_MAX);
    });
  }

  /** The part of a range that can have rows. */
  within(range: HashRange): HashRange | undefined {
    const hash = this.#hash;
    if (hash === undefined) return range;
    return contains(range, hash) ? { hashStart: hash, hashEnd: hashAfter(hash) } : undefined;
  }

  /** The archive has the JSON that `dynamodb-json` needs. It is parsed only for a filter or another format. */
  ofItem(version: KeyVersion, format: OutputFormat): ExportRow | undefined {
    if (format === 'dynamodb-json' && !this.#project && this.#conditions.length === 0)
      return { ...version, item: utf8Text(version.item), length: version.item.length };
    const item = decodeStoredItem(version.item);
    return this.#accepts(item) ? this.#projected(version, item) : undefined;
  }

  /** As in DynamoDB, the new image must meet the conditions, or the old one if the item was deleted. */
  ofChange(
    { key, stamp, oldImage, newImage }: Change,
    keyNames: readonly string[],
    view: ExportView,
  ): ExportRow<Item> | undefined {
    const latest = decodeStoredItem((newImage ?? (oldImage as KeyVersion)).item);
    if (!this.#accepts(latest)) return undefined;
    const keys = new Map(keyNames.map((name) => [name, latest.get(name) as AttributeValue]));
    const micros = { type: 'N', value: String(stamp) } as const;
    const item = new Map<string, AttributeValue>([
      ['Metadata', { type: 'M', value: new Map([['WriteTimestampMicros', micros]]) }],
      ['Keys', { type: 'M', value: keys }],
    ]);
    let [size, length] = [0, key.length];
    const add = (name: string, version: KeyVersion, attributes: Item) => {
      const image = this.#projected(version, attributes);
      item.set(name, { type: 'M', value: image.item });
      size += image.size;
      length += image.length;
    };
    if (oldImage && view !== 'NEW_IMAGE')
      add('OldImage', oldImage, newImage ? decodeStoredItem(oldImage.item) : latest);
    if (newImage) add('NewImage', newImage, latest);
    return { key, item, size, length };
  }

  /** The change to a table that has only the items which meet the conditions. Undefined: that table does not change. */
  narrowed(change: Change): Change | undefined {
    if (this.#conditions.length === 0) return change;
    const [oldImage, newImage] = [change.oldImage, change.newImage].map((image) =>
      image && this.#accepts(decodeStoredItem(image.item)) ? image : undefined,
    );
    return (oldImage ?? newImage) && { ...change, oldImage, newImage };
  }

  #accepts(item: Item): boolean {
    return this.#conditions.every((condition) => {
      const isMet = condition.evaluate(item);
      if (isMet === undefined) throw new TransferError('FilterTooExpensive', tooMuchWork('filter'));
      return isMet;
    });
  }

  #projected({ key, size, item: { length } }: KeyVersion, whole: Item): ExportRow<Item> {
    const item = this.#project?.(whole);
    return { key, item: item ?? whole, size: item ? sizeOfItem(item) : size, length };
  }
}
