import type { Health } from './health.ts';

/** The position at which reading a shard resumes. */
export type Position =
  | { readonly kind: 'at' | 'after'; readonly sequence: string }
  /**
   * The start in a shard of another service, until a record comes. Only the iterator knows the place. When it has expired, the shard is read
   * from its oldest record, without those from before the time, which is in seconds since 1970.
   */
  | { readonly kind: 'since'; readonly iterator: string; readonly time: number }
  /**
   * Earlier records were trimmed. If they were wanted, the trigger has said so. `time` says when, in seconds since 1970. Builds before
   * 0.7.0 have not saved it.
   */
  | { readonly kind: 'oldest'; readonly time?: number }
  /** The shard is closed, and all its records are done. With `awaitsChildren`, it may have children that have no checkpoints yet. */
  | { readonly kind: 'end'; readonly awaitsChildren?: true };

/** The number of shards whose checkpoints are found or saved at a time. */
export const CHECKPOINTS_IN_FLIGHT = 32;

export const END: Position = { kind: 'end' };
export const END_BEFORE_CHILDREN: Position = { kind: 'end', awaitsChildren: true };

/** The stream that a trigger reads. Shards that have no checkpoint are read from their first record. */
export interface Start {
  readonly streamArn: string;
}

/** A trigger's progress. */
export interface Progress {
  /** Undefined before the first start. */
  start: Start | undefined;
  /** Keyed by the ids of the shards. */
  readonly shards: Map<string, Position>;
}

/** Keeps the progress of a trigger, and lets only one process at a time make any. */
export interface Checkpoints {
  /** Whether each checkpoint costs the cluster a write. */
  readonly isInTable?: boolean;
  /** Set if others can see how the trigger is doing. */
  readonly health?: Health;
  /** Resolves with the progress if this process may deliver now, and with undefined while another one does. */
  acquire(): Promise<Progress | undefined>;
  /** Must be called every second or two. Rejects if another process has taken over. */
  renew(): Promise<void>;
  /** Throws if another process may have taken over. */
  assertHeld(): void;
  release(): Promise<void>;
  saveStart(start: Start): Promise<void>;
  /** Without a position, the checkpoint is deleted. */
  save(shard: string, position: Position | undefined): Promise<void>;
}

/**
 * Checkpoints without a lease, which outlast errors. They outlast the process only if the caller stores `saved`, for example in `onChange`.
 * Those of a trigger without a name do not.
 */
export function checkpointsInMemory(
  saved: { start?: Start | undefined; readonly shards: Record<string, Position> } = { shards: {} },
  onChange?: () => Promise<void>,
): Checkpoints {
  return {
    acquire: async () => ({ start: saved.start, shards: new Map(Object.entries(saved.shards)) }),
    renew: async () => {},
    assertHeld: () => {},
    release: async () => {},
    async saveStart(start) {
      saved.start = start;
      return onChange?.();
    },
    async save(shard, position) {
      if (position) saved.shards[shard] = position;
      else delete saved.shards[shard];
      return onChange?.();
    },
  };
}
