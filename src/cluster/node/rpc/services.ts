import {
  type ByteReader,
  type ByteWriter,
  MalformedError,
  utf8,
  utf8Text,
} from '../../../base/bytes/index.ts';
import { type FeatureLevel, supports } from '../../../base/levels/index.ts';
import type { Monitor, Sample } from '../../../base/monitor/index.ts';
import type { Buggify, Clock } from '../../../base/ports/index.ts';
import {
  type ClusterMap,
  type ControllerCommand,
  type ControllerReply,
  type ControllerRequest,
  type GroupId,
  hostsIn,
  type MapChanges,
  type MapVersion,
  type NodeName,
  type TableId,
  withChanges,
} from '../../../state/controller/index.ts';
import {
  type GroupReply,
  type GroupRequest,
  readGroupReply,
  readGroupRequest,
  type StateDigest,
  writeGroupReply,
  writeGroupRequest,
} from '../../../state/store/index.ts';
import type { PieceReply, PieceRequest } from '../../group/index.ts';
import {
  newestLevelOf,
  type PeerReply,
  type Peers,
  Relay,
  type Responder,
} from '../../wire/index.ts';
import type { ControllerService } from '../controller/controller-service.ts';
import type { DataService } from '../data/data-service.ts';
import type { DiskSpaceMonitor } from '../hosting/disk-space-monitor.ts';
import type { Replicas } from '../hosting/replicas.ts';
import {
  readPiece,
  readPieceRequest,
  writePiece,
  writePieceRequest,
} from '../hosting/snapshot-transfer.ts';
import { ClusterClock, type ShownTime } from '../members/cluster-clock.ts';
import type { ClusterRecord } from '../records/identity.ts';
import type { RescueHost } from '../repair/forget.ts';
import { type Inventory, type InventoryRequest, inventoryHere } from '../repair/inventory.ts';
import { type Survey, surveyHere } from '../repair/rescue.ts';
import type { Difference, StateComparison } from '../repair/state-comparison.ts';
import { type NodeStatus, nodeStatus } from '../status/status.ts';

// The numbers of the services on the wire.
const GROUP = 1;
const CONTROLLER = 2;
const SNAPSHOT = 3;
const FORM = 4;
const STATUS = 5;
const DIGESTS = 6;
const DIFFERENCE = 7;
const RESCUE = 8;
const SURVEY = 9;
const RELAYED = 10;
const PRESENCE = 11;
/** Sent only to peers that know more than the first level. Others would not answer. */
const PREPARE_LEVEL = 12;
/** Sent only to peers whose surveys have their levels. */
const INVENTORY = 13;
/** Sent only in clusters of level 4 or higher. */
const WALL_TIME = 14;
/** Sent only to peers of level 4 or higher. */
const HISTORY = 15;
/** Sent only to peers of level 4 or higher. */
const URGENT_SNAPSHOT = 16;

const SNAPSHOT_TIMEOUT_MS = 5_000;
const STATUS_TIMEOUT_MS = 1_000;
const PRESENCE_TIMEOUT_MS = 1_000;
const DIGESTS_TIMEOUT_MS = 2_000;
const FORM_TIMEOUT_MS = 5_000;
const SURVEY_TIMEOUT_MS = 5_000;
const RESCUE_TIMEOUT_MS = 10_000;
const LEVEL_TIMEOUT_MS = 5_000;
const WALL_TIME_TIMEOUT_MS = 3_000;

const NOT_YET: GroupReply = { kind: 'not-leader', leader: '' };

/**
 * A request to the controller, with the version of the map that the asking node has. Maps can be large, so the response has only what has
 * changed since that version.
 */
interface AskedController {
  readonly request: ControllerRequest;
  readonly known: MapVersion;
}

type AnsweredController =
  | Exclude<ControllerReply, { readonly kind: 'map' }>
  | { readonly kind: 'changes'; readonly changes: MapChanges };

