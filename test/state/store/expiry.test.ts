import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { utf8Text } from '../../../src/base/bytes/index.ts';
import { FLOOR_LEVEL } from '../../../src/base/levels/index.ts';
import {
  type AttributeValue,
  encodeAction,
  encodeStoredItem,
  storageKey,
  storagePlace,
} from '../../../src/state/item/index.ts';
import {
  applicable,
  countUnexpirable,
  type DataCommand,
  dueEntries,
  dueSeconds,
  encodeCommand,
  encodeShardPart,
  expiryFaults,
  isRetired,
  itemsOf,
  lacksExpiryEntries,
  type Shard,
} from '../../../src/state/store/index.ts';
import { partOf } from '../../../src/state/store/queries/read-part.ts';
import { addOf, keyOf, putOf } from '../../support/world.ts';
import { contentOf, install, TestReplica, write } from './machine.ts';

const SECOND = 1_800_000_000;
const NOW = 1000 * SECOND;
const YEAR = 365 * 86_400;
const N = (value: number | string): AttributeValue => ({ type: 'N', value: `${value}` });
const stored = (name: string) => storageKey(1, keyOf(name));

/** A group with table 1, driven as its leader's jobs would. */
class Group {
  replica: TestReplica;
  #sequence = 0;

  constructor(replica: TestReplica) {
    this.replica = replica;
    this.apply({ kind: 'raise-level', level: 4 });
  }

  static async serving(attribute?: string): Promise<Group> {
    const group = new Group(await TestReplica.open());
    group.apply(install());
    if (attribute) group.configure(1, attribute);
    return group;
  }

  get shards(): Readonly<Shard>[] {
    return [...this.replica.machine.shards()].sort((a, b) => (a.hashStart < b.hashStart ? -1 : 1));
  }

  get names(): string[] {
    return this.shards
      .flatMap(({ id }) => [...this.replica.machine.query(itemsOf(id), this.replica.state)])
      .map(({ json }) => JSON.parse(utf8Text(json)).pk.S as string)
      .sort();
  }

  get faults(): readonly string[] {
    return this.replica.machine.query(expiryFaults, this.replica.state);
  }

  apply(command: DataCommand): string {
    expect(applicable(encodeCommand(command), FLOOR_LEVEL)).toBeDefined();
    return this.replica.apply(0, command).kind;
  }

  configure(map: number, attribute: string | undefined, shards = this.shards, id = map): void {
    const expiry = attribute === undefined ? undefined : { id, attribute };
    const settings = { map, localIndexes: [], globalIndexes: [], expiry };
    for (const { id: shard, epoch } of shards)
      this.apply({ kind: 'configure-shard', shard, epoch, settings });
  }

