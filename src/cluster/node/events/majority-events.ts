import type { EventLog } from '../../../base/monitor/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import { holdersOf, type NodeName } from '../../../state/controller/index.ts';
import type { Peers } from '../../wire/index.ts';
import { reachesMajority } from '../hosting/majority.ts';
import type { Replicas } from '../hosting/replicas.ts';
import { ABSENCE_MS } from './peer-events.ts';
import { groupFields, groupsText, listed, seconds } from './words.ts';

const SUBJECT = 'majority';

export interface MajorityEventsOptions {
  readonly self: NodeName;
  readonly clock: Clock;
  readonly events: EventLog;
  readonly peers: Pick<Peers, 'isUp' | 'isSuspect'>;
  readonly replicas: Replicas;
  /** Whether the link to the node has failed, as opposed to a node that is starting or was stopped. */
  readonly hasFailed: (node: NodeName) => boolean;
}

/** Logs the groups of which this node reaches no majority, whenever they change (O4). */
export class MajorityEvents {
  readonly #options: MajorityEventsOptions;
  /** The groups are only examined when the roster or the unreached nodes have changed. */
  #examined: { readonly roster: object; readonly unreached: string } | undefined;
  #lost: { readonly groups: readonly number[]; readonly nodes: readonly NodeName[] } | undefined;
  #lostSince = 0;
  #logged: string | undefined;

  constructor(options: MajorityEventsOptions) {
    this.#options = options;
  }

  /** Must be called regularly once the replicas are open. */
  tick(): void {
    const { clock, events, hasFailed } = this.#options;
    const now = clock.monotonic();
    if (!this.#lost) this.#lostSince = now;
    this.#examine();
    const lost = this.#lost;
    const key = lost?.groups.join();
    if (key === this.#logged) return;
    const ms = now - this.#lostSince;
    if (!lost) {
      const message = `this node reaches a majority of every group again, after ${seconds(ms)}`;
      events.record('majority-back', message, { subject: SUBJECT });
    } else if (ms >= ABSENCE_MS || lost.nodes.every(hasFailed)) {
      const message = `this node reaches no majority of ${groupsText(lost.groups)}: it cannot reach ${listed(lost.nodes)}`;
      events.record('majority-lost', message, {
        fields: groupFields(lost.groups),
        subject: SUBJECT,
      });
    } else {
      return;
    }
    this.#logged = key;
  }

  #examine(): void {
    const { self, peers, replicas } = this.#options;
    const { roster } = replicas;
    const reaches = (name: NodeName) =>
      name === self || (peers.isUp(name) && !peers.isSuspect(name));
    const unreached = roster.nodes.flatMap(({ name }) => (reaches(name) ? [] : name)).join();
    if (this.#examined?.roster === roster && this.#examined.unreached === unreached) return;
    this.#examined = { roster, unreached };
    const lacking = (unreached === '' ? [] : roster.groups).filter(
      (group) =>
        reachesMajority(this.#options, group, reaches) === false &&
        !holdersOf(group).every(reaches),
    );
    const nodes = [...new Set(lacking.flatMap(holdersOf))].filter((name) => !reaches(name)).sort();
    this.#lost = lacking.length > 0 ? { groups: lacking.map(({ id }) => id), nodes } : undefined;
  }
}