export interface ServicesOptions {
  readonly self: NodeName;
  readonly peers: Peers;
  readonly clock: Clock;
  /** The newest map that this node has. */
  readonly map: () => ClusterMap;
  readonly onRecord: (record: ClusterRecord) => Promise<boolean>;
  /** The highest level that this node knows. */
  readonly level: FeatureLevel;
  /** The level that is recorded on its disk. */
  readonly recordedLevel: () => FeatureLevel;
  readonly monitor: Monitor;
  /** See `Levels.prepare`. */
  readonly prepareLevel: (level: FeatureLevel) => Promise<boolean>;
  readonly fatal: (error: unknown) => void;
  readonly buggify: Buggify;
}

/** The parts of a node that exist once it belongs to a cluster. */
export interface Served {
  readonly replicas: Replicas;
  readonly data: DataService;
  readonly diskSpace: DiskSpaceMonitor;
  readonly controller: ControllerService;
  readonly comparison: StateComparison;
  /** Makes the replica on this node the only voter of its group: see rescue.ts. */
  readonly rescue: (group: GroupId, first?: ControllerCommand) => Promise<boolean>;
  /** Called when a replica of this node differs from the majority (S3). */
  readonly onDifference: (difference: Difference) => void;
}

/**
 * Sends requests to nodes by name, and answers the requests of other nodes. A request to this node itself does not use the network. Control
 * messages are JSON, since they are few. Messages with items are binary.
 */
export class Services {
  readonly clusterClock: ClusterClock;
  readonly #options: ServicesOptions;
  readonly #relay: Relay;
  #served: Served | undefined;
  #lastChanges: { readonly versions: string; readonly bytes: Uint8Array } | undefined;

  constructor(options: ServicesOptions) {
    this.#options = options;
    const { self, clock, peers, map, buggify } = options;
    const nodes = () => map().nodes.map(({ name }) => name);
    this.#relay = new Relay({ peers, service: RELAYED, nodes, buggify });
    this.clusterClock = new ClusterClock({
      self,
      clock,
      members: nodes,
      hosts: () => hostsIn(map().nodes),
      canAsk: (node) => supports(map().level, 'cluster-clock') && peers.isUp(node),
      ask: (node, settle) => this.#askForWallTime(node, settle),
    });
  }

  /** The node belongs to a cluster. From now on it answers requests about its replicas. */
  serve(served: Served): void {
    this.#served = served;
  }

  askGroup(node: NodeName, request: GroupRequest, timeoutMs: number): Promise<GroupReply> {
    return new Promise((resolve) => {
      if (node === this.#options.self) {
        if (this.#served) this.#served.data.handle(request, resolve);
        else resolve({ kind: 'not-leader', leader: '' });
        return;
      }
      const write = (writer: ByteWriter) => writeGroupRequest(writer, request);
      const settle = (reply: PeerReply) => {
        if (reply === 'down') resolve({ kind: 'not-leader', leader: '' });
        else if (reply === 'congested') resolve({ kind: 'overloaded', reason: 'network' });
        else resolve(reply ? readGroupReply(reply) : { kind: 'unknown' });
      };
      if (request.kind === 'part') {
        this.#options.peers.request(node, GROUP, write, timeoutMs, settle, 'bulk');
      } else {
        this.#relay.request(node, GROUP, write, timeoutMs, settle);
      }
    });
  }

  askController(
    node: NodeName,
    request: ControllerRequest,
    timeoutMs: number,
  ): Promise<ControllerReply> {
    return new Promise((resolve) => {
      if (node === this.#options.self) {
        if (this.#served) this.#served.controller.handle(request, resolve);
        else resolve({ kind: 'unavailable' });
        return;
      }
      const known = this.#options.map();
      const { number, digest } = known;
      const asked: AskedController = { request, known: { number, digest } };
      this.#relay.request(node, CONTROLLER, json(asked), timeoutMs, (reply) => {
        if (typeof reply !== 'object') {
          resolve({ kind: 'unavailable' });
          return;
        }
        const answered = parse(reply) as AnsweredController;
        if (answered.kind !== 'changes') resolve(answered);
        else resolve({ kind: 'map', map: withChanges(known, answered.changes) });
      });
    });
  }

