import type { EventLog, Monitor } from '../../../base/monitor/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import type { NodeName } from '../../../state/controller/index.ts';
import type { Peers } from '../../wire/index.ts';
import type { Replicas } from '../hosting/replicas.ts';
import { ClockEvents } from './clock-events.ts';
import { LeaderEvents } from './leader-events.ts';
import { LookupEvents } from './lookup-events.ts';
import { MajorityEvents } from './majority-events.ts';
import { MapEvents } from './map-events.ts';
import { OverloadEvents } from './overload-events.ts';
import { PeerEvents } from './peer-events.ts';

export interface NodeEventsOptions {
  readonly self: NodeName;
  readonly clock: Clock;
  readonly monitor: Monitor;
  readonly peers: Peers;
  readonly replicas: Replicas;
}

/** The parts that watch a node and log what happens to its cluster. They change nothing. */
export class NodeEvents {
  readonly peers: PeerEvents;
  readonly leaders: LeaderEvents;
  readonly clocks: ClockEvents;
  readonly #lookups: LookupEvents;
  readonly #majority: MajorityEvents;
  readonly #map: MapEvents;
  readonly #overload: OverloadEvents;
  readonly #log: EventLog;

  constructor({ self, clock, monitor, peers, replicas }: NodeEventsOptions) {
    const { events } = monitor;
    const shared = { self, clock, events, peers };
    this.#log = events;
    this.peers = new PeerEvents({ ...shared, members: () => replicas.roster.nodes });
    this.clocks = new ClockEvents(clock, events);
    this.#lookups = new LookupEvents(events, peers);
    this.leaders = new LeaderEvents(clock, events, replicas);
    const hasFailed = (name: NodeName) => this.peers.hasFailed(name);
    this.#majority = new MajorityEvents({ ...shared, replicas, hasFailed });
    this.#map = new MapEvents(events, replicas);
    this.#overload = new OverloadEvents(clock, monitor);
  }

  /** `isServing` says that the replicas are open, and that the node is not stopping. */
  tick(isServing: boolean): void {
    this.peers.tick();
    this.#lookups.tick();
    if (isServing) this.#majority.tick();
    this.leaders.tick();
    this.#map.tick();
    this.#overload.tick();
    this.#log.tick();
  }

  /** Logs everything that is held back, when the node stops. */
  flush(): void {
    this.leaders.flush();
    this.#log.flush();
  }
}
