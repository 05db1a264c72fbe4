import { expect, test } from 'vitest';
import { SimRandom } from '../../../src/sim/random.ts';
import {
  balance,
  type ClusterMap,
  lookupOf,
  withDelta,
} from '../../../src/state/controller/index.ts';
import { recordChanges, withRecordChanges } from '../../../src/state/controller/records.ts';
import { isShardAtRest, isTableChanging } from '../../../src/state/controller/tables/rest.ts';
import { formed } from './support.ts';

/** The maps of a random history in which tables come and go. */
async function history(random: SimRandom) {
  const controller = await formed();
  const maps: ClusterMap[] = [];
  for (let i = 0; i < 300; i++) {
    controller.create(random.pick([...'gcafdbe']), `uuid ${i}`);
    const { id: table, shards, status } = random.pick(controller.machine.map.tables);
    const { id: shard, epoch } = random.pick(shards);
    if (status === 'ACTIVE') controller.apply({ kind: 'delete-table', table, deletion: `${i}` });
    else if (status === 'CREATING') controller.apply({ kind: 'shard-serving', shard, epoch });
    else controller.apply({ kind: 'shard-gone', shard });
    maps.push(controller.machine.map);
  }
  return { maps, recent: controller.machine.recent };
}

test('[C1] tables are looked up as a search finds them, in whichever order maps are asked', async () => {
  const random = new SimRandom(1, 'lookup');
  const { maps } = await history(random);
  for (let i = 0; i < 100; i++) {
    const { tables } = random.pick(maps);
    const lookup = lookupOf(tables);
    const { spec, uuid, shards } = random.pick(random.pick(maps).tables);
    const { id, home } = random.pick(shards);
    const sorted = tables.toSorted((a, b) => (a.spec.name < b.spec.name ? -1 : 1));
    const living = tables.flatMap((one) => (one.status === 'DELETING' ? [] : one.shards));
    expect(lookup.named(spec.name)).toBe(tables.find((one) => one.spec.name === spec.name));
    expect(lookup.after(spec.name, 3)).toEqual(
      sorted.filter((one) => one.spec.name > spec.name).slice(0, 3),
    );
    expect(lookup.hasUuid(uuid)).toBe(tables.some((one) => one.uuid === uuid));
    expect(lookup.withShard(id)).toBe(
      tables.find((one) => one.shards.some((shard) => shard.id === id)),
    );
    expect(lookup.shardsAt(home)).toBe(living.filter((one) => one.home === home).length);
    expect(lookup.changing()).toEqual(
      tables.filter((one) => isTableChanging(one) || !one.shards.every(isShardAtRest)),
    );
  }
});

test('[C4] the changes between any two recent maps lead from one to the other', async () => {
  const random = new SimRandom(2, 'lookup');
  const { maps, recent } = await history(random);
  for (let i = 0; i < 100; i++) {
    const [known, map] = [random.pick(maps), random.pick(maps)];
    const changes = recent.deltaSince(known, map);
    expect(changes.from).toBe(known.number);
    expect(withDelta(known, changes)).toEqual(map);
  }
});

test('[C1] [V3] the short search among equal shards makes the plan of the complete one', () => {
  const random = new SimRandom(3, 'balance');
  const groups = [1, 2, 3, 4, 5, 6];
  for (let i = 0; i < 200; i++) {
    const used = groups.map(() => random.pick(groups));
    const shards = Array.from({ length: 60 }, (_, id) => ({
      id,
      table: random.pick(groups),
      group: random.pick(used),
    }));
    const planWith = (weight: number) =>
      balance(
        shards.map((shard) => ({ ...shard, weight })),
        groups.slice(1),
      );
    expect(planWith(1)).toEqual(planWith(2));
  }
});

test('[C1] [C9] a plan for a new group looks at each shard a few times', () => {
  let looks = 0;
  const shards = Array.from({ length: 3_000 }, (_, id) => ({
    id,
    group: 1 + (id % 3),
    weight: 1,
    get table() {
      looks++;
      return Math.floor(id / 3);
    },
  }));
  expect(balance(shards, [1, 2, 3, 4])).toHaveLength(750);
  expect(looks).toBeLessThan(10 * shards.length);
});

test('[C4] lists that were made from one another differ as their copies do', () => {
  const random = new SimRandom(4, 'records');
  const ids = Array.from({ length: 20 }, (_, id) => id);
  const lists: (readonly { id: number; version: number }[])[] = [[]];
  for (let version = 0; version < 1_000; version++) {
    const changes = { changed: [{ id: random.pick(ids), version }], gone: [random.pick(ids)] };
    lists.push(withRecordChanges(random.pick(lists.slice(-3)), changes));
    const [a, b] = [random.pick(lists.slice(-9)), random.pick(lists.slice(-9))];
    expect(recordChanges(a, b)).toEqual(recordChanges([...a], [...b]));
  }
});
