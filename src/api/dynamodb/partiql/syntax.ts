import type { Comparator, Path } from '../../../state/item/index.ts';

/** The first token of a part of a statement, for messages. */
export interface SourceLocation {
  readonly start: number;
  readonly end: number;
}

export type Arithmetic = '+' | '-' | '*' | '/' | '%' | '||';

/** An expression as it was written, before it is known what its place allows. */
export type Expression = { readonly at: SourceLocation } & (
  | { readonly kind: 'string' | 'number'; readonly text: string }
  | { readonly kind: 'boolean'; readonly value: boolean }
  | { readonly kind: 'null' | 'missing' }
  /** A `?`, by its position in Parameters. */
  | { readonly kind: 'parameter'; readonly position: number }
  | { readonly kind: 'path'; readonly path: Path }
  | { readonly kind: 'list' | 'bag'; readonly members: readonly Expression[] }
  | { readonly kind: 'map'; readonly entries: readonly (readonly [Expression, Expression])[] }
  /** `name` is in small letters. */
  | { readonly kind: 'call'; readonly name: string; readonly operands: readonly Expression[] }
  | { readonly kind: 'and' | 'or'; readonly terms: readonly Expression[] }
  | { readonly kind: 'not'; readonly term: Expression }
  | {
      readonly kind: 'comparison';
      /** `!=` has become `<>`. */
      readonly operator: Comparator;
      readonly left: Expression;
      readonly right: Expression;
    }
  | {
      readonly kind: 'arithmetic';
      readonly operator: Arithmetic;
      readonly left: Expression;
      readonly right: Expression;
    }
  /** A sign before something that is not a number. */
  | { readonly kind: 'sign'; readonly operator: '+' | '-'; readonly operand: Expression }
  | { readonly kind: 'like'; readonly left: Expression; readonly right: Expression }
  | { readonly kind: 'in'; readonly operand: Expression; readonly candidates: Expression }
  | {
      readonly kind: 'between';
      readonly operand: Expression;
      readonly low: Expression;
      readonly high: Expression;
    }
  | { readonly kind: 'is'; readonly operand: Expression; readonly type: string }
);

/** The target of a statement: `"table"` or `"table"."index"`. */
export interface Target {
  readonly table: string;
  readonly index: string | undefined;
}

/** A path of a SELECT and the name of its attribute in the response. */
export interface Column {
  readonly path: Path;
  readonly name: string;
  /** The place of a function, which is refused once the source has been found. */
  readonly call?: string;
}

export interface OrderTerm {
  readonly path: Path;
  readonly descending: boolean;
  readonly at: SourceLocation;
}

export type Change =
  | { readonly kind: 'set'; readonly path: Path; readonly value: Expression }
  | { readonly kind: 'remove'; readonly path: Path };

/** RETURNING, by the names that UpdateItem has for the same. */
export type Returning = 'ALL_OLD' | 'ALL_NEW' | 'UPDATED_OLD' | 'UPDATED_NEW';

export type Statement = { readonly target: Target } & (
  | {
      readonly kind: 'select';
      /** Undefined: `*`. */
      readonly columns: readonly Column[] | undefined;
      readonly where: Expression | undefined;
      readonly order: readonly OrderTerm[];
      /** The statement is `EXISTS(SELECT …)`, a condition of a transaction. */
      readonly isCondition: boolean;
    }
  | { readonly kind: 'insert'; readonly item: Expression }
  | {
      readonly kind: 'update';
      readonly changes: readonly Change[];
      readonly where: Expression | undefined;
      readonly returning: Returning | undefined;
    }
  | {
      readonly kind: 'delete';
      readonly where: Expression | undefined;
      readonly returning: Returning | undefined;
    }
);
