import { STORE_ABSENT } from '../../cluster/backups/index.ts';
import { backupsOf, countHosts } from '../../state/controller/index.ts';
import type { SimRandom } from '../random.ts';
import type { SimStore } from '../store/sim-store.ts';
import type { World } from '../world.ts';

/** A mount is missing for longer than a slow call and its checks take together, since one that comes and goes within them is not noticed. */
const UNMOUNTED_MS = [12_000, 20_000] as const;

/** Lets the stores and the buckets of the nodes differ (P21). */
export class MountFaults {
  readonly #world: World;
  readonly #store: SimStore;

  constructor(world: World, store: SimStore) {
    this.#world = world;
    this.#store = store;
  }

  get areAllMounted(): boolean {
    const { store, buckets } = this.#store.unmounted;
    return store.size + buckets.size === 0;
  }

  /** Ends what the nodes have lacked since the last call, apart from mounts. Returns a description if it begins another fault. */
  change(random: SimRandom): string | undefined {
    const { lacks, unmounted } = this.#store;
    const { machines, map, time } = this.#world;
    const { name } = random.pick(machines);
    lacks.clear();
    if (random.once(3)) {
      const lack = random.pick([
        'bucket',
        'store',
        'bucket',
        'store',
        'answers',
        'bucket-answers',
        'writes',
      ] as const);
      lacks.set(name, lack);
      return `a node lacked the ${lack}`;
    }
    // A single host has no other host to compare with.
    const canTell = map && countHosts(map.nodes) > 1;
    if (!canTell || !this.areAllMounted || !random.once(4)) return undefined;
    const kind = random.pick(['store', 'buckets'] as const);
    const names = kind === 'store' && random.once(3) ? machines.map((one) => one.name) : [name];
    for (const one of names) {
      unmounted[kind].add(one);
      time.after(random.between(...UNMOUNTED_MS), () => unmounted[kind].delete(one));
    }
    return `${names.length > 1 ? 'all nodes' : 'a node'} lacked the mount of the ${kind}`;
  }

  /** A store that has kept all its files never makes the cluster give up anything. */
  faults(): string[] {
    const { map } = this.#world;
    if (!map || this.#store.hasLied) return [];
    return backupsOf(map)
      .failures.filter(({ reason }) => reason === STORE_ABSENT || reason.includes('is missing'))
      .map(({ kind, name, reason }) => `[P21] the ${kind} ${name} was given up: ${reason}`);
  }
}
