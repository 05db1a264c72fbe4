import { conjunctsOf, requestOf, valuesFor } from '../../api/dynamodb/index.ts';
import {
  type AttributeValue,
  applyUpdate,
  type Condition,
  ConditionEvaluator,
  equalValues,
  type Item,
  mapPaths,
  namesInCondition,
  namesInUpdate,
  type Path,
  parseAttributeValue,
  pathsInUpdate,
  type Update,
  type UpdateAction,
  valueAt,
} from '../../state/item/index.ts';
import type { Members } from '../../tools/formats/index.ts';
import { Printer } from './printer.ts';

/** What every item has at a path after the update: a certain value, some value, or none. */
type Fact = readonly [Path, AttributeValue | 'present' | 'missing'];

/** An UPDATE or DELETE for many items, and what follows from its text alone. */
export class Statement {
  readonly table: string;
  /** With the values, and the same for all ways to spell it. */
  readonly text: string;
  /** All terms of the WHERE must hold. */
  readonly where: Extract<Condition, { kind: 'and' }>;
  /** A DELETE has none. */
  readonly update: Update | undefined;
  readonly #facts: readonly Fact[];

  /** Throws unless the statement is safe when it runs twice (M7). */
  constructor(text: string, values: readonly Members[] = []) {
    const request = requestOf(
      text,
      values.map((value) => parseAttributeValue(value, 'older')),
    );
    if (request.kind !== 'update' && request.kind !== 'delete')
      throw new Error('the statement must be an UPDATE or a DELETE');
    if (request.returning)
      throw new Error(
        'RETURNING needs the whole key, since an interruption would lose items: read them with SELECT',
      );
    this.table = request.target.table;
    this.where = { kind: 'and', terms: conjunctsOf(request.where) };
    const update = request.kind === 'update' ? request.update : undefined;
    this.update = update;
    this.#facts = update?.flatMap((action) => factsOf(action, this.where)) ?? [];
    this.text = JSON.stringify(this.printed());
    const unsafe = !this.ends(this.where) && update?.find((one) => !isIdempotent(one, update));
    if (unsafe)
      throw new Error(
        `the statement is not safe when it runs twice, because of ${new Printer('partiql').action(unsafe)}. Let it set a mark that its condition excludes, as in: SET n = n + 1 SET done = true WHERE done IS MISSING`,
      );
  }

  /** Whether it is certain that no item which the statement has written meets the condition. */
  ends(condition: Condition): boolean {
    return !this.update || truthOf(condition, this.#facts) === false;
  }

  /** Whether the item has all that the statement is certain to leave. A DELETE leaves no item. */
  hasLeft(item: Item): boolean {
    if (!this.update) return false;
    return this.#facts.every(([path, state]) => {
      const value = valueAt(item, path);
      if (typeof state === 'string') return state === (value ? 'present' : 'missing');
      return value !== undefined && equalValues(value, state);
    });
  }

  /** Who has made `after` of `before`: the statement alone, others, or perhaps both. */
  authorOf(before: Item | undefined, after: Item | undefined): 'statement' | 'others' | 'both' {
    if (!before || !meets(this.where, before)) return 'others';
    if (!this.update) return after ? 'both' : 'statement';
    const result = applyUpdate(this.update, before, before);
    if (!result.ok || !result.item || !after || !this.hasLeft(after)) return 'others';
    const isSame = equalValues({ type: 'M', value: result.item }, { type: 'M', value: after });
    return isSame ? 'statement' : 'both';
  }

  /**
   * The statement with parameters. With the names of the key, it is that for one item, whose key follows these parameters. Terms that name
   * only the key are then left out, since they hold for each item that was found.
   */
  printed(keyNames?: readonly string[]): { text: string; parameters: Members[] } {
    const printer = new Printer('partiql');
    const table = printer.name(this.table);
    const actions = this.update?.map((action) => printer.action(action)).join(' ');
    const terms = this.where.terms
      .filter((term) => !keyNames || namesInCondition(term).some((one) => !keyNames.includes(one)))
      .map((term) => `(${printer.condition(term)})`)
      .concat(keyNames?.map((name) => `${printer.name(name)} = ?`) ?? []);
    const where = terms.length > 0 ? ` WHERE ${terms.join(' AND ')}` : '';
    const text = actions ? `UPDATE ${table} ${actions}${where}` : `DELETE FROM ${table}${where}`;
    return { text, parameters: printer.values };
  }
}

