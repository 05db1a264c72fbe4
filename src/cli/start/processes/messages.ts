import type { CallMessage } from '../../../base/workers/index.ts';
import type { Metric, ProcessReport } from '../../../server/http/index.ts';
import type { ServerState } from '../../../server/startup/index.ts';
import type { NodeSettings } from '../start-options.ts';
import type { TestCalls, TestOwnerCalls } from './test-link.ts';

// The messages between a supervisor and its processes, which are always of the same build.

/** The listeners that the processes share. */
export type PortName = 'api' | 'admin';

/** A process that runs sends its state at least this often, in milliseconds. */
export const HEARTBEAT_MS = 1_000;

/** The monotonic clock of the host in milliseconds, which has the same origin in all its processes. */
export function hostTime(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}

export type Role =
  /** One of the processes of a host, whose supervisor listens for all of them. */
  | { readonly kind: 'host'; readonly processes: number }
  /** A node of `flotilla dev`, which has ports of its own. Until `tablesCreated`, it gives this reason for not being ready. */
  | { readonly kind: 'dev'; readonly notReady: string | undefined };

export interface Refusal {
  /** The line that a node alone would print. */
  readonly reason: string;
  /** Whether an operator has removed the node. */
  readonly isRemoved: boolean;
}

/** The calls of a supervisor to its process. */
export interface ProcessCalls extends TestCalls {
  /** The process sends its state first. */
  measure(): readonly Metric[];
  /** The tables of `flotilla dev` exist. */
  tablesCreated(): void;
}

/** The calls of a process to its supervisor. */
export interface SupervisorCalls extends TestOwnerCalls {
  /** The metrics of all processes of the host. */
  gather(): Promise<readonly ProcessReport[]>;
}

export type ToProcess =
  | CallMessage
  /** The first message. */
  | { readonly kind: 'start'; readonly settings: NodeSettings; readonly role: Role }
  /** Comes with a socket, and is answered with `taken`. `hasMore`: the next connection will follow that answer at once. */
  | {
      readonly kind: 'connection';
      readonly port: PortName;
      readonly id: number;
      readonly hasMore: boolean;
      /** When the connection was accepted, according to {@link hostTime}. */
      readonly acceptedAt: number;
    }
  /** The response to `withdraw`: no further connection will come. */
  | { readonly kind: 'withdrawn'; readonly port: PortName }
  /** The response to `drop-waiting`: all further connections are newer than that message. */
  | { readonly kind: 'dropped'; readonly port: PortName }
  /** `isWatched`: a load balancer has lately asked some process of the host for its health. */
  | { readonly kind: 'stop'; readonly isWatched: boolean }
  /** The response to `drained`: the node may stop. */
  | { readonly kind: 'released' }
  | { readonly kind: 'reload-tls' }
  /** See `SharedHost.lag`. */
  | { readonly kind: 'lag'; readonly lag: string | undefined };

export type FromProcess =
  | CallMessage
  /** The first one says that the node has started. */
  | { readonly kind: 'state'; readonly state: ServerState }
  | { readonly kind: 'taken'; readonly port: PortName; readonly id: number }
  | { readonly kind: 'withdraw'; readonly port: PortName }
  /** The process was frozen, perhaps with its whole host (S9). */
  | { readonly kind: 'drop-waiting'; readonly port: PortName }
  /** The process is stopping, and has closed all connections of its clients. */
  | { readonly kind: 'drained' }
  /** The process exits, since its node cannot continue. */
  | { readonly kind: 'refused'; readonly refusal: Refusal };
