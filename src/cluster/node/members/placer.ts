import {
  encodeControllerCommand,
  type NodeName,
  nextSteps,
} from '../../../state/controller/index.ts';
import type { Replica } from '../../group/index.ts';
import type { Peers } from '../../wire/index.ts';
import type { ControllerReplica, Replicas } from '../hosting/replicas.ts';
import { secondsText } from '../lists/phrases.ts';
import type { NodeOptions } from '../options.ts';

/**
 * The default of `--replace-after`: how long a node may be unreachable before its replicas are given to others, in milliseconds.
 *
 * It has to be longer than a node needs from its start to its hello, which it sends when it has read its log. That takes about a
 * second for every 100 MiB. A log usually has 128 MiB, 1 024 MiB with a follower that is behind, and more only while large snapshots
 * are sent. The slower steps come after the hello: opening the replicas, a new engine, or snapshots.
 */
const REPLACE_AFTER_MS = 5 * 60_000;
/** The interval at which the controller's leader looks for work, in milliseconds. */
const POLL_MS = 500;
/** If a poll comes later than this, this process was stalled and could not have heard from any node (R10). */
const STALL_MS = 2_000;

export interface PlacerOptions {
  readonly node: Pick<NodeOptions, 'identity' | 'clock' | 'replaceAfterMs' | 'monitor' | 'fatal'>;
  readonly replicas: Pick<Replicas, 'controller'>;
  readonly peers: Pick<Peers, 'isUp'>;
  /** Whether any node can reach this one. */
  readonly isHeard: (node: NodeName) => Promise<boolean>;
}

/**
 * Runs on the controller's leader. It finds out which nodes are unreachable, and proposes the next steps that the placement of replicas needs
 * (C5).
 *
 * A node is unreachable while the connection to it is down. It is dead when that lasts for `replaceAfterMs` and no other node reaches it
 * either (F11). Only time counts in which this leader could have heard from it: after an election the time starts again, and a stall counts
 * as one poll interval. The steps are computed when the command is applied, so that a new leader continues in the same way.
 */
export class Placer {
  readonly #options: PlacerOptions;
  readonly #heardAt = new Map<NodeName, number>();
  /** The dead nodes that have been logged. */
  #replaced: readonly NodeName[] = [];
  #polledAt = -Infinity;
  #term = 0;
  #isBusy = false;
  /** The last members and troubles for which there was nothing to do. This is the usual case, and thousands of groups need not be checked again. */
  #even: readonly unknown[] = [];

  constructor(options: PlacerOptions) {
    this.#options = options;
  }

  get replaceAfterMs(): number {
    return this.#options.node.replaceAfterMs ?? REPLACE_AFTER_MS;
  }

  /** For how long this leader has not heard a node, as of its last poll. */
  awayMs(name: NodeName): number {
    if (this.#term !== this.#options.replicas.controller?.replica.term) return 0;
    return this.#polledAt - (this.#heardAt.get(name) ?? this.#polledAt);
  }

  /** Another node reaches this one. */
  onHeard(name: NodeName): void {
    this.#heardAt.set(name, this.#options.node.clock.monotonic());
  }

  /** Must be called with each tick of the node. */
  tick(): void {
    const now = this.#options.node.clock.monotonic();
    const held = this.#options.replicas.controller;
    if (!held?.replica.isCurrent || held.machine.map.number === 0) {
      this.#term = 0;
      return;
    }
    const sincePoll = now - this.#polledAt;
    if (sincePoll < POLL_MS) return;
    if (this.#term !== held.replica.term) this.#heardAt.clear();
    // The stall is left out, but the time does not start again. Otherwise a leader that stalls every few minutes would never replace a
    // node.
    else if (sincePoll > STALL_MS)
      for (const [name, at] of this.#heardAt) this.#heardAt.set(name, at + sincePoll - POLL_MS);
    this.#term = held.replica.term;
    this.#polledAt = now;
    this.#poll(held, now);
  }

  #poll({ replica, machine }: ControllerReplica, now: number): void {
    const { map } = machine;
    const { identity, fatal } = this.#options.node;
    const { replaceAfterMs } = this;
    const isUp = (name: NodeName) => name === identity.name || this.#options.peers.isUp(name);
    const names = map.nodes.map(({ name }) => name);
    const members = new Set(names);
    for (const name of this.#heardAt.keys()) if (!members.has(name)) this.#heardAt.delete(name);
    for (const name of names) {
      if (isUp(name) || !this.#heardAt.has(name)) this.#heardAt.set(name, now);
    }
    const down = names.filter((name) => !isUp(name));
    const dead = down.filter((name) => now - (this.#heardAt.get(name) ?? now) >= replaceAfterMs);
    this.#replaced = this.#replaced.filter((name) => dead.includes(name));
    // Only a retiring group waits for the shards.
    const tables = map.groups.some(({ retiring }) => retiring) && map.tables;
    const { nodes, groups, level, leaderZone, replicationFactor } = map;
    const facts = [
      nodes,
      groups,
      level,
      leaderZone,
      replicationFactor,
      tables,
      `${down} / ${dead}`,
    ];
    if (this.#isBusy || facts.every((fact, at) => fact === this.#even[at])) return;
    if (nextSteps(map, { down, dead }).length === 0) {
      this.#even = facts;
      return;
    }
    this.#isBusy = true;
    this.#place(replica, down, dead).catch(fatal);
  }

  async #place(
    replica: Replica,
    down: readonly NodeName[],
    dead: readonly NodeName[],
  ): Promise<void> {
    const { term } = replica;
    const isThere = await Promise.all(dead.map((name) => this.#options.isHeard(name)));
    const now = this.#options.node.clock.monotonic();
    for (const [i, name] of dead.entries()) if (isThere[i]) this.#heardAt.set(name, now);
    if (isThere.includes(true) || replica.term !== term) {
      this.#isBusy = false;
      return;
    }
    for (const peer of dead.filter((name) => !this.#replaced.includes(name))) {
      const away = secondsText(now - (this.#heardAt.get(peer) ?? now));
      const message = `${peer} has been unreachable for ${away}: other nodes take its replicas where they can`;
      this.#options.node.monitor.events.record('member-dead', message, { fields: { peer } });
    }
    this.#replaced = dead;
    replica.propose(encodeControllerCommand({ kind: 'place', down, dead }), () => {
      this.#isBusy = false;
    });
  }
}
