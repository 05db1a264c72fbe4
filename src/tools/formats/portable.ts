// The part of this folder that needs no Node.js, so that the console can use it in a browser. The contract is that of index.ts.

export { ExactNumber, JsonParser, SyntaxFault } from '../../base/json/index.ts';
export { surveyColumns } from './csv/survey.ts';
export { detectFormat } from './detect.ts';
export { exactJson } from './exact-numbers.ts';
export { type KeyAttribute, keysOfTable, keyText, rowOf } from './keys.ts';
export { isMembers, type Members, mapMembers } from './members.ts';
export type { Column, ColumnType, ReadOptions } from './options.ts';
export { attributesOf, inJson, isTypedValue, typedValue, typeNameOf } from './plain.ts';
export { readItems } from './read.ts';
export { type Bytes, type Format, FormatError } from './rows.ts';
export { vectorIndexIn } from './vector-indexes.ts';
export { type WriteOptions, writeItems } from './write.ts';
