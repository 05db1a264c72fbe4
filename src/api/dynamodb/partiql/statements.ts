import type { Path } from '../../../state/item/index.ts';
import { validationError } from '../errors.ts';
import { ExpressionParser } from './expressions.ts';
import { malformed } from './malformed.ts';
import { TokenReader } from './reader.ts';
import type {
  Change,
  Column,
  Expression,
  OrderTerm,
  Returning,
  Statement,
  Target,
} from './syntax.ts';

const NO_TABLE = 'Expected identifier for simple path';
const RETURNING_ELEMENT = 'Expected ( MODIFIED | ALL ) ( NEW | OLD ) in each returning element.';

export interface ParsedStatement {
  readonly statement: Statement;
  /** The number of `?` in it. */
  readonly parameters: number;
}

/** Parses a statement in linear time. Throws ValidationException. */
export function parseStatement(source: string): ParsedStatement {
  const reader = new TokenReader(source);
  const expressions = new ExpressionParser(reader);
  const statement = new StatementParser(reader, expressions).parse();
  reader.finish();
  return { statement, parameters: expressions.parameters };
}

class StatementParser {
  readonly #reader: TokenReader;
  readonly #expressions: ExpressionParser;

  constructor(reader: TokenReader, expressions: ExpressionParser) {
    this.#reader = reader;
    this.#expressions = expressions;
  }

  parse(): Statement {
    const reader = this.#reader;
    if (reader.acceptWord('SELECT')) return this.#select();
    if (reader.acceptWord('INSERT')) return this.#insert();
    if (reader.acceptWord('UPDATE')) return this.#update();
    if (reader.acceptWord('FROM')) return this.#updateFrom();
    if (reader.acceptWord('DELETE')) return this.#delete();
    if (reader.isWord('EXISTS') && reader.isSymbol('(', 1)) return this.#exists();
    if (reader.peek().kind === 'end' || reader.isSymbol(';')) throw malformed('Unexpected term');
    // An expression is a statement of PartiQL, too.
    if (reader.isName() && reader.isWord('IS', 1) && this.#expressions.expression().kind === 'is')
      throw validationError('Unsupported operation: IsType');
    throw malformed('Expected data manipulation');
  }

  #select(isCondition = false): Statement {
    const reader = this.#reader;
    const columns = this.#columns();
    if (!reader.acceptWord('FROM')) throw malformed('Expected FROM after SELECT list');
    this.#requireSource();
    const target = this.#target();
    const where = this.#where();
    const order = this.#order();
    for (const clause of ['LIMIT', 'OFFSET']) {
      if (!reader.acceptWord(clause)) continue;
      const { start } = reader.peek();
      this.#expressions.expression();
      reader.noteProblem(`Unsupported clause: ${clause}`, { start, end: start + 1 });
    }
    return { kind: 'select', target, columns, where, order, isCondition };
  }

  /** Reads `*` or a list of paths. */
  #columns(): readonly Column[] | undefined {
    const reader = this.#reader;
    if (reader.isWord('FROM')) {
      throw malformed(
        "Expected identifier or an expression but found unexpected keyword 'from' in a select list.",
      );
    }
    const isAll = reader.acceptSymbol('*');
    const columns: Column[] = [];
    while (isAll ? reader.isSymbol(',') : columns.length === 0 || reader.acceptSymbol(',')) {
      if (isAll || reader.isSymbol('*')) {
        throw malformed(
          "Other expressions may not be present in the select list when '*' is used without dot notation.",
        );
      }
      columns.push(this.#column());
    }
    return isAll ? undefined : columns;
  }

