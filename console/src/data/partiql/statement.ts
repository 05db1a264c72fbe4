// Just enough of PartiQL to tell before a statement runs whether it scans. The node has the real parser.

const TOKEN = /--.*|\/\*[\s\S]*?\*\/|'(?:[^']|'')*'|"(?:[^"]|"")*"|[\w$]+|<<|>>|<>|[<>!]=|\S/g;
const OPENING = ['(', '[', '{', '<<'];
const CLOSING = [')', ']', '}', '>>'];

export interface Select {
  readonly table: string;
  /** Empty for the table itself. */
  readonly index: string;
  /** The tokens of the condition. */
  readonly where: readonly string[];
}

/** Returns undefined unless the statement is a SELECT that names its table. */
export function selectIn(statement: string): Select | undefined {
  const tokens = (statement.match(TOKEN) ?? []).filter((token) => !/^(--|\/\*|;)/.test(token));
  if (tokens[0]?.toUpperCase() !== 'SELECT') return undefined;
  const [source = [], condition = []] = split(split(tokens, 'FROM')[1] ?? [], 'WHERE');
  const [table, dot, index = ''] = source;
  if (table === undefined) return undefined;
  const [where = []] = split(condition, 'ORDER');
  return { table: nameOf(table), index: dot === '.' ? nameOf(index) : '', where };
}

/** Whether the condition limits this attribute to some values that it names, so that they can be looked up. */
export function fixes(where: readonly string[], name: string): boolean {
  const alternatives = split(where, 'OR');
  if (alternatives.length > 1) return alternatives.every((one) => fixes(one, name));
  const terms = split(where, 'AND');
  if (terms.length > 1) return terms.some((one) => fixes(one, name));
  if (where[0] === '(' && where.at(-1) === ')') return fixes(where.slice(1, -1), name);
  const isKey = (side: readonly string[]) => side.length === 1 && nameOf(side[0] ?? '') === name;
  const isValue = (side: readonly string[]) => /^['\d.?+-]/.test(side[0] ?? '');
  const [left = [], right] = split(where, '=');
  if (right) return (isKey(left) && isValue(right)) || (isValue(left) && isKey(right));
  const [tested = [], list] = split(where, 'IN');
  return list !== undefined && isKey(tested);
}

/** Splits at a keyword that is outside all brackets. */
function split(tokens: readonly string[], keyword: string): string[][] {
  const parts: string[][] = [[]];
  let depth = 0;
  for (const token of tokens) {
    if (OPENING.includes(token)) depth++;
    if (CLOSING.includes(token)) depth--;
    if (depth === 0 && token.toUpperCase() === keyword) parts.push([]);
    else parts.at(-1)?.push(token);
  }
  return parts;
}

function nameOf(token: string): string {
  return token.startsWith('"') ? token.slice(1, -1).replaceAll('""', '"') : token;
}
