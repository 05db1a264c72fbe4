import { FLOOR_LEVEL } from '../../../base/levels/index.ts';
import { CLOCK_ERROR_MS, type Clock, NEVER } from '../../../base/ports/index.ts';
import {
  type ClusterMap,
  type ControllerCommand,
  type ControllerMachine,
  type ControllerReply,
  type ControllerRequest,
  decodeControllerOutcome,
  encodeControllerCommand,
  isRebuildCommand,
  isReport,
  type MapVersion,
  REBUILDING,
  RecentMaps,
} from '../../../state/controller/index.ts';
import type { ProposalResult, Replica } from '../../group/index.ts';
import type { Replicas } from '../hosting/replicas.ts';
import type { ClusterRecord } from '../records/identity.ts';
import { ownTimeOfDay, type TimeOfDay } from '../time/cluster-clock.ts';
import { MapWatchers } from './map-watchers.ts';
import { ReportBatches } from './report-batches.ts';

/** The part of `Replicas` that is needed here. */
export type HeldController = Pick<Replicas, 'controller' | 'nodeOf' | 'confirm'>;

/** Handles requests to the controller's replica on this node. Any node serves requests for a map that need not be the newest. */
export class ControllerService {
  readonly #replicas: HeldController;
  readonly #timeOfDay: TimeOfDay;
  readonly #watchers: MapWatchers;
  readonly #reports: ReportBatches;
  #isBeginning = false;
  /** The newest map that this node has seen. */
  #map: ClusterMap | undefined;
  readonly #recent = new RecentMaps();

