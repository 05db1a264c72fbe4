import type { EventLog } from '../../../base/monitor/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import type { GroupId, NodeName } from '../../../state/controller/index.ts';
import type { Replicas } from '../hosting/replicas.ts';
import { boundedList, groupFields, groupsText, secondsText } from '../lists/phrases.ts';

const SUBJECT = 'leaders';

interface Change {
  readonly leader: NodeName;
  readonly term: number;
}

/**
 * Logs the new leaders of the groups with a replica on this node, in one line for each tick (O4). While the rate allows no line, the
 * changes are collected, so that the last leader of every group is logged.
 */
export class LeaderEvents {
  readonly #clock: Clock;
  readonly #events: EventLog;
  readonly #replicas: Replicas;
  readonly #logged = new Map<GroupId, Change>();
  readonly #pending = new Map<GroupId, Change>();
  #pendingSince = 0;
  #isDelayed = false;
  #omitted = 0;

  constructor(clock: Clock, events: EventLog, replicas: Replicas) {
    this.#clock = clock;
    this.#events = events;
    this.#replicas = replicas;
  }

  /** The replica of the group has learnt of a leader, which may be the one that it had lost touch with. */
  onLeader(group: GroupId): void {
    const replica = this.#replicas.get(group);
    const leader = replica && this.#replicas.nodeOf(group, replica.leader);
    if (!replica || leader === undefined) return;
    const { term } = replica;
    if ((this.#pending.get(group) ?? this.#logged.get(group))?.term === term) return;
    if (this.#pending.size === 0) this.#pendingSince = this.#clock.monotonic();
    if (this.#pending.has(group)) this.#omitted++;
    this.#pending.set(group, { leader, term });
  }

  tick(): void {
    if (this.#pending.size === 0) return;
    if (this.#events.hasTurn(SUBJECT)) this.flush();
    else this.#isDelayed = true;
  }

  flush(): void {
    const changes = [...this.#pending].sort(([a], [b]) => a - b);
    if (changes.length === 0) return;
    const omitted = this.#omitted;
    const ms = this.#clock.monotonic() - this.#pendingSince;
    const remarks = [
      ...(this.#isDelayed ? [`within the last ${secondsText(ms)}`] : []),
      ...(omitted > 0 ? [`earlier changes left out: ${omitted}`] : []),
    ];
    const message = this.#textOf(changes) + (remarks.length > 0 ? ` (${remarks.join('; ')})` : '');
    const fields = {
      ...groupFields(changes.map(([group]) => group)),
      ...(omitted > 0 && { omitted }),
    };
    this.#events.record('leader-changed', message, { fields, subject: SUBJECT });
    for (const [group, change] of changes) this.#logged.set(group, change);
    for (const group of this.#logged.keys())
      if (!this.#replicas.get(group)) this.#logged.delete(group);
    this.#pending.clear();
    this.#isDelayed = false;
    this.#omitted = 0;
  }

  /** Has one clause for each pair of a new and a former leader. */
  #textOf(changes: readonly (readonly [GroupId, Change])[]): string {
    const pairs = new Map<string, Change & { former: NodeName | undefined; groups: GroupId[] }>();
    for (const [group, change] of changes) {
      const former = this.#logged.get(group)?.leader;
      const key = `${change.leader} ${former}`;
      const pair = pairs.getOrInsertComputed(key, () => ({ ...change, former, groups: [] }));
      pair.groups.push(group);
    }
    const clauses = Array.from(pairs.values(), ({ leader, term, former, groups }) => {
      const what = groupsText(groups) + (groups.length === 1 ? ` (term ${term})` : '');
      const before = former === leader ? ' again' : former ? `, previously ${former}` : '';
      return `${leader} is the leader of ${what}${before}`;
    });
    return boundedList(clauses, '; ');
  }
}
