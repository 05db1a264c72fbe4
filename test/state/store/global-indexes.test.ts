import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { compareBytes, toHex } from '../../../src/base/bytes/index.ts';
import { wantedEntries } from '../../../src/sim/check/global-indexes.ts';
import {
  type AttributeValue,
  encodeKeyValue,
  encodeStoredItem,
  type Item,
  makeItemKey,
  type SecondaryIndex,
  storageKey,
  type WriteOperation,
} from '../../../src/state/item/index.ts';
import type { DataCommand, GlobalEntry } from '../../../src/state/store/index.ts';
import {
  decodeResult,
  encodeCommand,
  itemsOf,
  pendingEntries,
  setIndexesAtOnce,
} from '../../../src/state/store/index.ts';
import { ENTRY_LIFE_MS } from '../../../src/state/store/indexes/index-tombstones.ts';
import { constant } from '../item/build.ts';
import { contentOf, install, TestReplica, write } from './machine.ts';

const INDEX: SecondaryIndex = {
  id: 9,
  name: 'by-a',
  partition: [{ name: 'a', type: 'S' }],
  sort: [],
  projected: undefined,
};
const RAISE = { kind: 'raise-level', level: 2 } as const;
const SETTINGS = { map: 1, localIndexes: [], globalIndexes: [INDEX] };
const FIRST = new Uint8Array(0);

const text = (value: string) => encodeKeyValue({ type: 'S', value });

/** A group with a table and a group with its index. The test carries the messages between them. */
class Pair {
  table!: TestReplica;
  index!: TestReplica;
  time = 0;
  #sequence = 0;
  /** The shard of the index. */
  #shard = 1;

  static async open(): Promise<Pair> {
    const pair = new Pair();
    pair.table = await TestReplica.open();
    pair.index = await TestReplica.open();
    pair.table.apply(0, RAISE);
    pair.table.apply(0, install());
    pair.table.apply(0, { kind: 'configure-shard', shard: 1, epoch: 1, settings: SETTINGS });
    pair.index.apply(0, RAISE);
    pair.index.apply(0, install(1, { table: INDEX.id }));
    return pair;
  }

  /** One group has both the table and its index. */
  static async inOneGroup(level = 10): Promise<Pair> {
    const pair = await Pair.open();
    pair.table.apply(0, { kind: 'raise-level', level });
    pair.table.apply(0, install(2, { table: INDEX.id }));
    pair.index = pair.table;
    pair.#shard = 2;
    return pair;
  }

