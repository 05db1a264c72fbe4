import type { Item } from '../../state/item/index.ts';

export type Bytes = AsyncIterable<Uint8Array>;

/** `json` is a list, JSON lines or the output of Scan. Its items are typed or plain; strictly read, they are lines of `{"Item": TYPED}`. */
export type Format = 'json' | 'ion' | 'csv';

/** `line` is where the row begins, counted from 1. */
export type Row =
  | {
      readonly line: number;
      readonly item: Item;
      readonly condition?: object;
      readonly problem?: undefined;
    }
  | { readonly line: number; readonly item?: undefined; readonly problem: string };

/** The rest of a file cannot be read. The message has one line, and names the line of the file if there is one. */
export class FormatError extends Error {
  /** The option with which the file could be read. */
  readonly remedy:
    | 'encoding'
    | 'types'
    | 'decimal'
    | 'header'
    | 'expansion'
    | 'partial'
    | undefined;
  /** The column that needs a type, if the remedy is `types`. */
  readonly column: string | undefined;

  constructor(reason: string, line?: number, remedy?: FormatError['remedy'], column?: string) {
    super(line === undefined ? reason : `line ${line}: ${reason}`);
    this.remedy = remedy;
    this.column = column;
  }

  /** Returns a copy of the error with the name of its file. */
  in(file: string): FormatError {
    return new FormatError(`${file}: ${this.message}`, undefined, this.remedy, this.column);
  }
}