  #column(): Column {
    const expression = this.#expressions.expression();
    this.#refuseAlias();
    if (expression.kind === 'path')
      return { path: expression.path, name: columnName(expression.path) };
    if (expression.kind === 'call') {
      const call = this.#reader.location(expression.at);
      return { path: [call], name: call, call };
    }
    this.#reader.noteProblem('Unexpected path component', expression.at);
    return { path: [''], name: '' };
  }

  /** A SELECT may have an expression after FROM, as far as the grammar goes. */
  #requireSource(): void {
    if (this.#reader.isName()) return;
    this.#expressions.expression();
    throw validationError('Unexpected from source');
  }

  /** Reads `"table"` or `"table"."index"`, and an alias, which is refused. */
  #target(mayHaveAlias = true): Target {
    const reader = this.#reader;
    const names = [reader.expectName(NO_TABLE).text];
    while (reader.acceptSymbol('.')) {
      names.push(reader.expectName('Invalid path dot component').text);
    }
    if (mayHaveAlias) this.#refuseAlias();
    if (names.includes('')) reader.noteProblem('Path component cannot be an empty string');
    if (names.length > 2) {
      reader.noteProblem('A path may contain at most 2 components in the FROM clause');
    }
    return { table: names[0] ?? '', index: names[1] };
  }

  #refuseAlias(): void {
    const reader = this.#reader;
    let isAliased = false;
    if (reader.acceptWord('AS')) {
      reader.expectName('Expected identifier for AS-alias');
      isAliased = true;
    } else if (reader.isName()) {
      reader.next();
      isAliased = true;
    }
    for (const word of ['AT', 'BY']) {
      if (!reader.acceptWord(word)) continue;
      reader.expectName(`Expected identifier for ${word}-alias`);
      isAliased = true;
    }
    if (isAliased) reader.noteProblem('Aliasing is not supported');
  }

  #where(): Expression | undefined {
    if (!this.#reader.acceptWord('WHERE')) return undefined;
    return this.#reader.clause(() => this.#expressions.expression());
  }

  #order(): readonly OrderTerm[] {
    const reader = this.#reader;
    if (!reader.acceptWord('ORDER')) return [];
    if (!reader.acceptWord('BY')) throw malformed('Expected BY after ORDER');
    const terms: OrderTerm[] = [];
    do {
      const first = reader.peek();
      const path = this.#expressions.path(
        first.kind === 'end' ? 'Unexpected term' : 'Unexpected token after expression',
      );
      const descending = reader.acceptWord('DESC');
      if (!descending) reader.acceptWord('ASC');
      terms.push({ path, descending, at: first });
    } while (reader.acceptSymbol(','));
    return terms;
  }

  #insert(): Statement {
    const reader = this.#reader;
    if (!reader.acceptWord('INTO')) throw malformed('Expected INTO after INSERT');
    const target = this.#target(false);
    if (target.index !== undefined) {
      reader.noteProblem('FROM clause may only contain a single table name');
    }
    if (reader.isWord('VALUES')) {
      throw malformed('Expected LEFT_PAREN for row value constructor');
    }
    if (!reader.acceptWord('VALUE')) {
      reader.noteProblem(
        'Unsupported operation: Inserting multiple items in a single statement is not supported, ' +
          'use "INSERT INTO tableName VALUE item" instead',
      );
    }
    return { kind: 'insert', target, item: this.#expressions.expression() };
  }

  #update(): Statement {
    const target = this.#writeTarget();
    const changes = this.#changes();
    const where = this.#where();
    return { kind: 'update', target, changes, where, returning: this.#returning() };
  }

  /** The other order of an UPDATE: `FROM "table" WHERE … SET …`. */
  #updateFrom(): Statement {
    const target = this.#writeTarget();
    const where = this.#where();
    const changes = this.#changes();
    return { kind: 'update', target, changes, where, returning: this.#returning() };
  }

  #delete(): Statement {
    if (!this.#reader.acceptWord('FROM')) throw malformed('Expected FROM after DELETE');
    const target = this.#writeTarget();
    const where = this.#where();
    return { kind: 'delete', target, where, returning: this.#returning() };
  }

  #writeTarget(): Target {
    const target = this.#target();
    if (target.index !== undefined) {
      this.#reader.noteProblem('This operation is not supported on an index');
    }
    return target;
  }

  #changes(): readonly Change[] {
    const changes = this.#reader.clause(() => {
      const read: Change[] = [];
      for (;;) {
        if (this.#reader.acceptWord('SET')) {
          do read.push(this.#assignment());
          while (this.#reader.acceptSymbol(','));
        } else if (this.#reader.acceptWord('REMOVE')) {
          read.push({ kind: 'remove', path: this.#expressions.path(NO_TABLE) });
        } else {
          return read;
        }
      }
    });
    if (changes.length === 0) throw malformed('Expected data manipulation');
    return changes;
  }

  #assignment(): Change {
    const path = this.#expressions.path(NO_TABLE);
    this.#reader.expectSymbol('=', 'EQ');
    return { kind: 'set', path, value: this.#expressions.expression() };
  }

  #returning(): Returning | undefined {
    const reader = this.#reader;
    if (!reader.acceptWord('RETURNING')) return undefined;
    const isAll = reader.acceptWord('ALL');
    if (!isAll && !reader.acceptWord('MODIFIED')) throw malformed(RETURNING_ELEMENT);
    const isOld = reader.acceptWord('OLD');
    if (!isOld && !reader.acceptWord('NEW')) throw malformed(RETURNING_ELEMENT);
    if (!reader.acceptSymbol('*')) throw malformed(RETURNING_ELEMENT);
    return `${isAll ? 'ALL' : 'UPDATED'}_${isOld ? 'OLD' : 'NEW'}`;
  }

  /** `EXISTS(SELECT …)` is a condition of a transaction. */
  #exists(): Statement {
    const reader = this.#reader;
    reader.next();
    reader.next();
    if (!reader.acceptWord('SELECT')) throw malformed('Unexpected term');
    const select = this.#select(true);
    reader.expectSymbol(')', 'RIGHT_PAREN');
    return select;
  }
}

/** The last name of the path, with the list positions after it: `k[0]` for `m.k[0]`. */
function columnName(path: Path): string {
  const last = path.findLastIndex((step) => typeof step === 'string');
  const positions = path.slice(last + 1).map((position) => `[${position}]`);
  return `${path[last]}${positions.join('')}`;
}