  askForPiece(node: NodeName, piece: PieceRequest): Promise<PieceReply> {
    return new Promise((resolve) => {
      const write = (writer: ByteWriter) => writePieceRequest(writer, piece);
      const settle = (reply: PeerReply) => resolve(readPiece(reply));
      this.#options.peers.request(node, SNAPSHOT, write, SNAPSHOT_TIMEOUT_MS, settle, 'bulk');
    });
  }

  /** Needs no response, because it is repeated at each tick. */
  urgeSnapshot(node: NodeName, group: number): void {
    const { peers } = this.#options;
    const hello = peers.hello(node);
    if (!hello || !supports(newestLevelOf(hello), 'urgent-snapshots')) return;
    const write = (writer: ByteWriter) => writer.varint(group);
    peers.request(node, URGENT_SNAPSHOT, write, SNAPSHOT_TIMEOUT_MS, () => {});
  }

  /** The report has at least the shards of these tables; by default those of all. */
  askForStatus(node: NodeName, tables?: readonly TableId[]): Promise<NodeStatus | undefined> {
    if (node === this.#options.self) {
      return Promise.resolve(this.#served && nodeStatus(this.#served, this.#options, tables));
    }
    // The first released build knows no such list (V2).
    const write =
      tables && supports(this.#options.map().level, 'status-by-table') ? json(tables) : undefined;
    return this.#askFor<NodeStatus>(node, STATUS, STATUS_TIMEOUT_MS, write);
  }

  /** The samples that a node has taken in the last `ms`. Undefined if it does not answer. */
  askForHistory(node: NodeName, ms: number): Promise<readonly Sample[] | undefined> {
    const { self, monitor } = this.#options;
    if (node === self) return Promise.resolve(monitor.history.last(ms));
    return this.#askFor<Sample[]>(node, HISTORY, STATUS_TIMEOUT_MS, (writer) => writer.varint(ms));
  }

  askForDigests(node: NodeName, group: GroupId): Promise<readonly StateDigest[] | undefined> {
    const write = (writer: ByteWriter) => writer.varint(group);
    return this.#askFor<StateDigest[]>(node, DIGESTS, DIGESTS_TIMEOUT_MS, write);
  }

  /** Whether this node, or any node that it reaches, can hear the node. */
  isHeard(node: NodeName): Promise<boolean> {
    if (node === this.#options.self) return Promise.resolve(true);
    return this.#relay.hears(node, PRESENCE, PRESENCE_TIMEOUT_MS);
  }

  /** The requests of `nodes forget`. */
  rescuing(): Omit<
    RescueHost,
    'attempt' | 'forget' | 'clock' | 'startedAt' | 'roster' | 'commandBytesMax'
  > {
    return {
      connected: () => this.#options.peers.up(),
      isHeard: (node) => this.isHeard(node),
      survey: (node) => this.askForSurvey(node),
      inventory: (node, request) => this.askForInventory(node, request),
      rescue: (node, group, first) => this.askForRescue(node, group, first),
      prepareLevel: (node, level) => this.askForLevel(node, level),
      command: (node, command) =>
        this.askController(node, { kind: 'command', command }, RESCUE_TIMEOUT_MS),
    };
  }

  /** Asks a node to make its replica the only voter of the group. Resolves with false if it did not, or did not answer. */
  askForRescue(node: NodeName, group: GroupId, first?: ControllerCommand): Promise<boolean> {
    if (node === this.#options.self)
      return this.#served?.rescue(group, first) ?? Promise.resolve(false);
    return new Promise((resolve) => {
      const write = (writer: ByteWriter) => {
        writer.varint(group);
        if (first) json(first)(writer);
      };
      this.#relay.request(node, RESCUE, write, RESCUE_TIMEOUT_MS, (reply) => {
        resolve(typeof reply === 'object' && reply.boolean());
      });
    });
  }

  /**
   * Asks a node to record the level on its disk, so that older builds refuse its directory. Resolves with false if it did not, or did not
   * answer.
   */
  askForLevel(node: NodeName, level: FeatureLevel): Promise<boolean> {
    if (node === this.#options.self) return this.#options.prepareLevel(level);
    return new Promise((resolve) => {
      const write = (writer: ByteWriter) => writer.varint(level);
      const settle = (reply: PeerReply) => resolve(typeof reply === 'object' && reply.boolean());
      this.#relay.request(node, PREPARE_LEVEL, write, LEVEL_TIMEOUT_MS, settle);
    });
  }

  /** Asks a node which replicas it has, before lost nodes are given up. Undefined if it does not answer. */
  askForSurvey(node: NodeName): Promise<Survey | undefined> {
    if (node === this.#options.self) {
      return Promise.resolve(this.#served && this.#survey(this.#served));
    }
    return this.#askFor<Survey>(node, SURVEY, SURVEY_TIMEOUT_MS);
  }

  #survey({ replicas }: Served): Survey {
    const { level, recordedLevel, map } = this.#options;
    const levels = { supported: level, recorded: recordedLevel() };
    return surveyHere(replicas, { levels, cached: map().number });
  }

  /** Asks a node for its maps and for the shards that its replicas hold. Undefined if it does not answer. */
  askForInventory(node: NodeName, request: InventoryRequest): Promise<Inventory | undefined> {
    const { self, map } = this.#options;
    if (node === self) {
      return Promise.resolve(this.#served && inventoryHere(this.#served.replicas, map(), request));
    }
    return this.#askFor<Inventory>(node, INVENTORY, RESCUE_TIMEOUT_MS, json(request));
  }

  /** Needs no response, because a difference that remains is found again. */
  tellDifference(node: NodeName, difference: Difference): void {
    if (node === this.#options.self) this.#served?.onDifference(difference);
    else {
      const write = json(difference);
      this.#relay.request(node, DIFFERENCE, write, DIGESTS_TIMEOUT_MS, () => {});
    }
  }

  /** Needs no response, because the peer gets the record again when it is connected again. */
  sendRecord(node: NodeName, record: ClusterRecord): void {
    this.#options.peers.request(node, FORM, json(record), FORM_TIMEOUT_MS, () => {});
  }

  #askForWallTime(node: NodeName, settle: (shown: ShownTime | undefined) => void): void {
    const read = (reply: PeerReply) =>
      settle(
        typeof reply === 'object'
          ? { wall: reply.f64(), remembered: reply.remaining > 0 ? reply.f64() : undefined }
          : undefined,
      );
    this.#options.peers.request(node, WALL_TIME, () => {}, WALL_TIME_TIMEOUT_MS, read);
  }

  /** Sends a request that is answered in JSON. Undefined if there is no response. */
  #askFor<T>(
    node: NodeName,
    service: number,
    timeoutMs: number,
    write: (writer: ByteWriter) => void = () => {},
  ): Promise<T | undefined> {
    return new Promise((resolve) => {
      this.#relay.request(node, service, write, timeoutMs, (reply) => {
        resolve(typeof reply === 'object' ? (parse(reply) as T) : undefined);
      });
    });
  }

  /** Leaves out what older builds do not know (V2). */
  #readable(reply: GroupReply): GroupReply {
    const isKnown =
      reply.kind !== 'overloaded' || supports(this.#options.map().level, 'overload-reasons');
    return isKnown ? reply : { kind: 'overloaded' };
  }

  /** All nodes that watch the map ask for the same changes at once, so these are encoded only for the first one. */
  #changes({ controller }: Served, known: MapVersion, map: ClusterMap) {
    const versions = `${known.number} ${known.digest} ${map.number} ${map.digest}`;
    if (this.#lastChanges?.versions !== versions) {
      const changes = controller.changesSince(known, map);
      const answer: AnsweredController = { kind: 'changes', changes };
      this.#lastChanges = { versions, bytes: utf8(JSON.stringify(answer)) };
    }
    const { bytes } = this.#lastChanges;
    return (writer: ByteWriter) => writer.raw(bytes);
  }

