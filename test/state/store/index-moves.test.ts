import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { toHex } from '../../../src/base/bytes/index.ts';
import { wantedEntries } from '../../../src/sim/check/global-indexes.ts';
import {
  type AttributeValue,
  encodeStoredItem,
  type SecondaryIndex,
} from '../../../src/state/item/index.ts';
import {
  type DataCommand,
  encodeShardPart,
  type GlobalEntry,
  itemsOf,
  pendingEntries,
} from '../../../src/state/store/index.ts';
import { partOf } from '../../../src/state/store/queries/read-part.ts';
import { install, TestReplica, WHOLE, write } from './machine.ts';

const LIFE_MS = 100;
const FIRST = new Uint8Array(0);
const INDEX: SecondaryIndex = {
  id: 9,
  name: 'by-a',
  partition: [{ name: 'a', type: 'S' }],
  sort: [],
  projected: undefined,
};

/** A table of one shard, which moves between two groups. */
class Moving {
  readonly #table: number;
  readonly #indexes: readonly SecondaryIndex[];
  readonly groups: TestReplica[] = [];
  /** The group that serves the shard, and its epoch. */
  at = 0;
  epoch = 1;
  #config = 1;
  /** The epoch under which the other group still holds a copy. */
  #left: number | undefined;

  constructor(table: number, indexes: readonly SecondaryIndex[]) {
    this.#table = table;
    this.#indexes = indexes;
  }

