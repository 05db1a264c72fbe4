import { DiskError } from '../../../base/ports/index.ts';
import {
  type ClusterMap,
  type GroupId,
  type NodeName,
  recordWith,
  replicaNodesOf,
} from '../../../state/controller/index.ts';
import type { StreamSettings } from '../../../state/store/index.ts';
import type { ReplicaStates } from '../../../storage/engine/index.ts';
import type { WriteAheadLog } from '../../../storage/log/index.ts';
import type { DiskState, Peers } from '../../wire/index.ts';
import { namesIn, nodesByName } from '../lists/node-lists.ts';
import type { NodeOptions } from '../options.ts';
import { replicasOn } from '../records/roster.ts';
import { BacklogQuota } from './backlog-quota.ts';
import type { DataReplica, Replicas } from './replicas.ts';
import { FullStreams } from './stream-space.ts';

/** A node that writes nothing asks for the free space once in this many ticks. */
const IDLE_TICKS = 10;
/** The space for journals is reported to peers when it has changed by this fraction, and also at a fixed interval of ticks. */
const ROOM_STEP = 1 / 16;
const ROOM_TICKS = 50;
/** For this many ticks, a full disk may only be waiting for a flush and for trimmed journals. */
const NEWLY_FULL_TICKS = 50;

/** The size that a group's backlog may have, and the node whose disk allows no more. */
export interface BacklogBound {
  readonly bytes: number;
  readonly node: NodeName;
}

export interface DiskSpaceMonitorOptions {
  readonly node: Pick<NodeOptions, 'identity' | 'background' | 'monitor' | 'thresholds' | 'fatal'>;
  readonly log: WriteAheadLog;
  readonly states: ReplicaStates;
  readonly replicas: Replicas;
  readonly peers: Pick<
    Peers,
    'version' | 'isUp' | 'diskState' | 'sendDiskState' | 'journalRoom' | 'sendJournalRoom'
  >;
  readonly map: () => ClusterMap;
  readonly isStopped: () => boolean;
}

/** Watches the free space on this node's disk, and knows which groups take no more data because disks are full (L4). */
export class DiskSpaceMonitor {
  readonly #options: DiskSpaceMonitorOptions;
  #ticks = 0;
  #writes = -1;
  #announced: DiskState = 'roomy';
  #isDeleting = false;
  #isAnyPeerFull = false;
  /** The number of consecutive ticks in which some disk was full. */
  #fullTicks = 0;
  #peersLowOnSpace: readonly NodeName[] = [];
  #followed: { readonly names: object; readonly version: number } | undefined;
  readonly #backlogRoom = new BacklogQuota();
  readonly #streams: FullStreams;
  /** With `--stream-size`, the records of streams give way like those of archives, and count as backlog. */
  readonly #mayTrimStreams: boolean;
  #roomBytes = Number.POSITIVE_INFINITY;
  #reportedRoomBytes = Number.POSITIVE_INFINITY;
  #onTightBacklog = () => {};

  constructor(options: DiskSpaceMonitorOptions) {
    this.#options = options;
    this.#mayTrimStreams = Number.isFinite(options.node.thresholds?.journalBytes);
    this.#streams = new FullStreams({ ...options, mayTrim: this.#mayTrimStreams });
  }

  /** Whether this node has no more than its reserve. */
  get isFull(): boolean {
    return this.#options.states.isDiskFull || this.#options.log.isFull;
  }

  /** Whether the disk of this node or of a peer is full. */
  isFullOn(name: NodeName): boolean {
    const { node, peers } = this.#options;
    return name === node.identity.name ? this.isFull : peers.diskState(name) === 'full';
  }

  /** The free space that writes may still use, in bytes. */
  get spareBytes(): number {
    return this.#options.states.reserve.spareBytes;
  }

  /** An estimate of the records of deleted tables and indexes that this node has yet to delete. */
  get recordsToDelete(): number {
    return this.#options.states.hiddenRecords;
  }

