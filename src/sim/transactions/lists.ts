import { type AnsweredBy, OwnWritesCheck } from '../check/own-writes.ts';
import {
  anomalyIn,
  type ListStep,
  type ListTransaction,
  ordersIn,
} from '../check/serializability.ts';
import type { SimRandom } from '../random.ts';
import { drawSome } from '../random.ts';
import { addressOf, type Caller, INDEX, type Item, N, TABLE, type Workload } from './caller.ts';

/** A list is replaced by a new one after this many appends, so that reads stay short. */
const APPENDS_MAX = 30;
const ITEMS_MAX = 4;
/** A read is sent at the virtual time of the response before it, and yet comes after that. */
const INSTANT_MS = 1e-6;
const READ_AT_ONCE = 20;

interface List {
  readonly number: number;
  readonly name: string;
  appends: number;
  /** A guess, which conditions test. */
  length: number;
}

/** An element that a node has acknowledged, or the length that it has returned to a read that is not consistent. */
interface OwnAnswer {
  readonly list: string;
  readonly number: number;
  readonly by: AnsweredBy;
}

/** Transactions and single requests append to lists, test their lengths and read them. The history must be strictly serializable (T2, T4). */
export class Lists implements Workload {
  /** A table that is about to be deleted. Transactions write an item there, too (T9). */
  passingTable: string | undefined;
  readonly history: ListTransaction[] = [];
  readonly #caller: Caller;
  readonly #all: List[] = [];
  readonly #active: List[];
  readonly #ownWrites: OwnAnswer[] = [];
  readonly #ownReads: OwnAnswer[] = [];

  constructor(caller: Caller, count: number) {
    this.#caller = caller;
    this.#active = Array.from({ length: count }, () => this.#newList());
  }

  async operate(random: SimRandom): Promise<void> {
    const lists = drawSome(this.#active, 1 + random.below(ITEMS_MAX), random);
    if (random.once(3)) {
      await this.#readTogether(lists, random);
      return;
    }
    await this.#append(lists, random);
    // The items may still be locked when the response comes.
    if (random.once(3)) await this.#readAlone(random.pick(lists), random);
  }

  async readAll(random: SimRandom): Promise<boolean> {
    for (let i = 0; i < this.#all.length; i += READ_AT_ONCE) {
      if (!(await this.#readTogether(this.#all.slice(i, i + READ_AT_ONCE), random))) return false;
    }
    return true;
  }

  faults(): readonly string[] {
    const anomaly = anomalyIn(this.history);
    if (anomaly !== undefined) return [`[T2] not strictly serializable: ${anomaly}`];
    const orders = ordersIn(this.history);
    const check = new OwnWritesCheck();
    for (const { list, number, by } of this.#ownWrites) {
      check.wrote(list, (orders.get(list) ?? []).indexOf(number) + 1, by);
    }
    return this.#ownReads.flatMap(({ list, number, by }) => check.saw(list, number, by) ?? []);
  }

  async #append(lists: readonly List[], random: SimRandom): Promise<void> {
    const caller = this.#caller;
    const element = caller.next();
    const checked = lists.slice(1).filter(() => random.once(4));
    // Some conditions fail now and would hold a moment later.
    for (const list of checked) if (random.once(4)) list.length++;
    const written = lists.filter((list) => !checked.includes(list));
    const steps = [
      ...written.map(({ name }): ListStep => ({ kind: 'append', list: name, element })),
      ...checked.map(({ name, length }): ListStep => ({ kind: 'length', list: name, length })),
    ];
    const updates = written.map((list) => this.#update(list, element));
    const { passingTable: TableName } = this;
    const actions = [
      ...updates.map((Update) => ({ Update })),
      ...checked.map(lengthCheck),
      ...(TableName ? [{ Put: { TableName, Item: addressOf('passing', element).Key } }] : []),
    ];
    const { outcome, by } = await (lists.length === 1 && random.once(2)
      ? caller.write('UpdateItem', updates[0] as object, random)
      : caller.transact(actions, random));
    this.history.push({ steps, outcome, began: element, ended: caller.next() });
    if (!by) return;
    for (const list of written) {
      list.length++;
      this.#ownWrites.push({ list: list.name, number: element, by });
    }
  }

  #update(list: List, element: number): object {
    if (++list.appends === APPENDS_MAX) this.#active[this.#active.indexOf(list)] = this.#newList();
    return {
      ...addressOf('list', list.number),
      UpdateExpression: 'SET l = list_append(if_not_exists(l, :none), :element) ADD n :one',
      ExpressionAttributeValues: {
        ':none': { L: [] },
        ':element': { L: [N(element)] },
        ':one': N(1),
      },
    };
  }

  async #readTogether(lists: readonly List[], random: SimRandom): Promise<boolean> {
    const began = this.#caller.next();
    const addresses = lists.map(({ number }) => addressOf('list', number));
    const items = await this.#caller.readTogether(addresses, random);
    if (items) this.#saw(lists, items, began);
    return items !== undefined;
  }

  /** Reads by key, or by a query of the table or its local index. */
  async #readAlone(list: List, random: SimRandom): Promise<void> {
    const began = this.#caller.next();
    const { Key } = addressOf('list', list.number);
    const ConsistentRead = !random.once(3);
    const query = {
      IndexName: random.once(2) ? INDEX : undefined,
      KeyConditionExpression: 'pk = :pk',
      ExpressionAttributeValues: { ':pk': Key.pk },
    };
    const [operation, more] = random.once(2) ? ['Query', query] : ['GetItem', { Key }];
    const parameters = { TableName: TABLE, ConsistentRead, ...more };
    const answer = await this.#caller.read<{ Item?: Item; Items?: Item[] }>(
      operation,
      parameters,
      random,
    );
    if (!answer) return;
    const item = answer.Item ?? answer.Items?.find(({ sk }) => sk.N === Key.sk.N);
    const by = { ...answer.by, askedAt: answer.by.askedAt + INSTANT_MS };
    if (ConsistentRead) this.#saw([list], [item], began);
    else this.#ownReads.push({ list: list.name, number: item?.l?.L.length ?? 0, by });
  }

  #saw(lists: readonly List[], items: readonly (Item | undefined)[], began: number): void {
    const steps = lists.map((list, i): ListStep => {
      const elements = items[i]?.l?.L.map((element) => Number(element.N)) ?? [];
      list.length = elements.length;
      return { kind: 'read', list: list.name, elements };
    });
    this.history.push({ steps, outcome: 'committed', began, ended: this.#caller.next() });
  }

  #newList(): List {
    const number = this.#all.length;
    const list = { number, name: `list ${number}`, appends: 0, length: 0 };
    this.#all.push(list);
    return list;
  }
}

function lengthCheck({ number, length }: List): object {
  const condition =
    length === 0
      ? { ConditionExpression: 'attribute_not_exists(l)' }
      : { ConditionExpression: 'size(l) = :n', ExpressionAttributeValues: { ':n': N(length) } };
  return { ConditionCheck: { ...addressOf('list', number), ...condition } };
}