  constructor(
    replicas: HeldController,
    clock: Clock,
    timeOfDay = ownTimeOfDay(clock),
    buggify = NEVER,
  ) {
    this.#timeOfDay = timeOfDay;
    this.#replicas = replicas;
    this.#watchers = new MapWatchers(clock, buggify);
    this.#reports = new ReportBatches({
      clock,
      buggify,
      mistakeIn: (command) => this.#mistakeIn(command),
      propose: (command, reply) => {
        const held = this.#replicas.controller;
        if (!held) clock.endOfTurn(() => reply({ kind: 'not-leader', leader: '' }));
        else if (held.machine.isRebuilding) clock.endOfTurn(() => reply({ kind: 'unavailable' }));
        else this.#propose(held.replica, command, reply);
      },
    });
  }

  /** `reply` is called exactly once, now or later. */
  handle(request: ControllerRequest, reply: (reply: ControllerReply) => void): void {
    const held = this.#replicas.controller;
    const map = request.kind === 'watch' ? this.#watchers.published : this.#map;
    const after = request.kind === 'watch' ? request.after : 0;
    if (request.kind === 'watch' && request.durable) {
      void this.#durableMap(after).then(reply);
      return;
    }
    const isAnyMap = request.kind === 'watch' || (request.kind === 'map' && !request.consistent);
    if (isAnyMap && map && map.number > after) {
      reply({ kind: 'map', map });
      return;
    }
    if (!held) {
      reply({ kind: 'not-leader', leader: '' });
      return;
    }
    const { replica, machine } = held;
    const notLeader = () => this.#notLeader(replica);
    switch (request.kind) {
      case 'command': {
        if (!replica.isLeader) {
          reply(notLeader());
          return;
        }
        // The first command must be the one that forms the cluster (C7). A map without groups would let every node delete its replicas.
        // Below the floor and during a recovery, the controller is unavailable to everything but the recovery (C10).
        if (
          machine.map.number === 0 ||
          (!isServing(machine) && !isRebuildCommand(request.command))
        ) {
          reply({ kind: 'unavailable' });
          return;
        }
        const command = this.#dated(request.command);
        if (!command) {
          reply({ kind: 'unavailable' });
          return;
        }
        if (isReport(command)) {
          this.#reports.add(command, reply);
          return;
        }
        const reason = this.#mistakeIn(command);
        if (reason === undefined) this.#propose(replica, command, reply);
        else reply({ kind: 'outcome', outcome: { kind: 'refused', reason } });
        break;
      }
      case 'map':
        if (!request.consistent) {
          reply({ kind: 'unavailable' });
          return;
        }
        replica.confirmRead((confirmed) =>
          reply(confirmed && isServing(machine) ? { kind: 'map', map: machine.map } : notLeader()),
        );
        break;
      case 'query':
        replica.confirmRead((confirmed) => {
          if (!confirmed) {
            reply(notLeader());
            return;
          }
          const found = machine.configuration(request.number, replica.state);
          if (typeof found === 'string') reply({ kind: 'no-configuration', reason: found });
          else reply({ kind: 'configuration', configuration: found });
        });
        break;
      case 'watch':
        this.#watchers.add(request.after, reply);
        break;
    }
  }

  /** A command can only be validated when all entries of earlier terms are applied, because it may refer to them. */
  #mistakeIn(command: ControllerCommand): string | undefined {
    const held = this.#replicas.controller;
    return held?.replica.isCurrent ? held.machine.mistakeIn(command) : undefined;
  }

  #propose(
    replica: Replica,
    command: ControllerCommand,
    reply: (reply: ControllerReply) => void,
  ): void {
    const settle = (result: ProposalResult) => {
      if (result.kind === 'applied') {
        const outcome = decodeControllerOutcome(result.result);
        const isEarly = outcome.kind === 'refused' && outcome.reason === REBUILDING;
        reply(isEarly ? { kind: 'unavailable' } : { kind: 'outcome', outcome });
      } else {
        reply(result.kind === 'not-leader' ? this.#notLeader(replica) : { kind: 'unavailable' });
      }
    };
    // All commands may use the reserve of a full disk. They are small, and they delete tables and add nodes (L4).
    replica.propose(encodeControllerCommand(command), settle, true);
  }

  /** A leader that hands over its leadership names no leader, because asking it again at once would be pointless. */
  #notLeader({ isLeader, group, leader }: Replica): ControllerReply {
    const node = isLeader ? undefined : this.#replicas.nodeOf(group, leader);
    return { kind: 'not-leader', leader: node ?? '' };
  }

  /**
   * The sender may have dated the command by its own clock, as it does just after its start. The map keeps such times, and deletes
   * by them (X1). Returns undefined if this node does not know the time yet, but soon will.
   */
  #dated(command: ControllerCommand): ControllerCommand | undefined {
    if (command.time === undefined) return command;
    if (this.#timeOfDay.isAwaited()) return undefined;
    const time = this.#timeOfDay.now();
    if (Math.abs(time - command.time) <= CLOCK_ERROR_MS) return command;
    return { ...command, time, ...(command.kind === 'create-table' && { createdAt: time }) };
  }

  /**
   * Responds once no restart can bring back older keys (A7). A replica applies an entry as soon as a majority has it, so that its
   * own disk may be behind. It is flushed first, or the node would start with no keys that it may use.
   */
  async #durableMap(after: number): Promise<ControllerReply> {
    const held = this.#replicas.controller;
    const map = this.#map;
    if (!map || map.number <= after) return { kind: 'unavailable' };
    const isStored =
      !held || (held.machine.map.number >= map.number && (await held.replica.flushApplied()));
    return isStored && (await this.#replicas.confirm(map))
      ? { kind: 'map', map }
      : { kind: 'unavailable' };
  }

  /** The recent maps from which the changes between two maps are made. */
  recentWith(known: MapVersion, map: MapVersion): RecentMaps {
    const applied = this.#replicas.controller?.machine.recent;
    return applied?.has(known) && applied.has(map) ? applied : this.#recent;
  }

  onMap(map: ClusterMap): void {
    this.#map = map;
    this.#recent.remember(map);
    this.#watchers.onMap(map, this.#replicas.controller !== undefined);
  }

  /** Answers watchers that have waited long enough. The leader also proposes the commands that must come before it serves. */
  tick(cluster: ClusterRecord): void {
    const held = this.#replicas.controller;
    const isLed = held && held.replica.leader !== 0 && !held.replica.isLagging;
    this.#watchers.expire({ kind: isLed ? 'unchanged' : 'unavailable' });
    if (!held?.replica.isCurrent || this.#isBeginning) return;
    const { map, isRebuilding } = held.machine;
    if (map.level >= FLOOR_LEVEL || (map.number > 0 && isRebuilding)) return;
    this.#isBeginning = true;
    const command = map.number === 0 ? formation(cluster) : riseToFloor(map, this.#timeOfDay.now());
    const settle = ({ kind }: ProposalResult) => {
      this.#isBeginning = false;
      if (kind === 'applied' && map.number === 0) this.tick(cluster);
    };
    held.replica.propose(encodeControllerCommand(command), settle, true);
  }
}

function isServing({ map, isRebuilding }: ControllerMachine): boolean {
  return map.level >= FLOOR_LEVEL && !isRebuilding;
}

function formation({ clusterId, nodes, groups, replicas }: ClusterRecord): ControllerCommand {
  const chosen = { ...(groups !== undefined && { groups }), ...(replicas && { replicas }) };
  return { kind: 'form', clusterId, nodes, ...chosen };
}

/** No node is asked first, so that one which is absent holds nothing back. If it does not know the floor, it cannot connect (V5). */
function riseToFloor({ nodes }: ClusterMap, time: number): ControllerCommand {
  const incarnations = nodes.map(({ incarnation }) => incarnation);
  return { kind: 'raise-level', level: FLOOR_LEVEL, incarnations, time };
}
