import {
  EVENTS_LIMIT_MAX,
  type EventLevel,
  type EventLog,
  type NodeEvent,
} from '../../../base/monitor/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import type { NodeName } from '../../../state/controller/index.ts';
import { type Answer, type Asker, askOne, type NoAnswerReason } from '../rpc/answers.ts';
import { json } from '../rpc/codecs.ts';
import type { PeerService } from '../rpc/rpc.ts';
import { type ClusterClock, JUMP_MS } from '../time/cluster-clock.ts';

/** Which events are wanted. A member that is undefined excludes none. */
export interface EventFilter {
  /** Only those that were logged within this time, in milliseconds. */
  readonly ms?: number | undefined;
  readonly level?: EventLevel | undefined;
  readonly events?: readonly string[] | undefined;
  /** Only this many of the newest ones. */
  readonly limit: number;
}

/** A node gives the ages of its events instead of their times, since its clock may be wrong. */
interface OwnEvents {
  readonly process: string;
  readonly sequence: number;
  /** The age of the oldest event that it keeps. */
  readonly keptMs: number;
  /** How many events pass the filter, if its limit is ignored. */
  readonly matches: number;
  readonly events: readonly (NodeEvent & { readonly sequence: number; readonly ageMs: number })[];
}

export const EVENTS: PeerService<EventFilter, OwnEvents> = {
  number: 18,
  route: 'relayed',
  timeoutMs: 2_000,
  request: json(),
  response: json(),
};

export interface ClusterEvent extends NodeEvent {
  /** By the cluster's clock, in milliseconds since 1970. It may differ by the delay of a message from one response to the next. */
  readonly time: number;
  readonly node: NodeName;
  /** It counts the events of the node's process from 1. */
  readonly sequence: number;
}

/** The response of `GET /_flotilla/events`. */
export interface ClusterEvents {
  /** The oldest first. */
  readonly events: readonly ClusterEvent[];
  /** The number of older events that the limit has cut off. */
  readonly more: number;
  readonly nodes: readonly ({ readonly name: NodeName } & (
    | { readonly state: NoAnswerReason }
    | {
        readonly state: 'up';
        /** It changes when the node restarts, which then has no earlier events. */
        readonly process: string;
        /** The sequence number of its newest event, and the time of the oldest one that it keeps. */
        readonly sequence: number;
        readonly keptSince: number;
      }
  ))[];
}

export interface Clocks {
  readonly clock: Pick<Clock, 'monotonic' | 'wall'>;
  readonly clusterClock: Pick<ClusterClock, 'now' | 'remembered'>;
}

export function ownEvents(
  log: EventLog,
  process: string,
  { clock, clusterClock }: Clocks,
  filter: EventFilter,
): OwnEvents {
  const [now, clusterNow] = [clock.monotonic(), clusterClock.remembered];
  const wallGapOf = ({ wall, at }: { wall: number; at: number }) =>
    clock.wall() - wall - (now - at);
  const hasWallGap = log.kept.some((event) => wallGapOf(event) > JUMP_MS);
  const found: OwnEvents['events'][number][] = [];
  let missedMs = 0;
  let keptMs = 0;
  for (const { at, loggedAt, wall, clusterTime, ...event } of log.kept.toReversed()) {
    // The monotonic clock stands still while the machine is suspended, which the cluster's clock reveals. A wall clock that shows
    // the gap does so sooner, and tells which events came after it.
    if (clusterNow !== undefined && clusterTime !== undefined) {
      const clusterGapMs = clusterNow - clusterTime - (now - at);
      const gapMs = hasWallGap ? Math.min(clusterGapMs, wallGapOf({ wall, at })) : clusterGapMs;
      if (gapMs > missedMs + JUMP_MS) missedMs = gapMs;
    }
    keptMs = now - at + missedMs;
    const isWanted =
      now - loggedAt + missedMs <= (filter.ms ?? Number.POSITIVE_INFINITY) &&
      (filter.level !== 'warning' || event.level === 'warning') &&
      (filter.events?.includes(event.event) ?? true);
    if (isWanted) found.push({ ...event, ageMs: keptMs });
  }
  const sequence = log.kept.at(-1)?.sequence ?? 0;
  const events = found.slice(0, filter.limit).reverse();
  return { process, sequence, keptMs, matches: found.length, events };
}

/** The nodes are first asked for this many events together. A node that has more of the newest ones is asked for `GROWTH` times as many. */
const FIRST_EVENTS = 2 * EVENTS_LIMIT_MAX;
const GROWTH = 4;

interface TimedAnswer {
  readonly answer: Answer<OwnEvents>;
  /** By the monotonic clock. */
  readonly at: number;
}

/** Asks each node for as many events as it has among the `limit` newest of all, and not for many more. */
async function askForNewest(
  asker: Asker & Clocks,
  names: readonly NodeName[],
  filter: EventFilter,
): Promise<TimedAnswer[]> {
  const received = new Map<NodeName, TimedAnswer>();
  const timesIn = ({ answer, at }: TimedAnswer) =>
    answer.state === 'up' ? answer.response.events.map(({ ageMs }) => at - ageMs) : [];
  let asked = names;
  for (let share = Math.ceil(FIRST_EVENTS / names.length); asked.length > 0; share *= GROWTH) {
    const limit = Math.min(filter.limit, share);
    const round = asked.map(async (name) => ({
      answer: await askOne(asker, name, EVENTS, { ...filter, limit }),
      at: asker.clock.monotonic(),
    }));
    for (const one of await Promise.all(round)) received.set(one.answer.name, one);
    if (limit === filter.limit) break;
    const times = Float64Array.from([...received.values()].flatMap(timesIn)).sort();
    const oldest = times.at(-filter.limit) ?? Number.NEGATIVE_INFINITY;
    const hasMore = ({ answer, at }: TimedAnswer) =>
      answer.state === 'up' &&
      answer.response.matches > answer.response.events.length &&
      timesIn({ answer, at }).every((time) => time >= oldest);
    asked = [...received].flatMap(([name, one]) => (hasMore(one) ? name : []));
  }
  return [...received.values()];
}

/** Collects the events of these nodes in one order, which no wall clock affects (O5). */
export async function collectEvents(
  asker: Asker & Clocks,
  names: readonly NodeName[],
  filter: EventFilter,
): Promise<ClusterEvents> {
  const { clock, clusterClock } = asker;
  const answers = await askForNewest(asker, names, filter);
  const offset = clusterClock.now() - clock.monotonic();
  const all: ClusterEvent[] = [];
  let matches = 0;
  const nodes = answers.map(({ answer, at }): ClusterEvents['nodes'][number] => {
    if (answer.state !== 'up') return answer;
    const { name, state, response } = answer;
    const timeOf = (ageMs: number) => Math.round(offset + at - ageMs);
    matches += response.matches;
    for (const { ageMs, ...event } of response.events)
      all.push({ time: timeOf(ageMs), node: name, ...event });
    const { process, sequence, keptMs } = response;
    return { name, state, process, sequence, keptSince: timeOf(keptMs) };
  });
  const events = all.sort((a, b) => a.time - b.time).slice(Math.max(0, all.length - filter.limit));
  return { events, more: matches - events.length, nodes };
}
