import { utf8 } from '../../base/bytes/index.ts';
import type { Table, TableId } from '../../state/controller/index.ts';
import { makeItemKey, type WriteOperation } from '../../state/item/index.ts';
import { globalIndex, tableSpec } from '../items.ts';
import type { Machine } from '../machine.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import { RESHARDING } from './member-faults.ts';
import type { Operator } from './operator.ts';

/** The names of the tables. A name is used again after its table was deleted. */
const NAMES = ['at-risk-1', 'at-risk-2', 'at-risk-3'];
const KEYS = 60;
const WRITE_MS = [5, 40] as const;
/** The maximum number of writes in flight. One whose process has exited counts for the time of a request, in milliseconds. */
const IN_FLIGHT_MAX = 12;
const REQUEST_MS = 9_000;
/** The number of attempts that an SDK makes by default. The first write after a long pause may come too late by a clock that is fast. */
const ATTEMPTS = 3;
const INDEX = globalIndex('by-n');

/**
 * The activity of clients and operators around a disaster: writes, and all changes of the map that a node can miss. No response is
 * awaited.
 */
export class Activity {
  /** The machines that get no requests. */
  avoided: readonly string[] = [];
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #operator: Operator;
  readonly #onDeletion: (table: TableId) => void;
  readonly #inFlight = new Set<{ readonly since: number }>();
  #isStopped = false;

  constructor(
    world: World,
    random: SimRandom,
    operator: Operator,
    onDeletion: (table: TableId) => void,
  ) {
    this.#world = world;
    this.#random = random;
    this.#operator = operator;
    this.#onDeletion = onDeletion;
  }

  /** Creates the first table, and writes to all tables until {@link stop}. */
  start(): void {
    this.#create(this.#machine(), NAMES[0] as string);
    this.#write();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Asks for a random change of the map, and returns its kind. */
  change(): string {
    const machine = this.#machine();
    const random = this.#random;
    const operator = this.#operator;
    const context = { machine, random, operator };
    const name = random.pick(NAMES);
    const table = this.#tables(machine).find(({ spec }) => spec.name === name);
    const changes = {
      'a move': () => RESHARDING['move-shard'](context),
      'another move': () => RESHARDING['move-shard'](context),
      'a split': () => RESHARDING['split-shard'](context),
      'a merge': () => RESHARDING['merge-shards'](context),
      'a table': () => (table ? this.#delete(machine, table) : this.#create(machine, name)),
      'an index': () => {
        if (!table) this.#create(machine, name);
        else if (table.spec.globalIndexes)
          void machine.router?.catalogue.deleteIndex(table, INDEX.name);
        else void machine.router?.catalogue.createIndex(table, INDEX);
      },
      'a group': () => {
        const { groups = [], nodes = [] } = machine.node?.map ?? {};
        const first = random.below(Math.max(1, nodes.length - 2));
        const names = nodes.slice(first, first + 3).map((node) => node.name);
        const id = (groups.at(-1)?.id ?? 0) + 1;
        void operator.request(machine, { kind: 'join', groups: [{ id, nodes: names }] });
      },
    };
    const kind = random.pick(Object.keys(changes)) as keyof typeof changes;
    changes[kind]();
    return kind;
  }

  /** Raises the attribute `n` of an item. Resolves with the kind of the outcome. */
  async #add({ router }: Machine, table: Table, key: string): Promise<string | undefined> {
    const operation: WriteOperation = {
      kind: 'update',
      key: new Map([['pk', { type: 'S', value: key }]]),
      update: [{ kind: 'add', path: ['n'], value: { type: 'N', value: '1' } }],
      returnValues: 'NONE',
      condition: undefined,
      returnItemOnConditionFailure: false,
    };
    return (await router?.write(table, makeItemKey(utf8(key)), operation))?.kind;
  }

  /** Writes all items of all tables once. Resolves with the writes that failed, in words. */
  async writeAll(): Promise<string[]> {
    const machine = this.#machine();
    for (const table of this.#tables(machine)) {
      for (let key = 0; key < KEYS; key++) {
        let kind: string | undefined;
        for (let left = ATTEMPTS; left > 0 && kind !== 'written'; left--) {
          kind = await this.#add(machine, table, `k${key}`);
        }
        if (kind !== 'written') return [`k${key} of ${table.spec.name}: ${kind}`];
      }
    }
    return [];
  }

  #machine(): Machine {
    const { machines } = this.#world;
    const usable = machines.filter(({ name, router }) => router && !this.avoided.includes(name));
    return this.#random.pick(usable.length > 0 ? usable : machines);
  }

  #tables({ node }: Machine): Table[] {
    const tables = node?.map.tables ?? [];
    return tables.filter(({ spec, status }) => status === 'ACTIVE' && NAMES.includes(spec.name));
  }

  #write(): void {
    if (this.#isStopped) return;
    const machine = this.#machine();
    const { now } = this.#world.time;
    for (const write of this.#inFlight)
      if (now - write.since > REQUEST_MS) this.#inFlight.delete(write);
    for (const table of this.#inFlight.size < IN_FLIGHT_MAX ? this.#tables(machine) : []) {
      const write = { since: now };
      this.#inFlight.add(write);
      const key = `k${this.#random.below(KEYS)}`;
      void this.#add(machine, table, key).then(() => this.#inFlight.delete(write));
    }
    this.#world.time.after(this.#random.between(...WRITE_MS), () => this.#write());
  }

  #create({ router }: Machine, name: string): void {
    void router?.catalogue.createTable({
      ...tableSpec(name),
      ...(this.#random.once(3) && { globalIndexes: [INDEX] }),
    });
  }

  #delete({ router }: Machine, table: Table): void {
    this.#onDeletion(table.id);
    void router?.catalogue.deleteTable(table);
  }
}
