import type { Timestamp } from '../../base/ports/index.ts';
import type { HashRange } from '../item/index.ts';

/**
 * The sentinel for a timestamp that is not known yet. It is below 0, the timestamp of items that are older than their table's first
 * replica.
 */
export const NO_TIMESTAMP = -1;

/** The states of a member, in the only order in which they follow each other. When two regions disagree, the later state therefore wins. */
export const MEMBER_STATES = ['creating', 'active', 'leaving', 'removed'] as const;

/** One replica of a global table. A region that is added again is another member. */
export interface ReplicaMember {
  /** The uuid of the table in that region. */
  readonly uuid: string;
  readonly region: string;
  readonly state: (typeof MEMBER_STATES)[number];
  /**
   * The approximate time at which its region last started as a whole, perhaps on older disks, in milliseconds since the Unix epoch. It
   * rises with each such start.
   */
  readonly restartedAt?: number | undefined;
  /** It leaves because its table is being deleted. */
  readonly isDeleting?: boolean | undefined;
}

/** This region's state for another member that is not removed. Timestamps are in microseconds since the Unix epoch. */
export interface ReplicaPeer extends Pick<ReplicaMember, 'uuid' | 'region'> {
  /** Names the segments of the journals that have the changes for the peer. It is allocated from the same counter as shard ids. */
  readonly feed: number;
  /** This region has all changes of the peer up to this timestamp, as reported for the present members. */
  readonly delivered: Timestamp;
  /** The peer has all changes of all members up to this timestamp. */
  readonly complete: Timestamp;
  readonly copy?: ReplicaCopy | undefined;
  /** The peer has refused this region's key. */
  readonly refuses?: true | undefined;
}

/** A backfill in progress: all items and tombstones above the peer's `complete` are being sent to it, since its feed may lack some. */
export interface ReplicaCopy {
  /** The number of the map in which it began. */
  readonly attempt: number;
  /** The completed ranges, in ascending order. They do not touch each other. */
  readonly done: readonly HashRange[];
  /** The lowest closed timestamp that those ranges had when they were read. */
  readonly closed?: Timestamp | undefined;
  /** The feed has lost more records during this pass, so that another one must follow. */
  readonly needsNextPass?: true | undefined;
  /** Earlier passes have sent everything up to this timestamp. */
  readonly delivered?: Timestamp | undefined;
}

/**
 * After a removal that may have left writes behind, both sides keep their tombstones, so that those writes can be distinguished from
 * outdated ones.
 */
export interface TombstoneRetention {
  /** The former peers that have not been added again. */
  readonly regions: readonly string[];
  /** The GC threshold at the first of those removals. */
  readonly after: Timestamp;
  /** In milliseconds since the Unix epoch. */
  readonly until: number;
}

/** A region that has ceased to be a peer without a known request of a client in either region. */
export interface LostPeer {
  readonly region: string;
  /** When that was noticed, in milliseconds since the Unix epoch. */
  readonly time: number;
}

/** Orders the requests to delete replicas: by `round`, and then by the uuid of the member that sends the request. */
export interface Ballot {
  readonly round: number;
  readonly by: string;
}

/** The request of a peer to delete this replica. A region below level 7 sends no ballot. */
export interface PeerDeletion {
  readonly ballot?: Ballot | undefined;
}

/** A replica has promised to outlast the deletion of another one. See survivor.ts. */
export interface StayPromise {
  /** The highest ballot that it has promised. */
  readonly ballot: Ballot;
  /** The time of its last promise, in milliseconds since the Unix epoch. */
  readonly time: number;
  /** The uuid of the member that a client of this region has asked to delete, unless that member has refused. */
  readonly awaits?: string | undefined;
}

/** A setting that all replicas have in common. The higher timestamp wins, and then the greater value. */
export interface SharedSetting {
  readonly name: string;
  readonly stamp: Timestamp;
  /** The value as JSON. See shared-settings.ts. */
  readonly value: string;
}

/** The part of a table's record that makes it a replica of a global table. It stays when all other replicas are gone. */
export interface TableReplication {
  /** Identifies the global table, and is equal in all members. A replica that leaves takes another one. */
  readonly id: string;
  /** In the order of their uuids, with this replica and the removed ones. */
  readonly members: readonly ReplicaMember[];
  /** The uuid of the member that has asked for this replica. */
  readonly sponsor?: string | undefined;
  readonly peers: readonly ReplicaPeer[];
  /** Each stays until the region is a peer again, or a client deletes its replica. Undefined if there are none. */
  readonly lost?: readonly LostPeer[] | undefined;
  readonly retention?: TombstoneRetention | undefined;
  readonly promise?: StayPromise | undefined;
  /** The closed timestamp; see `ReplicationSettings` in store/. It and the next two never decrease. */
  readonly sealed: Timestamp;
  readonly floor: Timestamp;
  /** This region has all changes of all members up to this timestamp. */
  readonly complete: Timestamp;
  /** In the order of their names. */
  readonly shared: readonly SharedSetting[];
}

/** The report that each replica sends to every other one in each round. */
export interface ReplicaReport
  extends Pick<TableReplication, 'id' | 'members' | 'sponsor' | 'complete' | 'shared'> {
  /** The uuid of the sender. */
  readonly from: string;
  /** The receiver has all changes of the sender up to this timestamp. */
  readonly delivered: Timestamp;
  /** The highest `complete` that the receiver has reported. */
  readonly heard: Timestamp;
}

/** The result of a round for one table. */
export interface ReplicaProgress {
  readonly table: number;
  /** The lowest closed timestamp among its shards, if all are known. */
  readonly resolved: Timestamp;
  /** The timestamp up to which they may be closed next. */
  readonly seal: Timestamp;
  /** The regions that refuse this region's key. */
  readonly refusing: readonly string[];
}

/** The limit for the reads of a table or an index in one replica. Each holds only with its billing mode. */
export interface ReadOverride {
  readonly readCapacity?: number | undefined;
  /** The limit for on-demand billing, or -1 for none. */
  readonly readMaximum?: number | undefined;
}

export interface IndexOverride extends ReadOverride {
  readonly name: string;
}

/** The settings that are local to one replica, or override the shared values. */
export interface ReplicaOverride extends ReadOverride {
  readonly indexes?: readonly IndexOverride[] | undefined;
  readonly tableClass?: 'STANDARD' | 'STANDARD_INFREQUENT_ACCESS' | undefined;
  /** Returned to clients, but has no effect. */
  readonly kmsKey?: string | undefined;
  /** Whether the replica is protected against disassociation. By default it is. */
  readonly isProtected?: boolean | undefined;
}
