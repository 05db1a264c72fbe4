import type { AttributeType } from '../../../state/item/index.ts';
import { malformed } from './malformed.ts';
import type { TokenReader } from './reader.ts';

/** The types that IS can test, by their names in this module. */
export const TESTED_TYPES: ReadonlyMap<string, AttributeType> = new Map([
  ['null', 'NULL'],
  ['boolean', 'BOOL'],
  ['blob', 'B'],
  ['string', 'S'],
  ['numeric', 'N'],
  ['struct', 'M'],
  ['tuple', 'M'],
  ['list', 'L'],
]);

/** A type of PartiQL: its own name, and the number of lengths that may follow it. */
type TypeName = readonly [name: string, lengths: number];

/** Source: PartiQL specification, "Data types". */
const TYPES: ReadonlyMap<string, TypeName> = new Map<string, TypeName>([
  ['MISSING', ['missing', 0]],
  ['NULL', ['null', 0]],
  ['BOOL', ['boolean', 0]],
  ['BOOLEAN', ['boolean', 0]],
  ['SMALLINT', ['smallint', 0]],
  ['INT2', ['smallint', 0]],
  ['INTEGER2', ['smallint', 0]],
  ['INT4', ['integer4', 0]],
  ['INTEGER4', ['integer4', 0]],
  ['INT8', ['integer8', 0]],
  ['INTEGER8', ['integer8', 0]],
  ['BIGINT', ['integer8', 0]],
  ['INT', ['integer', 0]],
  ['INTEGER', ['integer', 0]],
  ['FLOAT', ['float', 1]],
  ['REAL', ['real', 0]],
  ['DOUBLE', ['double_precision', 0]],
  ['DEC', ['decimal', 2]],
  ['DECIMAL', ['decimal', 2]],
  ['NUMERIC', ['numeric', 2]],
  ['TIMESTAMP', ['timestamp', 0]],
  ['DATE', ['date', 0]],
  ['TIME', ['time', 1]],
  ['CHAR', ['character', 1]],
  ['CHARACTER', ['character', 1]],
  ['VARCHAR', ['character_varying', 1]],
  ['STRING', ['string', 0]],
  ['SYMBOL', ['symbol', 0]],
  ['CLOB', ['clob', 0]],
  ['BLOB', ['blob', 0]],
  ['STRUCT', ['struct', 0]],
  ['TUPLE', ['tuple', 0]],
  ['LIST', ['list', 0]],
  ['SEXP', ['sexp', 0]],
  ['BAG', ['bag', 0]],
  ['ANY', ['any', 0]],
]);

/** Reads the type after IS. Throws ValidationException if there is none. */
export function readTypeName(reader: TokenReader): string {
  const { kind, text } = reader.peek();
  const type = kind === 'word' ? TYPES.get(text.toUpperCase()) : undefined;
  if (type === undefined) throw malformed('Expected type name');
  reader.next();
  let [name, lengths] = type;
  if (name === 'double_precision' && !reader.acceptWord('PRECISION')) {
    throw malformed('Expected type name');
  }
  if (name === 'character' && reader.acceptWord('VARYING')) name = 'character_varying';
  readLengths(reader, name, lengths);
  if (name === 'time' && (reader.isWord('WITH') || reader.isWord('ZONE'))) {
    for (const word of ['WITH', 'TIME', 'ZONE']) {
      if (!reader.acceptWord(word)) throw malformed(`Expected ${word} keyword`);
    }
    name = 'time_with_time_zone';
  }
  return name;
}

/** Reads `(5, 2)`. The lengths have no effect. */
function readLengths(reader: TokenReader, name: string, most: number): void {
  if (!reader.acceptSymbol('(')) return;
  let count = 0;
  do {
    const { kind, text } = reader.next();
    if (kind === 'end' || kind === 'symbol') throw malformed('Unexpected term');
    if (kind !== 'number' || !/^\d+$/.test(text)) {
      throw malformed('Type parameter must be an unsigned integer literal');
    }
    count++;
  } while (reader.acceptSymbol(','));
  reader.expectSymbol(')', 'RIGHT_PAREN');
  if (count > most) {
    throw malformed(`is type argument ${name} must have arity of 0..${most}`);
  }
}

/** The name of a type in the message that refuses it: `IntegerType`. */
export function shownType(name: string): string {
  const words = name.split('_').map((word) => word.charAt(0).toUpperCase() + word.slice(1));
  return `${words.join('')}Type`;
}
