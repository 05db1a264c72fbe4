import type { KeyAttribute } from './keys.ts';
import type { Format } from './rows.ts';

/** A cell of a set is a list in JSON, and `JSON` is any plain value. `DYNAMODB_JSON` is what DynamoDB's console writes. */
export type ColumnType = 'S' | 'N' | 'B' | 'BOOL' | 'SS' | 'NS' | 'BS' | 'JSON' | 'DYNAMODB_JSON';
export type DecimalMark = 'point' | 'comma';

export interface Column {
  readonly type: ColumnType;
  readonly decimal: DecimalMark;
}

export interface ReadOptions {
  readonly format: Format;
  /** See `keysOfTable`. */
  readonly keys: readonly KeyAttribute[];
  /** Only UTF-8 is read, and nothing is guessed. In CSV, every attribute that is not a key is a string. */
  readonly isStrict?: boolean | undefined;
  /** With `isStrict`, a row may have the members of PutItem's condition beside `Item`. */
  readonly hasConditions?: boolean | undefined;
  /** The most characters of a row. A row is parsed in one step, so that a server takes fewer than the default of 16 MiB. */
  readonly rowLengthMax?: number | undefined;
  /** A label of the Encoding Standard. The default is UTF-8, and a byte order mark takes precedence. */
  readonly encoding?: string | undefined;
  /** One character. By default it is found in the header, or is a comma if `isStrict`. */
  readonly delimiter?: string | undefined;
  /** The names of the columns of a CSV file that has no header. */
  readonly header?: readonly string[] | undefined;
  /** An apostrophe at the beginning of a cell always belongs to its text. */
  readonly isVerbatim?: boolean | undefined;
  /** The types that the user has given to columns, and the mark in their numbers. Both are for `surveyColumns`. */
  readonly types?: ReadonlyMap<string, ColumnType> | undefined;
  readonly decimal?: DecimalMark | undefined;
  /** The result of `surveyColumns`. Without it, columns that are not keys are strings. */
  readonly columns?: ReadonlyMap<string, Column> | undefined;
  /** Gets the columns, if there are any, that `surveyColumns` would rather give the type `DYNAMODB_JSON`. Only the user can tell. */
  readonly onTypedJson?: ((columns: readonly string[]) => void) | undefined;
  /** Gets the notice that the file ends with a page of a Scan that names a next one. By default, `notice` does. */
  readonly onMorePages?: ((message: string) => void) | undefined;
  /** Gets one line for each thing that was passed over or renamed. The same line may come many times. */
  readonly notice?: ((message: string) => void) | undefined;
}
