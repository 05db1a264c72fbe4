import type { Bucket } from '../../base/ports/index.ts';
import type { Table } from '../../state/controller/index.ts';
import type {
  Item,
  ItemKey,
  KeyType,
  WriteOperation,
  WriteOutcome,
} from '../../state/item/index.ts';

/** The things that exports and imports need from their environment, apart from the backup store. */
export interface TransferPorts {
  readonly formats: ItemFormats;
  readonly rowRules: RowRules;
  /** The locations to which `S3Bucket` names resolve. If undefined, each bucket is a folder of the backup store. */
  readonly buckets?: ReadonlyMap<string, Bucket> | undefined;
}

export interface InputFormat {
  readonly format: 'json' | 'ion' | 'csv';
  readonly compression: 'none' | 'gzip' | 'zstd';
  readonly delimiter?: string | undefined;
  readonly header?: readonly string[] | undefined;
  /** Whether a row may have a condition beside its item. */
  readonly hasConditions?: boolean | undefined;
  /** The partition key, the sort key, and the keys of the indexes. */
  readonly keys: readonly {
    readonly name: string;
    readonly type: KeyType;
    readonly bytesMax: number;
    readonly isOfIndex: boolean;
    /** These two are for the attributes of vector indexes: see `vectorRulesOf`. */
    readonly dimensions?: number;
    readonly mayBeEmpty?: boolean;
  }[];
}

export type OutputFormat = 'dynamodb-json' | 'ion';

/** A valid item, or the reason why a row is invalid. A problem without a line says why the rest of the file cannot be read. */
export type FileRow =
  | {
      readonly line: number;
      readonly item: Item;
      readonly condition?: object;
      readonly problem?: undefined;
    }
  | {
      readonly line?: number;
      readonly item?: undefined;
      readonly condition?: undefined;
      readonly problem: string;
    };

export type PlannedRow =
  | { readonly key: ItemKey; readonly operation: WriteOperation; readonly problem?: undefined }
  | { readonly problem: string };

/** What the API knows about the rows of a bulk put. */
export interface RowRules {
  /** `condition` has the row's other members, as they would be in a PutItem. */
  plan(table: Table, item: Item, condition: object | undefined): PlannedRow;
  /** The write units, and the bytes that count for the table and each index. */
  costOf(
    table: Table,
    outcome: Exclude<WriteOutcome, { kind: 'invalid' }>,
  ): { readonly units: number; readonly bytes: readonly (readonly [string, number])[] };
}

/** A line of `manifest-files.json`. */
export interface ExportedFile {
  readonly itemCount: number;
  readonly md5Checksum: string;
  readonly etag: string;
  readonly dataFileS3Key: string;
}

/** The formats of DynamoDB's exports and imports, which need Node.js. Errors of the sources and of `pace` pass unchanged. */
export interface ItemFormats {
  /** The rows come in small batches. `pace` is awaited for each piece of decompressed bytes, also if it has no row. */
  rows(
    bytes: AsyncIterable<Uint8Array>,
    format: InputFormat,
    pace: (bytes: number) => Promise<void>,
  ): AsyncIterable<readonly FileRow[]>;
  /** A compressed file with these items, or these records of changes. The same items give the same bytes. For `dynamodb-json`, an item may be its JSON. */
  dataFile(
    items: AsyncIterable<Item | string>,
    format: OutputFormat,
    areChanges?: boolean,
  ): Promise<{ readonly bytes: Uint8Array } & Pick<ExportedFile, 'md5Checksum' | 'etag'>>;
  /** A file of gzip with these lines. */
  compressed(lines: readonly string[]): Promise<Uint8Array>;
  /** The texts of the manifests by their names, in the order in which to write them. The summary gets the `times`, which are in milliseconds, as text. */
  manifests(
    files: readonly ExportedFile[],
    summary: Readonly<Record<string, unknown>>,
    times: Readonly<Record<string, number>>,
  ): Promise<ReadonlyMap<string, string>>;
}
