// The columns of an export in Parquet, on which the writer and the reader agree.
import { type AttributeValue, parseAttributeMap } from '../../state/item/index.ts';
import { exactJson, type Members, typedValue } from '../formats/index.ts';

/** The key in a file's metadata whose value is the list of its {@link ParquetColumn}s, in JSON. */
export const METADATA_KEY = 'flotilla.columns';
/** This column has the attributes that no other one holds exactly, in DynamoDB's JSON. They take precedence, unless a cell has been edited. */
export const OTHER = '_other';
/** A file of changes has these, too. */
export const [KEY, TIME, DELETED, SIZE] = ['_key', '_time', '_deleted', '_size'] as const;

/** `JSON` is a list or a map. */
export type CellType = 'S' | 'N' | 'B' | 'BOOL' | 'SS' | 'NS' | 'BS' | 'JSON';

export interface ParquetColumn {
  /** It differs from the attribute if another column has that name, in whichever case. */
  readonly name: string;
  readonly attribute: string;
  readonly type: CellType;
  /** The most digits that a number has before and after its point. */
  readonly whole: number;
  readonly scale: number;
}

/** Undefined: the API has no such value. */
export function canonicalValue(typed: unknown): AttributeValue | undefined {
  const parsed = parseAttributeMap({ typed });
  return parsed.ok ? parsed.value.get('typed') : undefined;
}

/** The typed value of any plain JSON, with all digits of its numbers. */
export function typedJson(text: string): Members {
  const values = exactJson(`[${text}]`) as unknown[];
  if (values.length !== 1) throw new Error('it is not one value of JSON');
  return typedValue(values[0], 'JSON');
}