  /** Answers a peer. A node that does not serve yet says so, so that the peer need not wait for a timeout. */
  onRequest(from: NodeName, service: number, payload: ByteReader, respond: Responder): void {
    if (service === FORM) {
      this.#options
        .onRecord(parse(payload) as ClusterRecord)
        .then((adopted) => respond((writer) => writer.boolean(adopted)))
        .catch(this.#options.fatal);
      return;
    }
    if (service === PREPARE_LEVEL) {
      this.#options.prepareLevel(payload.varint()).then(
        (isDone) => respond((writer) => writer.boolean(isDone)),
        // The disk has no free space. The peer asks again.
        () => respond((writer) => writer.boolean(false)),
      );
      return;
    }
    if (service === PRESENCE) {
      respond(() => {});
      return;
    }
    if (service === WALL_TIME) {
      const { remembered } = this.clusterClock;
      respond((writer) => {
        writer.f64(this.#options.clock.wall());
        // Older builds do not read beyond the first number.
        if (remembered !== undefined) writer.f64(remembered);
      });
      return;
    }
    if (service === RELAYED) {
      this.#relay.onRequest(payload, respond);
      return;
    }
    const served = this.#served;
    if (!served) {
      if (service === GROUP) respond((writer) => writeGroupReply(writer, NOT_YET));
      else if (service === CONTROLLER) respond(json({ kind: 'unavailable' }));
      else if (service === SNAPSHOT) respond((writer) => writePiece(writer, undefined));
      return;
    }
    switch (service) {
      case GROUP:
        served.data.handle(readGroupRequest(payload), (reply) =>
          respond((writer) => writeGroupReply(writer, this.#readable(reply))),
        );
        break;
      case CONTROLLER: {
        const { request, known } = parse(payload) as AskedController;
        served.controller.handle(request, (reply) =>
          respond(reply.kind === 'map' ? this.#changes(served, known, reply.map) : json(reply)),
        );
        break;
      }
      case SNAPSHOT: {
        const piece = readPieceRequest(payload);
        const use = (bytes?: Uint8Array) => respond((writer) => writePiece(writer, bytes));
        const replica = served.replicas.get(piece.group);
        if (replica) replica.readSnapshot(from, piece, use);
        else use();
        break;
      }
      case URGENT_SNAPSHOT:
        served.replicas.snapshots.onUrged(payload.varint(), from);
        respond(() => {});
        break;
      case STATUS: {
        const tables = payload.remaining > 0 ? (parse(payload) as TableId[]) : undefined;
        respond(json(nodeStatus(served, this.#options, tables)));
        break;
      }
      case HISTORY:
        respond(json(this.#options.monitor.history.last(payload.varint())));
        break;
      case DIGESTS:
        respond(json(served.comparison.digestsOf(payload.varint())));
        break;
      case RESCUE:
        served
          .rescue(
            payload.varint(),
            payload.remaining > 0 ? (parse(payload) as ControllerCommand) : undefined,
          )
          .then((isDone) => respond((writer) => writer.boolean(isDone)))
          .catch(this.#options.fatal);
        break;
      case SURVEY:
        respond(json(this.#survey(served)));
        break;
      case INVENTORY: {
        const request = parse(payload) as InventoryRequest;
        respond(json(inventoryHere(served.replicas, this.#options.map(), request)));
        break;
      }
      case DIFFERENCE:
        served.onDifference(parse(payload) as Difference);
        respond(() => {});
        break;
      default:
        break; // a newer peer asks for what this version does not know: its request times out
    }
  }
}

function json(value: unknown): (writer: ByteWriter) => void {
  return (writer) => writer.raw(utf8(JSON.stringify(value)));
}

function parse(reader: ByteReader): unknown {
  try {
    return JSON.parse(utf8Text(reader.raw(reader.remaining)));
  } catch {
    throw new MalformedError('not JSON');
  }
}
