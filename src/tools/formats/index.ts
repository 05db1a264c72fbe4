/**
 * Items in files: DynamoDB's JSON, plain JSON, the text form of Ion, CSV, gzip, zstd, and the manifests of an export.
 *
 * In: bytes as an async iterable, in chunks of any size. Out: one `Row` for each item or bad row, in order. The writers go the other way.
 * To read a file is `readItems(decompress(bytes, compression), options)`, and to write one is `gzip(writeItems(items, options))`.
 * Assumed: the caller does not change a chunk that it has given.
 * Promised: memory does not grow with the size of a file, and the result does not depend on its chunks. An item that is returned is valid
 * for a table with the given keys, and its numbers have all their digits. No row is left out without a `Row` that says why. If the rest of a
 * file cannot be read, because it is damaged or a row or its expansion is too large, the iteration throws a `FormatError`. A checksum is
 * verified at the end of what it covers, so that rows come before it. Errors of the source pass unchanged, and the source is closed when the
 * iteration ends in any way.
 *
 * With `isStrict`, files are read as DynamoDB's ImportTable reads them. Without it, they may be as people and spreadsheets save them.
 */
export { type Compression, decompress, gzip } from './compression.ts';
export { surveyColumns } from './csv/survey.ts';
export { detectFormat } from './detect.ts';
export { exactJson, exactNumber } from './exact-numbers.ts';
export { type KeyAttribute, keysOfTable, keyText, rowOf } from './keys.ts';
export { readLines } from './lines.ts';
export { type DataFile, dataFilesIn, manifestsOf } from './manifest.ts';
export { isMembers, type Members, mapMembers, membersOf, objectsOf } from './members.ts';
export type { ColumnType, ReadOptions } from './options.ts';
export { attributesOf, inJson, isTypedValue, typedValue, typeNameOf } from './plain.ts';
export { readBatches, readItems } from './read.ts';
export { type Bytes, type Format, FormatError, type Row } from './rows.ts';
export { vectorIndexesOf, vectorIndexIn } from './vector-indexes.ts';
export { isPlain, plainText, writeItems } from './write.ts';
