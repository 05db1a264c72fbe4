/**
 * Items: attribute values, numbers, sizes, ordered keys, expression trees and their evaluation. All functions are pure and do not
 * depend on where items are stored.
 *
 * Input: the attribute values of a request after JSON.parse (`parseAttributeValue`, `parseAttributeMap`) or the bytes of its items
 * (`packInput`), which are checked here once and can then be relied on, and bytes that this folder has written (`decodeStoredItem`, the `read…` functions). Output:
 * canonical values, in which equal numbers and sets have equal forms, stored items, storage keys, operations and their outcomes.
 *
 * An item has two forms of bytes, which convert into each other exactly: the JSON of the protocol (stored-item.ts), and the compact form
 * in which shards store it (compact-format.ts). Expressions are evaluated on the values that a `PathReader` decodes from either.
 *
 * Callers must make sure that conditions, updates and projections were parsed, that their paths do not overlap, that they have at
 * most `MAX_EXPRESSION_LEVELS` levels, and that keys have the types and lengths that their table requires. Then no function here
 * throws or recurses deeper than these limits. The result depends only on the arguments, so that every replica has the same one.
 *
 * A problem in a client's request is returned as a value with DynamoDB's message. Damaged stored bytes throw MalformedError in the
 * codec and Error elsewhere.
 */

export {
  type Action,
  decodeAction,
  encodeAction,
  isBlind,
  returnsItem,
  runAction,
} from './action.ts';
export { decodeBase64, encodeBase64 } from './base64.ts';
export {
  afterInseparable,
  BOUND_REST_BYTES_MAX,
  type Bound,
  boundIn,
  boundKey,
  hashAfter,
  hashOfBound,
  isBelow,
  isBound,
  isLongBound,
  lowestKeyFrom,
  parseBound,
  separatingLength,
} from './bound.ts';
export { readCondition, readUpdate, writeCondition, writeUpdate } from './codec-expression.ts';
export { EarlierLayouts, readStoredItem, writeStoredItem } from './codec-item.ts';
export {
  readPageOperation,
  readPageOutcome,
  readWriteOperation,
  readWriteOutcome,
  writePageOperation,
  writePageOutcome,
  writeWriteOperation,
  writeWriteOutcome,
} from './codec-operation.ts';
export { readList, readValue, writeValue } from './codec-value.ts';
export { CompactItem, copyOfItem, jsonLengthOf } from './compact/compact-item.ts';
export { ItemView, storedFormOf } from './compact/item-view.ts';
export { JsonBuffer } from './compact/json-buffer.ts';
export { Layout } from './compact/layout.ts';
export { formForReceiver, PACKED_JSON_BYTES_MAX, pack, packInput } from './compact/pack.ts';
export { afterVarint, putVarint, varintAt, varintBytes } from './compact-format.ts';
export { compareValues, equalValues, MAX_VALUE_LEVELS } from './compare.ts';
export { scanDecimal } from './decimal.ts';
export { ConditionEvaluator, evaluateSize, MAX_EXPRESSION_LEVELS } from './evaluate.ts';
export type {
  Comparator,
  Condition,
  Operand,
  Path,
  Projection,
  SetValue,
  Update,
  UpdateAction,
} from './expression.ts';
export {
  mapPaths,
  namesInCondition,
  namesInUpdate,
  pathsInUpdate,
  pathsOf,
} from './expression-paths.ts';
export {
  ALL_HASHES,
  COARSE_DIGITS,
  coarseRange,
  contains,
  endsAfter,
  FIRST_HASH,
  firstGapIn,
  type HashRange,
  hasAllHashes,
  hasEveryHashOnce,
  hashFraction,
  keyBoundsOf,
  overlapping,
  overlaps,
  rangeText,
  type ShownRange,
  shownRange,
  united,
} from './hash-range.ts';
export {
  decodeIndexPlace,
  encodeIndexPlace,
  globalEntryKey,
  globalPartition,
  indexEntryKey,
  indexPartition,
  indexSortPrefix,
  legiblePartition,
  partitionValues,
} from './index-key.ts';
export { JsonList } from './json-list.ts';
export { afterBlanks, afterString } from './json-strings.ts';
export {
  compareHash,
  decodeKeyValue,
  encodeKeyValue,
  HASH_TEXT,
  hashBound,
  hashFromHex,
  hashToHex,
  type ItemKey,
  makeItemKey,
  partitionPrefix,
  type StoragePlace,
  sortKeyIn,
  splitStorageKey,
  storageKey,
  storagePlace,
  successor,
  tableEnd,
} from './key.ts';
export {
  addNumbers,
  compareNumbers,
  type NumberResult,
  type ParseMode,
  parseNumber,
  subtractNumbers,
} from './number.ts';
export {
  type IndexUnits,
  type PageOperation,
  type PageOutcome,
  READ_UNIT_BYTES,
  type ReturnValues,
  type StoredItem,
  type UpdateOperation,
  type WriteOperation,
  type WriteOutcome,
} from './operation.ts';
export { decodeOrderedNumber, encodeOrderedNumber } from './ordered-number.ts';
export { PageCollector } from './page.ts';
export {
  type Parsed,
  parseAttributeMap,
  parseAttributeValue,
  type ValueProblem,
} from './parse-value.ts';
export { valueAt, valuesAt } from './path.ts';
export { decodeWithVector, PathReader, returnedItems } from './path-reader.ts';
export { project, projector } from './project.ts';
export { isSameItem } from './same-item.ts';
export {
  entryOf,
  haveSameKeys,
  type IndexKey,
  indexProblem,
  indexUnits,
  isIndexed,
  keysOf,
  namesReadBy,
  type SecondaryIndex,
  type WholeItems,
  WRITE_UNIT_BYTES,
} from './secondary-index.ts';
export { isSet } from './sets.ts';
export {
  CONTAINER_BYTES,
  countZeros,
  ELEMENT_BYTES,
  fitsItemLimit,
  MAX_ATTRIBUTE_NAME_BYTES,
  MAX_ITEM_BYTES,
  MAX_KEY_NAME_BYTES,
  MAX_PARTITION_KEY_BYTES,
  MAX_SORT_KEY_BYTES,
  measuresWithinLimit,
  PUT_JSON_BYTES_MAX,
  sizeOfItem,
  sizeOfValue,
} from './size.ts';
export {
  attributeMapText,
  changeText,
  decodeStoredItem,
  encodeAttributeMap,
  encodeStoredItem,
  escaped,
  isTooLarge,
} from './stored-item.ts';
export { compareText, wellFormed } from './text.ts';
export { applyUpdate, TOO_DEEP, updatedAttributes, WRONG_TYPE } from './update.ts';
export type { AttributeMap, AttributeType, AttributeValue, Item, KeyType } from './value.ts';
export {
  asFilterValue,
  billedItemSize,
  DIMENSIONS_MAX,
  DISTANCE_FUNCTIONS,
  type DistanceFunction,
  firstNonFloat,
  isFloat,
  lengthOfList,
  packVector,
  shortestDecimal,
  unpackVector,
  type VectorSettings,
  vectorRulesOf,
  withListedVector,
} from './vector.ts';
export { ITEM_STEPS_MAX, type Meter, PAGE_STEPS_MAX, STEPS, tooMuchWork } from './work.ts';
export { runWrite, type WriteEffect } from './write.ts';
