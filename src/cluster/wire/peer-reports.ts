import { type ByteReader, type ByteWriter, MalformedError } from '../../base/bytes/index.ts';
import type { Hello } from './hello.ts';
import {
  DISK_STATE,
  FULL_STREAMS,
  HEALTH,
  JOURNAL_ROOM,
  SICKNESS,
  STANDING,
} from './message-kinds.ts';

/** In the order of their codes. `crowded`: a burst of writes would fill the disk (Q1). */
const DISK_STATES = ['roomy', 'full', 'crowded'] as const;
export type DiskState = (typeof DISK_STATES)[number];

/**
 * In the order of their codes. `recovering`: the node is on probation, but its fault is over (R8). `stopping`: it is about to close its
 * links on purpose.
 */
const PEER_HEALTHS = ['usual', 'recovering', 'stopping'] as const;
export type PeerHealth = (typeof PEER_HEALTHS)[number];

/** What the disk of a node has left for journals (Y5). */
export interface JournalRoom {
  /** The size that the records which may be trimmed early may have in one group. */
  readonly backlogBytes: number;
  /** The ids of the streams for whose records there is no more room. */
  readonly fullStreams: ReadonlySet<number>;
}

type ReportKind =
  | typeof STANDING
  | typeof HEALTH
  | typeof SICKNESS
  | typeof DISK_STATE
  | typeof JOURNAL_ROOM
  | typeof FULL_STREAMS;
type SendReport = (kind: ReportKind, write: (writer: ByteWriter) => void) => void;

/**
 * Exchanges health and disk space with the peer of one link. It keeps the peer's latest reports, and sends only the reports that the
 * peer's build can decode. Nothing is sent before the handshake.
 */
export class PeerReports {
  readonly #peer: () => Hello | undefined;
  readonly #send: SendReport;
  #canLead = true;
  #isSick = false;
  /** Undefined until this node has been sick. */
  #sentSickness: boolean | undefined;
  #standing: PeerHealth = 'usual';
  /** Undefined until this node has had another standing than the usual one. */
  #sentStanding: PeerHealth | undefined;
  #diskState: DiskState = 'roomy';
  #journalRoom: JournalRoom | undefined;
  /** Undefined until this node has run low on disk space. */
  #sentDiskState: DiskState | undefined;
  #hasSentFullStreams = false;

  constructor(peer: () => Hello | undefined, send: SendReport) {
    this.#peer = peer;
    this.#send = send;
  }

  /** Whether the peer can lead groups. This is true until it reports otherwise (R8). */
  get canLead(): boolean {
    return this.#canLead;
  }

  /** Whether the peer has reported a lasting fault of its own, as opposed to being busy or catching up. */
  get isSick(): boolean {
    return this.#isSick;
  }

  get standing(): PeerHealth {
    return this.#standing;
  }

  /** The peer's last report about its disk (L4). */
  get diskState(): DiskState {
    return this.#diskState;
  }

  /** Undefined if the peer has not reported it. */
  get journalRoom(): JournalRoom | undefined {
    return this.#journalRoom;
  }

  sendHealth(canLead: boolean): void {
    if (this.#peer()) this.#send(HEALTH, (writer) => writer.boolean(canLead));
  }

  sendSickness(isSick: boolean): void {
    if (!this.#peer()) return;
    this.#sentSickness = isSick;
    this.#send(SICKNESS, (writer) => writer.boolean(isSick));
  }

  sendStanding(standing: PeerHealth): void {
    if (!this.#peer()) return;
    this.#sentStanding = standing;
    this.#send(STANDING, (writer) => writer.u8(PEER_HEALTHS.indexOf(standing)));
  }

  sendDiskState(state: DiskState): void {
    if (!this.#peer()) return;
    this.#sentDiskState = state;
    this.#send(DISK_STATE, (writer) => writer.u8(DISK_STATES.indexOf(state)));
  }

  sendJournalRoom({ backlogBytes, fullStreams }: JournalRoom): void {
    if (!this.#peer()) return;
    this.#send(JOURNAL_ROOM, (writer) => writer.varint(backlogBytes));
    if (fullStreams.size === 0 && !this.#hasSentFullStreams) return;
    this.#hasSentFullStreams = true;
    this.#send(FULL_STREAMS, (writer) => {
      writer.varint(fullStreams.size);
      for (const id of fullStreams) writer.varint(id);
    });
  }

  /** A quiet link carries no changes of the room for journals. An old value would have records trimmed when the peer joins a group. */
  onQuiet(): void {
    this.#journalRoom = undefined;
  }

  /** Resends the reports of faults. A peer that missed the end of a full disk would refuse writes forever. */
  tick(): void {
    if (this.#sentSickness !== undefined) this.sendSickness(this.#sentSickness);
    if (this.#sentStanding !== undefined) this.sendStanding(this.#sentStanding);
    if (this.#sentDiskState !== undefined) this.sendDiskState(this.#sentDiskState);
  }

  /** Returns whether the peer's fitness, its sickness or the state of its disk has changed, or whether it has begun or ceased to have full streams. */
  receive(kind: ReportKind, reader: ByteReader): boolean {
    const [canLead, isSick, diskState] = [this.#canLead, this.#isSick, this.#diskState];
    switch (kind) {
      case HEALTH:
        this.#canLead = reader.boolean();
        break;
      case SICKNESS:
        this.#isSick = reader.boolean();
        break;
      case STANDING: {
        const standing = PEER_HEALTHS[reader.u8()];
        if (standing === undefined) throw new MalformedError('unknown standing');
        this.#standing = standing;
        break;
      }
      case DISK_STATE: {
        const state = DISK_STATES[reader.u8()];
        if (state === undefined) throw new MalformedError('unknown state of a disk');
        this.#diskState = state;
        break;
      }
      case JOURNAL_ROOM:
        this.#journalRoom = {
          backlogBytes: reader.varint(),
          fullStreams: this.#journalRoom?.fullStreams ?? new Set(),
        };
        break;
      case FULL_STREAMS: {
        const { backlogBytes = Number.POSITIVE_INFINITY, fullStreams: before } =
          this.#journalRoom ?? {};
        const fullStreams = new Set<number>();
        for (let left = reader.varint(); left > 0; left--) fullStreams.add(reader.varint());
        this.#journalRoom = { backlogBytes, fullStreams };
        return Boolean(before?.size) !== fullStreams.size > 0;
      }
    }
    return canLead !== this.#canLead || isSick !== this.#isSick || diskState !== this.#diskState;
  }
}
