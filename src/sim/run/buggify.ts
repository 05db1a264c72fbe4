import { BUGGIFY_SITES, type Buggify, type BuggifySite } from '../../base/ports/index.ts';
import { increment } from '../counts.ts';
import type { SimRandom } from '../random.ts';

/**
 * How often each place has its effect, if the world has switched it on: once in this many calls. Places that are called very often
 * have higher numbers.
 */
const ONCE_IN: Readonly<Record<BuggifySite, number>> = {
  'log: one step a batch': 10,
  'group: apply one entry a turn': 10,
  'group: flush early': 200,
  'group: keep nothing for followers': 200,
  'group: keep nothing in memory': 20,
  'group: a late flush': 4,
  'group: a wrong bit in a snapshot': 10,
  'group: stand out of turn': 500,
  'group: stand in a change': 10,
  'node: lead elsewhere': 10,
  'node: refuse a command': 50,
  'node: a map is late': 4,
  'node: no map comes for a while': 4,
  'node: a map is late on the disk': 2,
  'node: replicas open late': 3,
  'jobs: a small step': 2,
  'jobs: a small part': 2,
  'jobs: a late part': 4,
  'jobs: a late purge': 2,
  'jobs: a late expiry': 3,
  'link: lose a frame': 200,
  'link: a message of Raft comes twice': 50,
  'link: a message of Raft comes late': 50,
  'link: break the connection': 2_000,
  'link: quiet in a small cluster': 1,
  'router: miss the answer': 50,
  'router: tell the controller again': 4,
  'node: ask by way of another': 20,
  'node: a slice comes late': 4,
  'node: a global index is behind': 20,
  'jobs: an entry of an index comes late': 10,
  'jobs: an index is not waited for': 10,
  'router: a prepare comes late': 10,
  'router: a transaction does not wait': 20,
  'router: a transaction is left unsettled': 20,
  'router: a read takes locks': 5,
  'node: a transaction is recovered early': 5,
  'router: a read of a transaction comes late': 2,
  'router: a commit comes late': 4,
  'node: a read waits long for its turn': 4,
  'router: items are prepared singly': 10,
  'group: the node is busy': 40,
  'jobs: changes for indexes are gathered': 1,
  'jobs: all work of the archive is shared': 1,
  'jobs: a task of the archive is late': 40,
  'controller: reports are gathered': 1,
  'controller: maps are gathered': 2,
  'controller: small messages': 2,
  'node: the roster counts as large': 1,
  'jobs: every table counts as wide': 1,
  'node: a write changes indexes at once': 2,
  'workers: a worker is late': 100,
  'workers: a worker dies': 200,
};

/** Only a world that asks for these has them. Only local clusters change indexes at once, and the others slow a cluster down. */
const ON_REQUEST: readonly BuggifySite[] = [
  'node: no map comes for a while',
  'node: a write changes indexes at once',
  'workers: a worker is late',
  'workers: a worker dies',
];

/** The places that a world has switched on, and how often each had its effect. */
export class SimBuggify {
  readonly counts = new Map<BuggifySite, number>();
  readonly #random: SimRandom;
  readonly #on: ReadonlySet<BuggifySite>;
  /** False while the world is coming to rest. */
  isOn = true;

  /** By default, half of the places are switched on, so that different combinations of rare events occur. */
  constructor(random: SimRandom, sites?: readonly BuggifySite[]) {
    this.#random = random;
    this.#on = new Set(
      sites ?? BUGGIFY_SITES.filter((site) => !ON_REQUEST.includes(site) && random.once(2)),
    );
  }

  get sites(): readonly BuggifySite[] {
    return [...this.#on];
  }

  readonly ask: Buggify = (site) => {
    if (!this.isOn || !this.#on.has(site) || !this.#random.once(ONCE_IN[site])) return false;
    increment(this.counts, site);
    return true;
  };
}
