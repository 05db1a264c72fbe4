import { afterKey } from '../../base/bytes/index.ts';
import type { OperatorRequest, Table } from '../../state/controller/index.ts';
import { boundIn, isBound, isLongBound, separatingLength } from '../../state/item/index.ts';
import { keysOf } from '../check/divided-keys.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import type { Fault, FaultContext } from './fault-context.ts';

/** The number of long bounds in an index at which no further one is made. */
const BOUNDS_MAX = 6;

type KeyScene = Pick<FaultContext, 'world' | 'machine' | 'random' | 'operator'>;

export const KEY_FAULTS = {
  /** A shard of a global index is split at one of its entries, just after it, or between two. Below its level, this must be refused. */
  'split-key': ({ world, machine, random, operator }: KeyScene) => {
    const indexes = indexesIn(world).filter((index) => dividedIn(index).length < BOUNDS_MAX);
    if (indexes.length === 0) return false;
    const found = random.pick(indexes).shards.flatMap(({ id, group }) => {
      const keys = keysOf(world, group, id)?.map(({ key }) => key) ?? [];
      return keys.map((key, i) => ({ shard: id, key, before: keys[i - 1] }));
    });
    if (found.length === 0) return false;
    const { shard, key, before } = random.pick(found);
    const at = random.pick([
      boundIn(key, key.length),
      boundIn(afterKey(key), key.length + 1),
      boundIn(key, before && separatingLength(before, key)),
    ]);
    if (!isBound(at)) return false;
    void operator.ask(machine, { kind: 'split-shard', shard, at });
    return true;
  },
} as const satisfies Readonly<Record<string, Fault>>;

/** Moves a shard that begins within a key, or merges it with the one before. Undefined if there is no such shard. */
export function changeOfDividedKey(world: World, random: SimRandom): OperatorRequest | undefined {
  const pairs = indexesIn(world).flatMap(dividedIn);
  const groups = world.map?.groups.filter(({ joined }) => joined) ?? [];
  if (pairs.length === 0 || groups.length === 0) return undefined;
  const { lower, upper } = random.pick(pairs);
  return lower.home === upper.home && random.once(3)
    ? { kind: 'merge-shards', shard: lower.id, next: upper.id }
    : { kind: 'move-shard', shard: random.pick([lower, upper]).id, to: random.pick(groups).id };
}

function indexesIn({ map }: World): readonly Table[] {
  return (map?.tables ?? []).filter(({ indexOf }) => indexOf !== undefined);
}

function dividedIn({ shards }: Table) {
  return shards.flatMap((upper, i) => {
    const lower = shards[i - 1];
    return lower && isLongBound(upper.hashStart) ? { lower, upper } : [];
  });
}
