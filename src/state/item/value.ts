/**
 * The ten attribute types of DynamoDB. Numbers are their canonical decimal text (see number.ts), so that equal numbers are equal
 * strings. Sets have at least one member and no member twice. They have a fixed order, so that equal sets have equal forms: strings
 * and binaries are ordered by their bytes, numbers by value.
 */
export type AttributeValue =
  | { readonly type: 'S'; readonly value: string }
  | { readonly type: 'N'; readonly value: string }
  | { readonly type: 'B'; readonly value: Uint8Array }
  | { readonly type: 'BOOL'; readonly value: boolean }
  | { readonly type: 'NULL' }
  | { readonly type: 'SS'; readonly value: readonly string[] }
  | { readonly type: 'NS'; readonly value: readonly string[] }
  | { readonly type: 'BS'; readonly value: readonly Uint8Array[] }
  | { readonly type: 'L'; readonly value: readonly AttributeValue[] }
  | { readonly type: 'M'; readonly value: AttributeMap };

export type AttributeType = AttributeValue['type'];

/** A Map and not an object, so that `__proto__` and `constructor` are ordinary attribute names. It keeps the order of the writer. */
export type AttributeMap = ReadonlyMap<string, AttributeValue>;

export type Item = AttributeMap;

/** The types that a key attribute of a table or index may have. */
export type KeyType = 'S' | 'N' | 'B';