export function meets(condition: Condition, item: Item): boolean {
  return new ConditionEvaluator(condition, Number.POSITIVE_INFINITY).evaluate(item) === true;
}

function startsWith(path: Path, prefix: Path): boolean {
  return prefix.every((step, i) => step === path[i]);
}

/** Whether the action does the same in a second run. It does not if it reads what the update writes, or moves the elements of a list. */
function isIdempotent(action: UpdateAction, update: Update): boolean {
  const { kind, path } = action;
  const last = path.at(-1);
  // A SET beyond the end of a list appends, and so does its repetition, unless the position is 0.
  if (typeof last === 'number' && (kind !== 'set' || last > 0)) return false;
  if (action.kind !== 'set') return true;
  const { value } = action;
  const keepsItself =
    value.kind === 'if_not_exists' && startsWith(value.path, path) && startsWith(path, value.path);
  const [, ...read] = pathsInUpdate([keepsItself ? { ...action, value: value.otherwise } : action]);
  return !read.some((one) =>
    update.some(({ path: written }) => startsWith(one, written) || startsWith(written, one)),
  );
}

/** Nothing is known of the elements of lists, which may move. `SET v = v + 1 WHERE v = 3` leaves a certain value. */
function factsOf(action: UpdateAction, where: Statement['where']): Fact[] {
  const { kind, path } = action;
  if (kind === 'delete' || path.some((step) => typeof step === 'number')) return [];
  if (kind !== 'set') return [[path, kind === 'remove' ? 'missing' : 'present']];
  const before = new Map<string, AttributeValue>();
  for (const name of namesInUpdate([action]).slice(1)) {
    const [value] = where.terms.map((one) => valuesFor(name, one)).find(isSingle) ?? [];
    if (!value) return [[path, 'present']];
    before.set(name, value);
  }
  const result = applyUpdate([{ ...action, path: ['result'] }], before, before);
  return [[path, (result.ok && result.item?.get('result')) || 'present']];
}

function isSingle(values: readonly AttributeValue[] | undefined): boolean {
  return values?.length === 1;
}

/** Whether the condition holds after the update. Undefined: that depends on the item. */
function truthOf(condition: Condition, facts: readonly Fact[]): boolean | undefined {
  const { kind } = condition;
  if (kind === 'not') {
    const truth = truthOf(condition.term, facts);
    return truth === undefined ? undefined : !truth;
  }
  if (kind === 'and' || kind === 'or') {
    const truths = condition.terms.map((term) => truthOf(term, facts));
    if (truths.includes(kind === 'or')) return kind === 'or';
    return truths.includes(undefined) ? undefined : kind === 'and';
  }
  // The condition is evaluated on an item that has the value of each fact under the number of that fact.
  const known = new Map<string, AttributeValue>();
  let isKnown = true;
  const renamed = mapPaths(condition, (path) => {
    const at = facts.findIndex(([prefix]) => startsWith(path, prefix));
    const [prefix = path, state] = facts[at] ?? [];
    const asksPresence = kind.endsWith('_exists') && path.length === prefix.length;
    if (!state || (state === 'present' && !asksPresence)) isKnown = false;
    else if (state !== 'missing')
      known.set(`${at}`, state === 'present' ? { type: 'NULL' } : state);
    return [`${at}`, ...path.slice(prefix.length)];
  });
  return isKnown ? meets(renamed, known) : undefined;
}