  /** Whether some group has no majority with free space. */
  get isAnyGroupFull(): boolean {
    if (!this.#isAnyPeerFull && !this.isFull) return false;
    return this.#options.replicas.roster.groups.some(({ id }) => this.#missedBy(id) !== undefined);
  }

  /** The node whose full disk keeps a group that is led here from taking more data; undefined if there is none. */
  fullNode(group: GroupId): NodeName | undefined {
    if (this.isFull) return this.#options.node.identity.name;
    return this.#isAnyPeerFull ? this.#missedBy(group) : undefined;
  }

  /** Whether it is only a few seconds since all disks had room. */
  get isNewlyFull(): boolean {
    return this.#fullTicks < NEWLY_FULL_TICKS;
  }

  /** Whether a burst of writes to the group would fill the disk of another member, which would then refuse those of all tables (Q1). */
  hasMemberLowOnSpace(group: GroupId): boolean {
    if (this.#peersLowOnSpace.length === 0) return false;
    return this.#peersLowOnSpace.some(
      (name) => this.#options.replicas.replicaOn(group, name) !== undefined,
    );
  }

  /**
   * Whether the group must not write this record of a stream, since a member's disk has no room for it (Y5). A delete frees more than its
   * record takes, unless that has the old image. Then it frees the space only a day later, and stops where a full disk says so. Other writes
   * ignore a full disk here: either it refuses them anyway, or the group does without that member.
   */
  isStreamFull(group: GroupId, { id, hasOldImages }: StreamSettings, isDelete: boolean): boolean {
    // A burst of large deletes could use up the rest of the reserve before the next tick.
    if (isDelete && hasOldImages && this.#options.states.reserve.isHalfUsed) return true;
    if (!this.#streams.isAnyFull) return false;
    const isFullOn = (name: NodeName) => this.#streams.on(name).has(id);
    const full = this.fullNode(group);
    if (isDelete) return hasOldImages && full !== undefined && isFullOn(full);
    const record = recordWith(this.#options.replicas.roster.groups, group);
    if (full !== undefined || !record) return false;
    return replicaNodesOf(record).some((name) => isFullOn(name) && !this.isFullOn(name));
  }

  /** The smallest disk among the group's members that are connected bounds its backlog, since every replica has all records (P6). */
  backlogBound(group: GroupId): BacklogBound {
    const { node, replicas, peers } = this.#options;
    let bound = { bytes: this.#roomBytes, node: node.identity.name };
    const record = recordWith(replicas.roster.groups, group);
    for (const name of record ? replicaNodesOf(record) : []) {
      // A peer that has just connected may have said only that its disk is full.
      const bytes =
        peers.journalRoom(name)?.backlogBytes ??
        (peers.diskState(name) === 'full' ? 0 : bound.bytes);
      if (bytes < bound.bytes) bound = { bytes, node: name };
    }
    return bound;
  }

  /** Calls back in each tick in which the backlog of a group that is led here has more than half of its bound. */
  onTightBacklog(listener: () => void): void {
    this.#onTightBacklog = listener;
  }

  tick(): void {
    const { node, log, states } = this.#options;
    if (++this.#ticks % IDLE_TICKS === 0 || log.writes !== this.#writes) {
      this.#writes = log.writes;
      states.reserve.look().catch(node.fatal);
    }
    log.tick(states.reserve.isNear(log.segmentBytes));
    this.#followPeers();
    this.#fullTicks = this.#isAnyPeerFull || this.isFull ? this.#fullTicks + 1 : 0;
    this.#announce();
    this.#boundJournals();
    if (this.#isDeleting || !states.hasGarbage) return;
    if (!this.#isBeingDrained || this.#needsSpace) this.#deleteGarbage();
  }

  #followPeers(): void {
    const { replicas, peers } = this.#options;
    const names = namesIn(replicas.roster.nodes);
    if (this.#followed?.names === names && this.#followed.version === peers.version) return;
    this.#followed = { names, version: peers.version };
    this.#isAnyPeerFull = names.some((name) => peers.diskState(name) === 'full');
    this.#streams.followPeers(names);
    this.#peersLowOnSpace = names.filter((name) => peers.diskState(name) === 'crowded');
  }

  /**
   * Such a node deletes its replicas when the last one has left. It soon leads no groups, and its budget would then not see how it delays
   * those that it still follows. It is usually removed anyway.
   */
  get #isBeingDrained(): boolean {
    const self = this.#options.node.identity.name;
    const map = this.#options.map();
    const isDraining = nodesByName(map.nodes).get(self)?.draining === true;
    return isDraining && replicasOn(map, self).length > 0;
  }

  get #needsSpace(): boolean {
    const { log, states } = this.#options;
    return this.isFull || states.reserve.isNear(log.segmentBytes);
  }

  /** A node with a full disk, if the nodes that have free space are not a majority of the group. */
  #missedBy(group: GroupId): NodeName | undefined {
    const { node, replicas, peers } = this.#options;
    const self = node.identity.name;
    const nodes = replicas.members(group).flatMap((id) => replicas.nodeOf(group, id) ?? []);
    const isFull = (name: NodeName) => this.isFullOn(name);
    const withRoom = nodes.filter((name) => !isFull(name) && (name === self || peers.isUp(name)));
    return 2 * withRoom.length > nodes.length ? undefined : nodes.find(isFull);
  }

  #announce(): void {
    const { isFull } = this;
    const { states, peers } = this.#options;
    const [before, otherwise] = [
      this.#announced,
      states.reserve.isCrowded ? 'crowded' : 'roomy',
    ] as const;
    this.#announced = isFull ? 'full' : otherwise;
    if (this.#announced !== before) peers.sendDiskState(this.#announced);
    if (isFull === (before === 'full')) return;
    const { identity, monitor } = this.#options.node;
    const message = isFull
      ? `disk full on node ${identity.name}: delete items or tables, or enlarge it`
      : `the disk of node ${identity.name} has room again`;
    monitor.events.record(isFull ? 'disk-full' : 'disk-freed', message, { subject: 'disk' });
  }

  #boundJournals(): void {
    const { replicas, peers } = this.#options;
    const sizeOf = ({ machine: { journal } }: DataReplica) =>
      this.#mayTrimStreams ? journal.bytes : journal.backlogBytes;
    const backlogged = [...replicas.allData()].filter(sizeOf);
    const sizes = backlogged.map(sizeOf);
    const bytes = this.#backlogRoom.look(sizes, this.spareBytes, this.#announced !== 'roomy');
    this.#roomBytes = bytes;
    const haveStreamsChanged = this.#streams.tick(this.#announced === 'full');
    const isNews = Math.abs(bytes - this.#reportedRoomBytes) > ROOM_STEP * bytes;
    if (isNews || haveStreamsChanged || this.#ticks % ROOM_TICKS === 0) {
      this.#reportedRoomBytes = bytes;
      peers.sendJournalRoom({ backlogBytes: bytes, fullStreams: this.#streams.own });
    }
    const isTight = (held: DataReplica) =>
      held.replica.isLeader && 2 * sizeOf(held) > this.backlogBound(held.replica.group).bytes;
    if (backlogged.some(isTight)) this.#onTightBacklog();
  }

  /** Deletes the states of replicas that were replaced or removed, and the records of dropped tables. If the disk is full, a later tick tries again. */
  #deleteGarbage(): void {
    const { node, states, isStopped } = this.#options;
    const needsSpace = () => this.#needsSpace;
    this.#isDeleting = true;
    states
      .deleteGarbage((bytes) => node.background.spend('bulk', bytes, needsSpace))
      .catch((error) => {
        const isFull = error instanceof DiskError && error.code === 'full';
        if (!isFull && !isStopped()) node.fatal(error);
      })
      .finally(() => {
        this.#isDeleting = false;
      });
  }
}
