import type { EventLog } from '../../../base/monitor/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import {
  type GroupId,
  type GroupRecord,
  type NodeName,
  recordChanges,
  replicaNodesOf,
} from '../../../state/controller/index.ts';
import type { Peers } from '../../wire/index.ts';
import { reachesMajority } from '../hosting/majority.ts';
import type { Replicas } from '../hosting/replicas.ts';
import { namesIn } from '../lists/node-lists.ts';
import { boundedList, groupFields, groupsText, secondsText } from '../lists/phrases.ts';
import { ABSENCE_MS } from './peer-events.ts';

const SUBJECT = 'majority';

export interface MajorityEventsOptions {
  readonly self: NodeName;
  readonly clock: Clock;
  readonly events: EventLog;
  readonly peers: Pick<Peers, 'version' | 'isUp' | 'isSuspect'>;
  readonly replicas: Replicas;
  /** Whether the link to the node has failed, as opposed to a node that is starting or was stopped. */
  readonly hasFailed: (node: NodeName) => boolean;
}

/** Logs the groups of which this node reaches no majority, whenever they change (O4). */
export class MajorityEvents {
  readonly #options: MajorityEventsOptions;
  #unreached:
    | { readonly nodes: object; readonly version: number; readonly key: string }
    | undefined;
  /** All groups are examined when the unreached nodes have changed, and otherwise those that have changed themselves. */
  #examined: { readonly groups: readonly GroupRecord[]; readonly unreached: string } | undefined;
  readonly #lacking = new Map<GroupId, GroupRecord>();
  #lost:
    | {
        readonly groups: readonly number[];
        readonly key: string;
        readonly nodes: readonly NodeName[];
      }
    | undefined;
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
    const key = lost?.key;
    if (key === this.#logged) return;
    const ms = now - this.#lostSince;
    if (!lost) {
      const message = `this node reaches a majority of every group again, after ${secondsText(ms)}`;
      events.record('majority-back', message, { subject: SUBJECT });
    } else if (ms >= ABSENCE_MS || lost.nodes.every(hasFailed)) {
      const message = `this node reaches no majority of ${groupsText(lost.groups)}: it cannot reach ${boundedList(lost.nodes)}`;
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
    const { nodes, groups } = replicas.roster;
    const reaches = (name: NodeName) =>
      name === self || (peers.isUp(name) && !peers.isSuspect(name));
    const { version } = peers;
    if (this.#unreached?.nodes !== nodes || this.#unreached.version !== version) {
      const key = namesIn(nodes)
        .filter((name) => !reaches(name))
        .join();
      this.#unreached = { nodes, version, key };
    }
    const unreached = this.#unreached.key;
    const before = this.#examined?.unreached === unreached ? this.#examined.groups : undefined;
    if (before === groups) return;
    this.#examined = { groups, unreached };
    if (!before) this.#lacking.clear();
    if (unreached === '') {
      this.#lost = undefined;
      return;
    }
    const { changed, gone } = before
      ? recordChanges(before, groups)
      : { changed: groups, gone: [] };
    for (const id of gone) this.#lacking.delete(id);
    for (const group of changed) {
      const isLacking =
        !replicaNodesOf(group).every(reaches) &&
        reachesMajority(this.#options, group, reaches) === false;
      if (isLacking) this.#lacking.set(group.id, group);
      else this.#lacking.delete(group.id);
    }
    const ids = [...this.#lacking.keys()].sort((a, b) => a - b);
    const holders = new Set([...this.#lacking.values()].flatMap(replicaNodesOf));
    const missed = [...holders].filter((name) => !reaches(name)).sort();
    this.#lost = ids.length > 0 ? { groups: ids, key: ids.join(), nodes: missed } : undefined;
  }
}