  async open(): Promise<this> {
    for (let i = 0; i < 2; i++) {
      const group = await TestReplica.open({ entryLifeMs: LIFE_MS });
      group.apply(0, { kind: 'raise-level', level: 2 });
      this.groups.push(group);
    }
    this.group.apply(0, install(1, { table: this.#table }));
    this.#configure(0);
    return this;
  }

  get group(): TestReplica {
    return this.groups[this.at] as TestReplica;
  }

  get other(): TestReplica {
    return this.groups[1 - this.at] as TestReplica;
  }

  #configure(time: number): void {
    const settings = { map: this.#config, localIndexes: [], globalIndexes: this.#indexes };
    const { epoch } = this;
    this.group.apply(time, { kind: 'configure-shard', shard: 1, epoch, settings });
  }

  /** What the shard has for global indexes stays behind until `settle`. */
  move(time: number): void {
    this.settle(time);
    const [source, epoch] = [this.group, this.epoch];
    this.at = 1 - this.at;
    this.epoch++;
    const [target, config] = [this.group, ++this.#config];
    const place = { shard: 1, epoch: this.epoch };
    source.apply(time, { kind: 'list-changes', shard: 1, epoch });
    target.apply(time, { kind: 'receive-shard', ...place, table: this.#table, config, ...WHOLE });
    this.#configure(time);
    for (;;) {
      const held = target.machine.shard(1);
      if (held?.state !== 'receiving') break;
      const { cursor: from, parts: number } = held;
      const made = source.machine.query(partOf(1, epoch, from, 10_000), source.state);
      if (!made || made === 'begin-anew') throw new Error('no part');
      const part = encodeShardPart(made.part);
      target.apply(time, { kind: 'receive-part', ...place, number, from, part });
      if (made.caughtUp) source.apply(time, { kind: 'fence-shard', shard: 1, epoch });
    }
    expect(target.machine.shard(1)?.state).toBe('serving');
    this.#left = epoch;
  }

  /** The end of a move: the new group takes over the changes, and the old one deletes its copy. */
  settle(time: number): void {
    const { group, other, epoch } = this;
    if (this.#left === undefined) return;
    for (let after: Uint8Array = FIRST; ; ) {
      const changes = other.changesOf(1, this.#left, after, 1) ?? [];
      const last = changes.at(-1);
      if (!last) break;
      const command = { kind: 'adopt-changes', shard: 1, epoch, changes } as const;
      expect(group.apply(time, command).kind).toBe('done');
      after = last.id;
    }
    const config = ++this.#config;
    const purge = {
      kind: 'purge-shard',
      shard: 1,
      epoch: this.#left,
      config,
      keys: 1_000,
    } as const;
    other.apply(time, purge);
    this.#left = undefined;
  }
}

interface Message {
  readonly from: TestReplica;
  readonly command: DataCommand;
  readonly to: TestReplica;
  readonly changes: readonly Uint8Array[];
}

/** A table and its index, whose shards both move, and the messages between them. */
class Both {
  readonly table = new Moving(1, [INDEX]);
  readonly index = new Moving(INDEX.id, []);
  time = 0;
  #sequence = 0;

  put(pk: string, a: string | undefined): void {
    const S = (value: string): AttributeValue => ({ type: 'S', value });
    const item = encodeStoredItem(new Map([['pk', S(pk)], ...(a ? [['a', S(a)] as const] : [])]));
    const rest = { condition: undefined, returnItemOnConditionFailure: false } as const;
    const operation = { kind: 'put', item, returnValues: 'NONE', ...rest } as const;
    const { epoch } = this.table;
    const more = { epoch, operation, deadline: this.time + 1_000 };
    const result = this.table.group.apply(this.time, write(7, ++this.#sequence, pk, more));
    expect(result.kind).toBe('done');
  }

  /** What a sender knows before it reads. */
  begin() {
    return { readAfter: this.time, epoch: this.index.epoch, to: this.index.group };
  }

  /** What the leader of a group of the table sends now. */
  read(from: TestReplica, { to, ...known } = this.begin()): Message {
    const pending = [...from.machine.query(pendingEntries(1, 0), from.state)];
    const newest = new Map<string, GlobalEntry>();
    const changes: Uint8Array[] = [];
    for (const { change, entries } of pending) {
      if (entries) changes.push(change);
      for (const entry of entries ?? []) {
        const name = toHex(entry.key);
        if (entry.version > (newest.get(name)?.version ?? 0)) newest.set(name, entry);
      }
    }
    const entries = [...newest.values()];
    return { from, to, changes, command: { kind: 'update-entries', shard: 1, ...known, entries } };
  }

  send({ from, to, changes, command }: Message): boolean {
    if (to.apply(this.time, command).kind !== 'done') return false;
    const done = changes.map((id) => ({ id, indexes: [] }));
    from.apply(this.time, { kind: 'forget-changes', changes: done });
    return true;
  }

  get entries(): readonly [string[], string[]] {
    const { group: index } = this.index;
    const { machine, state } = this.table.group;
    const has = Array.from(index.machine.query(itemsOf(1), index.state), ({ key }) => toHex(key));
    const should = machine.query(wantedEntries(1, INDEX.id), state) ?? [];
    return [has, should.map(({ key }) => toHex(key)).sort()];
  }
}

const step = fc.oneof(
  { weight: 4, arbitrary: fc.record({ a: fc.constantFrom('x', 'x', 'y', undefined) }) },
  { weight: 2, arbitrary: fc.constantFrom('begin', 'read', 'read the other group') },
  { weight: 2, arbitrary: fc.record({ which: fc.nat(2), isAgain: fc.boolean() }) },
  { weight: 5, arbitrary: fc.constantFrom('deliver', 'deliver the other group') },
  { weight: 2, arbitrary: fc.constantFrom('move the table', 'move the table', 'move the index') },
  { weight: 2, arbitrary: fc.record({ ms: fc.constantFrom(LIFE_MS, 3 * LIFE_MS) }) },
);

type Step = typeof step extends fc.Arbitrary<infer One> ? One : never;

/** The old group of a shard sends what it has, long after the entry was removed. */
const OLD_COPY: Step[] = [
  { a: 'x' },
  'move the table',
  { a: undefined },
  'deliver',
  { ms: 3 * LIFE_MS },
  'deliver the other group',
];

/** A message comes as late as it may, after the removal of its entry. */
const LATE_MESSAGE: Step[] = [
  { a: 'x' },
  'read',
  { a: undefined },
  'deliver',
  { ms: LIFE_MS },
  { which: 0, isAgain: false },
];

test('[I2] [K1] [K4] an index is like its table, while the shards of both move and messages are late', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 30, size: 'max' }), async (steps) => {
      const both = new Both();
      await Promise.all([both.table.open(), both.index.open()]);
      const { table, index } = both;
      const compare = () => {
        table.settle(both.time);
        for (const group of table.groups) expect(both.send(both.read(group))).toBe(true);
        for (const { machine } of table.groups) expect(machine.outbox.size.changes).toBe(0);
        const [has, should] = both.entries;
        expect(has).toEqual(should);
      };
      const inFlight: Message[] = [];
      let begun = both.begin();
      for (const one of steps) {
        if (typeof one === 'object') {
          if ('a' in one) both.put('p', one.a);
          else if ('ms' in one) both.time += one.ms;
          else {
            const message = inFlight[one.which];
            if (!message) continue;
            if (!one.isAgain) inFlight.splice(one.which, 1);
            both.send(message);
          }
        } else if (one === 'begin') begun = both.begin();
        else if (one === 'read') inFlight.push(both.read(table.group, begun));
        else if (one === 'read the other group') inFlight.push(both.read(table.other));
        else if (one === 'deliver') both.send(both.read(table.group));
        else if (one === 'deliver the other group') both.send(both.read(table.other));
        else if (one === 'move the table') table.move(both.time);
        else index.move(both.time);
      }
      compare();
      for (const late of inFlight) both.send(late);
      compare();
    }),
    { numRuns: 150, examples: [[OLD_COPY], [LATE_MESSAGE]] },
  );
});
