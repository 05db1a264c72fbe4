import type { AttributeValue } from '../../../state/item/index.ts';

/** The condition of a Query on one key attribute. */
export interface KeyCondition {
  readonly operator: '=' | '<' | '<=' | '>' | '>=' | 'between' | 'begins_with';
  /** Two values for `between`, otherwise one. */
  readonly values: readonly [AttributeValue, ...AttributeValue[]];
}

/** Conditions by the names of their attributes. */
export type KeyConditions = ReadonlyMap<string, KeyCondition>;
