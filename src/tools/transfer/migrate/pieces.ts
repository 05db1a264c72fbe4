import { type Members, membersOf } from '../../formats/index.ts';
import type { Table } from '../table.ts';

/** The characters of JSON in one request. Each has at most three bytes, and Flotilla takes 3 MB. */
export const PIECE_LENGTH_MAX = 900_000;
/** An expression may have 4 096 bytes, and one more action has less than 300. */
const EXPRESSION_LENGTH_MAX = 3_700;

type Path = readonly (string | number)[];

interface Action {
  readonly kind: 'set' | 'append' | 'add' | 'remove';
  readonly path: Path;
  readonly value?: unknown;
}

/** Writes an item that is too large for one request: a part of it is put, and updates add the rest. */
export async function putInPieces(table: Table, item: Members): Promise<void> {
  const key = keyIn(table, item);
  const { head, rest } = headOf(Object.entries(item).filter(([name]) => !Object.hasOwn(key, name)));
  await table.call('PutItem', { Item: { ...key, ...Object.fromEntries(head) } });
  await update(table, key, membersAt([], rest));
}

/** Turns `old` into `item` by updates that do not name the attributes `kept`, which both have in common. */
export async function updateAround(
  table: Table,
  old: Members,
  item: Members,
  kept: readonly string[],
): Promise<void> {
  const others = (members: Members) =>
    Object.entries(members).filter(([name]) => ![...table.keyNames, ...kept].includes(name));
  const key = keyIn(table, item);
  // Old and new attributes together could exceed the size of an item.
  await update(
    table,
    key,
    others(old).map(([name]): Action => ({ kind: 'remove', path: [name] })),
  );
  await update(table, key, membersAt([], others(item)));
}

function keyIn({ keyNames }: Table, item: Members): Members {
  return Object.fromEntries(keyNames.map((name) => [name, item[name]]));
}

function* membersAt(path: Path, members: readonly [string, unknown][]): Generator<Action> {
  for (const [name, value] of members) yield* valueAt([...path, name], value);
}

function* valueAt(path: Path, value: unknown): Generator<Action> {
  const [type = '', content] = Object.entries(membersOf(value))[0] ?? [];
  if (typeof content !== 'object' || lengthOf(value) <= PIECE_LENGTH_MAX) {
    yield { kind: 'set', path, value };
  } else if (!Array.isArray(content)) {
    const { head, rest } = headOf(Object.entries(membersOf(content)));
    yield { kind: 'set', path, value: { M: Object.fromEntries(head) } };
    yield* membersAt(path, rest);
  } else {
    for (let done = 0; done < content.length; ) {
      const kind = done === 0 ? 'set' : type === 'L' ? 'append' : 'add';
      const { head } = headOf(content.slice(done));
      const isNested = head.length === 0 && type === 'L';
      const part = isNested ? [{ NULL: true }] : content.slice(done, done + (head.length || 1));
      yield { kind, path, value: { [type]: part } };
      if (isNested) yield* valueAt([...path, done], content[done]);
      done += part.length;
    }
  }
}

/** The first values that fit into a piece, and the others. */
function headOf<T>(values: readonly T[]): { readonly head: T[]; readonly rest: T[] } {
  let length = 0;
  const end = values.findIndex((value) => {
    length += lengthOf(value) + 1;
    return length > PIECE_LENGTH_MAX;
  });
  const count = end < 0 ? values.length : end;
  return { head: values.slice(0, count), rest: values.slice(count) };
}

function lengthOf(value: unknown): number {
  return JSON.stringify(value ?? null).length;
}

/** Sends the actions in their order. The actions for the members of one map share requests. */
async function update(table: Table, Key: Members, actions: Iterable<Action>): Promise<void> {
  let request: UpdateRequest | undefined;
  for (const action of actions) {
    if (request?.takes(action)) request.add(action);
    else {
      if (request) await table.call('UpdateItem', { Key, ...request.input });
      request = new UpdateRequest(action);
    }
  }
  if (request) await table.call('UpdateItem', { Key, ...request.input });
}

/** Actions of one kind on different members of one map. */
class UpdateRequest {
  readonly #first: Action;
  readonly #names = new Map<string, string>();
  readonly #values: [string, unknown][] = [];
  #actions = '';
  #length = 0;

  constructor(first: Action) {
    this.#first = first;
    this.add(first);
  }

  get input(): object {
    const verb = { set: 'SET', append: 'SET', add: 'ADD', remove: 'REMOVE' }[this.#first.kind];
    return {
      UpdateExpression: `${verb} ${this.#actions}`,
      ExpressionAttributeNames: Object.fromEntries([...this.#names].map(([a, b]) => [b, a])),
      ExpressionAttributeValues:
        this.#values.length > 0 ? Object.fromEntries(this.#values) : undefined,
    };
  }

  takes({ kind, path, value }: Action): boolean {
    const parentOf = (steps: Path) => JSON.stringify(steps.slice(0, -1));
    return (
      kind === this.#first.kind &&
      (kind === 'set' || kind === 'remove') &&
      parentOf(path) === parentOf(this.#first.path) &&
      this.#actions.length < EXPRESSION_LENGTH_MAX &&
      this.#length + lengthOf([path, value]) <= PIECE_LENGTH_MAX
    );
  }

  add({ kind, path, value }: Action): void {
    const steps = path.map((step) => (typeof step === 'number' ? `[${step}]` : this.#step(step)));
    const place = steps.join('').slice(1);
    const operand = `:${this.#values.length}`;
    if (kind !== 'remove') this.#values.push([operand, value]);
    const text = {
      set: `${place}=${operand}`,
      append: `${place}=list_append(${place},${operand})`,
      add: `${place} ${operand}`,
      remove: place,
    }[kind];
    this.#actions += this.#actions === '' ? text : `,${text}`;
    this.#length += lengthOf([path, value]);
  }

  #step(name: string): string {
    if (!this.#names.has(name)) this.#names.set(name, `#${this.#names.size}`);
    return `.${this.#names.get(name)}`;
  }
}
