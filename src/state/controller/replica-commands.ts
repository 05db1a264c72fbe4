import type { Timestamp } from '../../base/ports/index.ts';
import type { HashRange } from '../item/index.ts';
import type {
  Ballot,
  ReplicaMember,
  ReplicaOverride,
  ReplicaProgress,
  ReplicaReport,
  TableReplication,
} from './replication-types.ts';
import type { TableSpec } from './types.ts';

/** The controller's commands for global tables. `region` is always the name of this region. */
export type ReplicaCommand =
  /** Creates a table that is CREATING until the other members have copied their items to it. */
  | (Pick<TableReplication, 'id' | 'members' | 'sponsor' | 'shared'> & {
      readonly kind: 'create-replica';
      readonly spec: TableSpec;
      readonly uuid: string;
      readonly region: string;
      readonly createdAt: number;
      readonly shards?: number | undefined;
    })
  /** Merges these members into those of the global table with this id. It may also change an override. */
  | {
      readonly kind: 'change-members';
      readonly request: string;
      readonly table: number;
      readonly id: string;
      readonly region: string;
      readonly members: readonly ReplicaMember[];
      /** Set if no client has requested these removals. */
      readonly isLoss?: boolean | undefined;
      /** Set if the removed member could not be reached. It has no effect below level 6. */
      readonly isForced?: boolean | undefined;
      /** A client has deleted the replica of this region, so that it is not reported as lost. */
      readonly dismissed?: string | undefined;
      readonly override?: { readonly uuid: string; readonly set: ReplicaOverride } | undefined;
    }
  | {
      readonly kind: 'hear-replica';
      readonly table: number;
      readonly region: string;
      readonly report: ReplicaReport;
    }
  | { readonly kind: 'advance-replicas'; readonly tables: readonly ReplicaProgress[] }
  /** A feed has lost records. A backfill that is in progress gets another pass, or starts over below level 6. */
  | { readonly kind: 'begin-copy'; readonly table: number; readonly feed: number }
  | ({
      readonly kind: 'range-copied';
      readonly table: number;
      readonly feed: number;
      readonly attempt: number;
      /** The closed timestamp of the shard before the range was read. It has no effect below level 6. */
      readonly closed?: Timestamp | undefined;
    } & HashRange)
  /** Precedes a request to delete another replica. It is refused as `busy` unless this replica is complete and stays. */
  | {
      readonly kind: 'promise-to-stay';
      readonly table: number;
      readonly ballot: Ballot;
      /** The uuid of the other replica, if this region sends the request. */
      readonly awaits?: string | undefined;
    }
  /** The replica with the uuid `peer` has refused that request, so that clients may delete this one again. */
  | { readonly kind: 'deletion-refused'; readonly table: number; readonly peer: string }
  /** Ends the deletion of a replica whose peers had confirmed all its writes under this view of the members. */
  | { readonly kind: 'replica-drained'; readonly table: number; readonly view: string }
  /** Ends it at an operator's request, which loses the unconfirmed writes. */
  | { readonly kind: 'abandon-replica'; readonly request?: string; readonly table: string }
  /** Removes the replica of another region at an operator's request, without asking that region. */
  | {
      readonly kind: 'remove-replica';
      readonly request?: string;
      readonly table: string;
      readonly peer: string;
    }
  /** Ends the retention of tombstones if it has expired. */
  | { readonly kind: 'release-tombstones'; readonly table: number }
  /** Takes one step towards the shared settings. */
  | { readonly kind: 'follow-settings'; readonly table: number };
