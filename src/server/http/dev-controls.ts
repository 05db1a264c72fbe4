// The interface between the paths under /_flotilla/dev and `flotilla dev`, which alone has them.

export const NODE_ACTIONS = ['kill-node', 'pause-node', 'resume-node', 'restart-node'] as const;
export const LOAD_ACTIONS = ['start-load', 'stop-load', 'check-writes'] as const;

export type NodeAction = (typeof NODE_ACTIONS)[number];
export type DevCommand =
  | { readonly kind: NodeAction; readonly node: string }
  | { readonly kind: (typeof LOAD_ACTIONS)[number] };

export type DevNodeState = 'running' | 'starting' | 'paused' | 'killed';

/** The owner of a cluster of `--separate-keys`. */
export interface KeyChoice {
  readonly key: string;
  readonly region: string;
}

/** The response of `GET /_flotilla/dev`. All times are in milliseconds since 1970. */
export interface DevState {
  /** Nodes in memory share a process. They are cut off instead of paused, and stopped instead of killed. */
  readonly isInMemory: boolean;
  readonly nodes: readonly { readonly name: string; readonly state: DevNodeState }[];
  /** The latest commands for nodes, the oldest first. */
  readonly events: readonly {
    readonly time: number;
    readonly kind: NodeAction;
    readonly node: string;
  }[];
  /** Only with `--separate-keys`: the keys that have a cluster besides the main one. */
  readonly keys?: readonly KeyChoice[] | undefined;
  /** Null before the first start of the load. */
  readonly load: LoadState | null;
}

export interface LoadState {
  readonly table: string;
  readonly isRunning: boolean;
  /** Why the load has stopped on its own; otherwise empty. */
  readonly endedBecause: string;
  readonly acknowledged: number;
  /** The attempts that failed or timed out, and were repeated on another node. */
  readonly retries: number;
  /** The longest time from the first attempt of a write to its acknowledgement. */
  readonly slowestMs: number;
  /** The counts of each whole second of the last two minutes of the load. */
  readonly seconds: readonly {
    readonly time: number;
    readonly acknowledged: number;
    readonly retries: number;
  }[];
  /** The last check that has read the whole table. Null before the first one. */
  readonly check: {
    readonly time: number;
    /** The writes that were acknowledged before the check began, and those of them that it did not find. */
    readonly expected: number;
    readonly missing: number;
  } | null;
  /** Why the newest check could not read the table; otherwise empty. */
  readonly checkError: string;
}

export interface DevControls {
  state(): DevState;
  /** Resolves with the reason if the command is refused. */
  run(command: DevCommand): Promise<string | undefined>;
}