  write(pk: string, a: string | undefined, isDeleted = false, isAtOnce = false): void {
    const item: Item = new Map<string, AttributeValue>([
      ['pk', { type: 'S', value: pk }],
      ...(a === undefined ? [] : [['a', { type: 'S', value: a }] as const]),
    ]);
    const rest = {
      returnValues: 'NONE',
      condition: undefined,
      returnItemOnConditionFailure: false,
    } as const;
    const operation = isDeleted
      ? ({ kind: 'delete', ...rest } as const)
      : ({ kind: 'put', item: encodeStoredItem(item), ...rest } as const);
    const key = storageKey(1, makeItemKey(text(pk)));
    const command = encodeCommand(
      write(7, ++this.#sequence, pk, { key, operation, deadline: this.time + 1_000 }),
    );
    if (isAtOnce) setIndexesAtOnce(command);
    expect(decodeResult(this.table.applyBytes(this.time, command)).kind).toBe('done');
  }

  /** What the leader of the table's group would send now, with the ids of the changes. */
  read(): { readonly message: DataCommand; readonly changes: readonly Uint8Array[] } {
    const pending = [...this.table.machine.query(pendingEntries(1, 0), this.table.state)];
    const newest = new Map<string, GlobalEntry>();
    for (const entry of pending.flatMap(({ entries = [] }) => entries)) {
      const name = toHex(entry.key);
      if (entry.version > (newest.get(name)?.version ?? 0)) newest.set(name, entry);
    }
    const message = this.#message([...newest.values()]);
    return { message, changes: pending.map(({ change }) => change) };
  }

  /** The same for all items, in the order in which a new index gets them. */
  readAll(): DataCommand {
    const { state, machine } = this.table;
    const entries = machine.query(wantedEntries(1, INDEX.id), state) ?? [];
    return this.#message(entries.toSorted((a, b) => compareBytes(a.key, b.key)));
  }

  #message(entries: readonly GlobalEntry[]): DataCommand {
    return { kind: 'update-entries', shard: this.#shard, epoch: 1, readAfter: this.time, entries };
  }

  send(message: DataCommand): boolean {
    return this.index.apply(this.time, message).kind === 'done';
  }

  /** Brings everything that is pending to the index. */
  deliver(): void {
    const { message, changes } = this.read();
    expect(this.send(message)).toBe(true);
    this.forget(changes);
  }

  forget(changes: readonly Uint8Array[]): void {
    const done = changes.map((id) => ({ id, indexes: [] }));
    this.table.apply(this.time, { kind: 'forget-changes', changes: done });
  }

  /** The entries that the index has, and those that it should have. */
  get entries(): readonly [string[], string[]] {
    const { state, machine } = this.index;
    const has = Array.from(machine.query(itemsOf(this.#shard), state), ({ key }) => toHex(key));
    const should = this.table.machine.query(wantedEntries(1, INDEX.id), this.table.state);
    return [has, (should ?? []).map(({ key }) => toHex(key)).sort()];
  }
}

const step = fc.oneof(
  fc.record({
    kind: fc.constant('write'),
    pk: fc.constantFrom('p', 'q'),
    a: fc.constantFrom('x', 'y', undefined),
    isDeleted: fc.boolean(),
    isAtOnce: fc.boolean(),
  }),
  fc.record({ kind: fc.constantFrom('read', 'fill', 'restart') }),
  fc.record({ kind: fc.constantFrom('send', 'send again'), which: fc.nat(5) }),
  fc.record({
    kind: fc.constant('wait'),
    ms: fc.constantFrom(1, ENTRY_LIFE_MS / 2, ENTRY_LIFE_MS),
  }),
);

describe('a global index', () => {
  test('[V3] refuses an update that leaves its key with the wrong type, from level 11 on', async () => {
    const replica = await TestReplica.open();
    let sequence = 0;
    const apply = (operation: WriteOperation) => {
      const result = replica.apply(0, write(7, ++sequence, 'p', { operation }));
      return result.kind === 'done' && result.outcome?.kind;
    };
    const plain = {
      returnValues: 'NONE',
      condition: undefined,
      returnItemOnConditionFailure: false,
    } as const;
    const set = (name: string, json: object) =>
      apply({
        ...plain,
        kind: 'update',
        key: new Map(),
        update: [{ kind: 'set', path: [name], value: constant(json) }],
      });
    replica.apply(0, { kind: 'raise-level', level: 10 });
    replica.apply(0, install());
    expect(set('a', { N: '1' })).toBe('written');
    replica.apply(0, { kind: 'configure-shard', shard: 1, epoch: 1, settings: SETTINGS });
    expect([set('b', { N: '1' }), set('a', { N: '2' })]).toEqual(['written', 'written']);
    replica.apply(0, { kind: 'raise-level', level: 11 });
    expect([set('b', { N: '2' }), set('a', { N: '3' })]).toEqual(['invalid', 'invalid']);
    expect([set('a', { S: 'x' }), set('b', { N: '3' })]).toEqual(['written', 'written']);
  });

  test('[I13] in the group of its table gets a marked write at once, from level 10 on', async () => {
    for (const [pair, pending] of [
      [await Pair.inOneGroup(), 0],
      [await Pair.inOneGroup(9), 2],
      [await Pair.open(), 2],
    ] as const) {
      pair.write('p', 'x', false, true);
      pair.write('p', 'y', false, true);
      expect(pair.table.machine.outbox.size.changes).toBe(pending);
      expect(pair.entries[0]).toEqual(pending === 0 ? pair.entries[1] : []);
    }
  });

  test.each([
    ['another group', () => Pair.open()],
    ['the same group', () => Pair.inOneGroup()],
  ])(
    '[I2] [I5] [I13] in %s is like its table in the end, however late and often messages come',
    async (_, open) => {
      await fc.assert(
        fc.property(fc.array(step, { maxLength: 40, size: 'max' }), async (steps) => {
          const pair = await open();
          const inFlight: { message: DataCommand; changes: readonly Uint8Array[] }[] = [];
          for (const one of steps) {
            if ('pk' in one) pair.write(one.pk, one.a, one.isDeleted, one.isAtOnce);
            else if ('ms' in one) pair.time += one.ms;
            else if ('which' in one) {
              const sent = inFlight[one.which];
              if (!sent) continue;
              if (one.kind === 'send') inFlight.splice(one.which, 1);
              if (pair.send(sent.message)) pair.forget(sent.changes);
            } else if (one.kind === 'read') inFlight.push(pair.read());
            else if (one.kind === 'fill') inFlight.push({ message: pair.readAll(), changes: [] });
            else {
              const isShared = pair.index === pair.table;
              pair.index = await pair.index.restart();
              if (isShared) pair.table = pair.index;
            }
          }
          // Old messages come after everything else.
          const { message, changes } = pair.read();
          expect(pair.send(message)).toBe(true);
          pair.forget(changes);
          for (const late of inFlight) pair.send(late.message);
          expect(pair.table.machine.outbox.size.changes).toBe(0);
          const [has, should] = pair.entries;
          expect(has).toEqual(should);
        }),
        { numRuns: 150 },
      );
    },
  );

  test.each([0, ENTRY_LIFE_MS])(
    '[I2] revives none of the sorted entries of a backfill that comes %i ms after a removal',
    async (lateMs) => {
      const keys = ['p', 'q', 'r'];
      for (const removed of keys) {
        const pair = await Pair.open();
        for (const pk of keys) pair.write(pk, 'x', false);
        pair.forget(pair.read().changes);
        const backfill = pair.readAll();
        pair.write(removed, undefined, true);
        pair.deliver();
        pair.time += lateMs;
        expect(pair.send(backfill)).toBe(true);
        const [has, should] = pair.entries;
        expect(has).toHaveLength(keys.length - 1);
        expect(has).toEqual(should);
      }
    },
  );

  test('[I2] [S1] remembers a removed entry that is the first one for long', async () => {
    const pair = await Pair.open();
    pair.write('p', 'x');
    pair.deliver();
    pair.write('p', undefined);
    pair.deliver();
    pair.time += 3 * ENTRY_LIFE_MS;
    // This write and its end are followed by no other entry in the index's group.
    pair.write('q', 'x');
    const old = pair.read();
    pair.write('q', undefined);
    pair.deliver();
    const restarted = await pair.index.restart();
    pair.send(old.message);
    restarted.apply(pair.time, old.message);
    expect(pair.entries).toEqual([[], []]);
    expect(contentOf(restarted)).toEqual(contentOf(pair.index));
  });

  test('[I5] an item that does not fit one index can change, but must not leave another', async () => {
    const table = await TestReplica.open();
    table.apply(0, RAISE);
    table.apply(0, install());
    const put = (sequence: number, a: AttributeValue, b: AttributeValue) => {
      const item = encodeStoredItem(
        new Map([
          ['a', a],
          ['b', b],
        ]),
      );
      const rest = { condition: undefined, returnItemOnConditionFailure: false } as const;
      const operation = { kind: 'put', item, returnValues: 'NONE', ...rest } as const;
      const result = table.apply(0, write(7, sequence, 'p', { operation }));
      return result.kind === 'done' && result.outcome?.kind;
    };
    const [one, two] = [{ type: 'N', value: '1' } as const, { type: 'S', value: '2' } as const];
    expect(put(1, one, two)).toBe('written');
    const other = {
      ...INDEX,
      id: 10,
      name: 'by-b',
      partition: [{ name: 'b', type: 'S' }],
    } as const;
    const settings = { ...SETTINGS, globalIndexes: [INDEX, other] };
    table.apply(0, { kind: 'configure-shard', shard: 1, epoch: 1, settings });
    expect(put(2, one, { type: 'S', value: 'more' })).toBe('written');
    expect(put(3, one, one)).toBe('invalid');
    expect(put(4, two, two)).toBe('written');
    expect(put(5, one, two)).toBe('invalid');
  });

  test('[I2] [K1] gets the changes of a shard from the group that serves it, and from no other', async () => {
    const pair = await Pair.open();
    pair.write('p', 'x');
    const { table } = pair;
    table.apply(0, { kind: 'list-changes', shard: 1, epoch: 1 });
    expect(table.changesOf(1, 1, FIRST, 1)).toBeUndefined();
    table.apply(0, { kind: 'fence-shard', shard: 1, epoch: 1 });
    // The old group may be slow. Long after the new one has deleted the item, it would still send the entry.
    const entriesOf = ({ machine, state }: TestReplica) =>
      Array.from(machine.query(pendingEntries(1, 0), state), ({ entries }) => entries);
    expect(entriesOf(table)).toEqual([undefined]);

    const next = await TestReplica.open();
    next.apply(0, RAISE);
    next.apply(0, install(1, { epoch: 2 }));
    next.apply(0, { kind: 'configure-shard', shard: 1, epoch: 2, settings: SETTINGS });
    const changes = table.changesOf(1, 1, FIRST, 1) ?? [];
    expect(changes.length).toBe(1);
    const command = { kind: 'adopt-changes', shard: 1, epoch: 2, changes } as const;
    for (let i = 0; i < 2; i++) expect(next.apply(0, command).kind).toBe('done');
    expect(next.machine.outbox.size.changes).toBe(1);
    expect(entriesOf(next)).toEqual([[]]);
    const after = changes[0]?.id ?? FIRST;
    expect(table.changesOf(1, 1, after, 1)).toEqual([]);

    // The old group forgets them with its copy.
    table.apply(0, { kind: 'purge-shard', shard: 1, epoch: 1, config: 2, keys: 9 });
    expect(entriesOf(table)).toEqual([[]]);
  });

  test.each([0, 0.4, 0.9])(
    '[I2] refuses what is older than a removed entry, then forgets it (%d)',
    async (part) => {
      const pair = await Pair.open();
      pair.time = part * ENTRY_LIFE_MS;
      pair.write('p', 'x');
      const old = pair.read();
      pair.write('p', undefined);
      const { message, changes } = pair.read();
      expect(pair.send(message)).toBe(true);
      pair.forget(changes);
      pair.time += ENTRY_LIFE_MS;
      expect(pair.send(old.message)).toBe(true);
      expect(pair.entries).toEqual([[], []]);
      pair.time += 1;
      expect(pair.send(old.message)).toBe(false);

      const remembered = () => contentOf(pair.index).filter(([key]) => key.startsWith('0b')).length;
      expect(remembered()).toBe(1);
      pair.time += 2 * ENTRY_LIFE_MS;
      pair.send(pair.read().message);
      expect(remembered()).toBe(0);
    },
  );
});