  put(name: string, attributes: Record<string, AttributeValue>): void {
    const item = new Map([['pk', { type: 'S', value: name } as AttributeValue]]);
    for (const [attribute, value] of Object.entries(attributes)) item.set(attribute, value);
    const { id: shard, epoch } = this.replica.machine.shardAt(storagePlace(stored(name))) as Shard;
    const operation = { ...putOf(name, ''), item: encodeStoredItem(item) };
    expect(this.apply(write(1, ++this.#sequence, name, { shard, epoch, operation }))).toBe('done');
  }

  /** The command for the first entries that are due. Without a time, it is for all entries. */
  due(id: number, now?: number, entriesMax = 100): DataCommand & { kind: 'expire-items' } {
    const { first, last } = now === undefined ? { first: 0, last: Infinity } : dueSeconds(now);
    const query = dueEntries({ id, from: { second: first }, last, entriesMax, bytesMax: 100_000 });
    const { entries, next } = this.replica.machine.query(query, this.replica.state);
    return { kind: 'expire-items', table: 1, id, now: now ?? 0, entries, isLast: !next };
  }

  backfill(keys: number): void {
    for (const { id: shard, epoch } of this.shards.filter(lacksExpiryEntries))
      this.apply({ kind: 'list-expiry', shard, epoch, keys });
  }

  settle(): void {
    while (this.shards.some(lacksExpiryEntries)) this.backfill(7);
    for (const { id } of this.replica.machine.expiry.schedules()) {
      while (this.replica.machine.expiry.schedule(id) && isRetired(id, this.shards))
        this.apply(this.due(id, undefined, 5));
    }
  }
}

describe('the deletion of expired items', () => {
  test('[X2] takes numbers of the last five years up to now, and nothing else', async () => {
    const group = await Group.serving('at');
    const gone = [SECOND, SECOND - 1, `${SECOND - 1}.5`, SECOND - 5 * YEAR].map(N);
    const staying: AttributeValue[] = [
      ...[SECOND + 1, `${SECOND}.001`, SECOND - 5 * YEAR - 1, 0, -SECOND, NOW].map(N),
      N(`1${'0'.repeat(125)}`),
      { type: 'S', value: `${SECOND}` },
      { type: 'M', value: new Map([['at', N(SECOND)]]) },
      { type: 'NULL' },
    ];
    for (const [i, at] of gone.entries()) group.put(`gone ${i}`, { at });
    for (const [i, at] of staying.entries()) group.put(`stays ${i}`, { at });
    group.put('stays without', { other: N(SECOND), text: { type: 'S', value: '"at":{"N":"1"}' } });
    // Even a leader that proposed every entry would delete no more.
    group.apply({ ...group.due(1), now: NOW + 999 });
    expect(group.names).toEqual([...staying.map((_, i) => `stays ${i}`), 'stays without']);
    expect(group.faults).toEqual([]);
    const { machine, state } = group.replica;
    expect(machine.query(countUnexpirable(1, NOW, 100), state)).toEqual({
      notNumbers: 2,
      tooOld: 3,
      tooFar: 2,
    });
  });

  test('[X2] spares an item that was refreshed, or lost its time, after the leader had found it', async () => {
    const group = await Group.serving('at');
    for (const name of ['expired', 'kept', 'refreshed']) group.put(name, { at: N(SECOND) });
    const command = group.due(1, NOW);
    expect(command.entries).toHaveLength(3);
    group.put('refreshed', { at: N(SECOND + 60) });
    group.put('kept', {});
    group.apply(command);
    group.apply(command);
    expect(group.names).toEqual(['kept', 'refreshed']);
    expect(group.shards[0]?.items).toBe(2);
    expect(group.faults).toEqual([]);
  });

  test('[X2] spares a locked item until its transaction has ended', async () => {
    const group = await Group.serving('at');
    group.put('locked', { at: N(SECOND) });
    const command = group.due(1, NOW);
    const [key, place] = [stored('locked'), storagePlace(stored('locked'))];
    const places = [place, { table: 2, hash: place.hash }];
    group.apply({
      kind: 'prepare',
      attempt: { router: 7, sequence: 1, age: 1, places },
      floor: 1,
      deadline: 10_000,
      givesUp: false,
      token: undefined,
      call: undefined,
      items: [{ position: 0, key, action: encodeAction(addOf('locked')) }],
    });
    expect(group.due(1, NOW).entries).toEqual([]);
    group.replica.machine.expiry.take(1);
    group.apply(command);
    expect(group.names).toEqual(['locked']);
    expect(group.replica.machine.expiry.schedule(1)?.next).toBe(SECOND);
    const steps = [{ kind: 'commit', id: { router: 7, sequence: 1, position: 0 }, place }] as const;
    group.apply({ kind: 'settle', steps, floors: [] });
    group.apply(group.due(1, NOW));
    expect(group.names).toEqual([]);
    expect(group.faults).toEqual([]);
  });

  test('[X2] deletes nothing by a setting that has ended', async () => {
    for (const attribute of [undefined, 'at']) {
      const group = await Group.serving('at');
      group.put('a', { at: N(SECOND) });
      const command = group.due(1, NOW);
      group.configure(2, attribute);
      group.apply(command);
      expect(group.names).toEqual(['a']);
    }
  });

  test('[V6] is not proposed with an entry twice', async () => {
    const group = await Group.serving('at');
    group.put('a', { at: N(SECOND) });
    const command = group.due(1, NOW);
    const twice = { ...command, entries: [...command.entries, ...command.entries] };
    expect(applicable(encodeCommand(twice), FLOOR_LEVEL)).toBeUndefined();
    expect(applicable(encodeCommand(command), FLOOR_LEVEL)).toBeDefined();
  });

  test('[E9] takes large items one at a time, though the leader reads none of them', async () => {
    const group = await Group.serving('at');
    for (const name of 'abcde') group.put(name, { at: N(SECOND) });
    const ofSmall = group.due(1, NOW);
    const text: AttributeValue = { type: 'S', value: 'x'.repeat(400_000) };
    for (const name of 'abcde') group.put(name, { at: N(SECOND), text });
    expect(group.due(1, NOW).entries).toHaveLength(1);
    group.apply(ofSmall);
    expect(group.names).toHaveLength(2);
  });
});

test('a table without a time to live has no entries and no schedule', async () => {
  const group = await Group.serving();
  group.put('a', { at: N(SECOND) });
  expect(contentOf(group.replica).filter(([key]) => key.startsWith('18'))).toEqual([]);
  expect([...group.replica.machine.expiry.schedules()]).toEqual([]);
});

const STEP = fc.record({
  kind: fc.constantFrom(
    ...(['put', 'put', 'put', 'switch', 'learn', 'backfill', 'expire'] as const),
    ...(['split', 'merge', 'part', 'part', 'restart'] as const),
  ),
  n: fc.nat(999),
});

test('[X3] the index has exactly the items, through changes of the setting, splits, merges, moves and restarts', async () => {
  const property = fc.property(fc.array(STEP, { minLength: 60, maxLength: 90 }), async (steps) => {
    const groups = [await Group.serving(), new Group(await TestReplica.open())] as const;
    let [config, nextShard, id] = [1, 2, 0];
    let attribute: string | undefined;
    let move: { from: Group; to: Group; shard: Readonly<Shard> } | undefined;
    const learn = (group: Group, shards = group.shards) =>
      group.configure(++config, attribute, shards, id);
    const sendPart = () => {
      if (!move) return;
      const {
        from,
        to,
        shard: { id: shard, epoch },
      } = move;
      const { cursor, parts: number } = to.replica.machine.shard(shard) as Shard;
      const made = from.replica.machine.query(
        partOf(shard, epoch, cursor, 300),
        from.replica.state,
      );
      if (!made || made === 'begin-anew') throw new Error('no part');
      const part = encodeShardPart(made.part);
      to.apply({ kind: 'receive-part', shard, epoch: epoch + 1, number, from: cursor, part });
      if (made.caughtUp) from.apply({ kind: 'fence-shard', shard, epoch });
      if (to.replica.machine.shard(shard)?.state === 'receiving') return;
      while (from.replica.machine.shard(shard))
        from.apply({ kind: 'purge-shard', shard, epoch, keys: 3, config: ++config });
      move = undefined;
    };
    const put = (n: number) => {
      const name = `item ${n % 23}`;
      const place = storagePlace(stored(name));
      const group = groups.find((one) => one.replica.machine.shardAt(place)?.state === 'serving');
      const text: AttributeValue = { type: 'S', value: 'x'.repeat(n % 400) };
      group?.put(name, {
        a: N(SECOND + (n % 7)),
        ...(n % 3 && { b: N(SECOND + (n % 5)) }),
        text,
      });
    };
    for (let n = 0; n < 23; n++) put(n);
    for (const { kind, n } of steps) {
      const group = groups[n % 2] as Group;
      const at = (n >> 1) % Math.max(1, group.shards.length);
      const [one, next] = group.shards.slice(at);
      if (kind === 'put') put(n);
      if (kind === 'switch') [attribute, id] = [[undefined, 'a', 'b'][n % 3], ++config];
      if (kind === 'learn' && one) learn(group, [one]);
      if (kind === 'backfill') group.backfill(1 + (n % 9));
      if (kind === 'expire' && id > 0) group.apply(group.due(id, NOW + 1000));
      if (kind === 'restart') group.replica = await group.replica.restart();
      if (kind === 'part' && move) sendPart();
      if (!one || one.id === move?.shard.id) continue;
      const { id: shard, epoch, hashStart, hashEnd } = one;
      if (kind === 'split') {
        const end = hashEnd === '' ? 1n << 64n : BigInt(`0x${hashEnd}`);
        const middle = ((BigInt(`0x${hashStart}`) + end) / 2n).toString(16).padStart(16, '0');
        const into = [nextShard++, nextShard++] as const;
        group.apply({ kind: 'split-shard', shard, epoch, at: middle, into, keys: 99, config });
      } else if (kind === 'merge' && next) {
        const from = [
          { shard, epoch },
          { shard: next.id, epoch: next.epoch },
        ] as const;
        group.apply({ kind: 'merge-shards', from, into: nextShard++, config });
      } else if (kind === 'part' && !move && group.replica.machine.shard(shard)) {
        const to = groups[1 - (n % 2)] as Group;
        move = { from: group, to, shard: one };
        group.apply({ kind: 'list-changes', shard, epoch });
        const range = { table: 1, epoch: epoch + 1, hashStart, hashEnd };
        to.apply({ kind: 'receive-shard', shard, ...range, config });
        if (n % 5 > 0)
          learn(
            to,
            to.shards.filter(({ state }) => state === 'receiving'),
          );
      }
    }
    while (move) sendPart();
    for (const group of groups) {
      learn(group);
      group.settle();
      expect(group.faults).toEqual([]);
    }
  });
  await fc.assert(property, { numRuns: 40 });
});
