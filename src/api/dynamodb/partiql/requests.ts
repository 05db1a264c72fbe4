import {
  type AttributeValue,
  type Condition,
  type Item,
  type Parsed,
  type Update,
  wellFormed,
} from '../../../state/item/index.ts';
import { accept } from '../decode/attributes.ts';
import { isTableName } from '../decode/table-name.ts';
import { validationError } from '../errors.ts';
import { conditionOf } from './conditions.ts';
import { Constants } from './constants.ts';
import { type ParsedStatement, parseStatement } from './statements.ts';
import type { Column, Expression, OrderTerm, Returning, Statement, Target } from './syntax.ts';
import { refuseClashes, updateOf } from './updates.ts';

/** A statement with its values, as far as it can be understood without the table. */
export type StatementRequest = { readonly target: Target } & (
  | {
      readonly kind: 'select';
      readonly columns: readonly Column[] | undefined;
      readonly where: Condition | undefined;
      readonly order: readonly OrderTerm[];
      /** The statement is `EXISTS(SELECT …)`, a condition of a transaction. */
      readonly isCondition: boolean;
      /** The statement as it was sent, for the NextToken. */
      readonly statement: string;
      readonly parameters: readonly AttributeValue[];
    }
  | { readonly kind: 'insert'; readonly item: Item }
  | {
      readonly kind: 'update';
      readonly where: Condition | undefined;
      readonly update: Update;
      readonly returning: Returning | undefined;
    }
  | {
      readonly kind: 'delete';
      readonly where: Condition | undefined;
      readonly returning: 'ALL_OLD' | undefined;
    }
);

export type SelectRequest = Extract<StatementRequest, { kind: 'select' }>;
export type WriteRequest = Exclude<StatementRequest, SelectRequest>;

/** Parses a statement and puts its parameters in. The statements of a batch share `parsed`, since they often have one text. Throws ValidationException. */
export function requestOf(
  text: string,
  parameters: readonly Parsed<AttributeValue>[] = [],
  within?: 'transaction',
  parsed?: Map<string, ParsedStatement>,
): StatementRequest {
  const values = parameters.map((parameter) => accept(parameter));
  const source = wellFormed(text);
  const { statement, parameters: placeholders } =
    parsed?.getOrInsertComputed(source, parseStatement) ?? parseStatement(source);
  if (statement.kind === 'select' && statement.isCondition && !within) {
    throw validationError('EXISTS can only be used in ExecuteTransaction write requests.');
  }
  if (placeholders !== values.length) {
    throw validationError("Number of parameters in request and statement don't match.");
  }
  return translate(statement, new Constants(source, values));
}

/** The WHERE is translated first, since its errors are reported first. */
function translate(statement: Statement, constants: Constants): StatementRequest {
  const { kind } = statement;
  const { target } = statement;
  if (!isTableName(target.table)) {
    throw validationError(
      "Table name should be within the length [3, 255] and only contain 'a-z', 'A-Z', '0-9', '-', '_', '.'.",
    );
  }
  const condition = (where: Expression | undefined) => where && conditionOf(where, constants);
  switch (kind) {
    case 'select': {
      const { columns, order, isCondition } = statement;
      const where = condition(statement.where);
      refuseDuplicateColumns(columns);
      const { source, parameters } = constants;
      return { kind, target, columns, where, order, isCondition, statement: source, parameters };
    }
    case 'insert':
      return { kind, target, item: constants.itemOf(statement.item) };
    case 'update': {
      const where = condition(statement.where);
      const update = updateOf(statement.changes, constants);
      return { kind, target, where, update, returning: statement.returning };
    }
    case 'delete': {
      const where = condition(statement.where);
      return { kind, target, where, returning: returningOfDelete(statement.returning) };
    }
  }
}

/** Two columns may have neither the same name nor a part of the item in common. */
function refuseDuplicateColumns(columns: readonly Column[] = []): void {
  const seen = new Set<string>();
  for (const { name } of columns) {
    if (seen.has(name)) {
      throw validationError(`Duplicate identifiers in select clause: ${name}`);
    }
    seen.add(name);
  }
  refuseClashes(columns);
}

function returningOfDelete(returning: Returning | undefined): 'ALL_OLD' | undefined {
  if (returning === undefined || returning === 'ALL_OLD') return returning;
  const shown = returning.replace('UPDATED', 'MODIFIED').replace('_', ' ');
  throw validationError(
    `Invalid returning clause: RETURNING ${shown} *. Only RETURNING ALL OLD * is allowed in DELETE statements.`,
  );
}
