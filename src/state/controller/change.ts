import type { CopiedPart } from './backup-types.ts';
import type { ControllerOutcome } from './command.ts';
import type { ClusterMap, GroupId, ShardId, Table, TableId } from './types.ts';

/** The state on which the controller's commands are decided. It is immutable. */
export interface ControllerState {
  readonly map: ClusterMap;
  /** The next replica id. Each id is used only once (C6, S6). */
  readonly nextReplica: number;
  readonly nextTable: TableId;
  readonly nextShard: ShardId;
  /**
   * The next group id. It is above that of every group that ever existed, so that a node that was down cannot mistake one group for
   * another.
   */
  readonly nextGroup: GroupId;
}

/** The result of a command. Without `head` and `tables`, nothing changes. */
export interface Change {
  readonly outcome: ControllerOutcome;
  /** The number of map numbers that are skipped. */
  readonly skips?: number;
  /** The new state without the tables. The map's number is increased when the change is applied. */
  readonly head?: {
    readonly map?: Omit<ClusterMap, 'number' | 'digest' | 'tables'>;
    readonly nextReplica?: number;
    readonly nextTable?: TableId;
    readonly nextShard?: ShardId;
    readonly nextGroup?: GroupId;
  };
  /** The changed tables. `next` is undefined if the table is deleted. */
  readonly tables?: readonly { readonly id: TableId; readonly next: Table | undefined }[];
  /** The new parts of copies, which are not in the map. */
  readonly parts?: readonly {
    readonly table: TableId;
    readonly copy: number;
    readonly all: readonly CopiedPart[];
  }[];
}

export const DONE: Change = { outcome: { kind: 'done' } };

export function refused(reason: string): Change {
  return { outcome: { kind: 'refused', reason } };
}

export const LEVEL_TOO_LOW = 'some nodes of the cluster have a build without it';
export const CALL_SUPERSEDED = 'a retry of the call has got its response';
