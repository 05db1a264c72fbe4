import { MalformedError, utf8Text } from '../../base/bytes/index.ts';
import type { FeatureLevel } from '../../base/levels/index.ts';
import type { ReplicaId } from '../../raft/index.ts';

/** The purpose of a connection: `main` for everything, or `bulk` for large data that the dialing node requests. */
export type Stream = 'main' | 'bulk';

/**
 * The progress of a directory's log. It is the number of writes since the directory was created or last found to be an older copy
 * of itself. If a directory reports a lower pair than before, it has forgotten something.
 */
export interface Progress {
  /** How often the directory was found to be an older copy. */
  readonly lineage: number;
  /** The number of the next write of its log. */
  readonly position: number;
  /** The highest id of all replicas that it has ever had. */
  readonly replica: ReplicaId;
}

/** A node's knowledge of another node's progress (F28). */
export interface ObservedProgress extends Progress {
  readonly incarnation: string;
  /** See `Hello`. */
  readonly run: string;
}

/** Shows the controller's leader that a hello is recent. It has the leader's term, and the time by its monotonic clock. */
export interface FreshnessToken {
  readonly term: number;
  readonly at: number;
}

/** The request of an empty node to take the place of the member of its name (C18). */
export interface Claim {
  /** See `NodeRecord`. */
  readonly host?: string | undefined;
  /** The number of processes that its host runs. */
  readonly processes: number;
  readonly ticket?: FreshnessToken | undefined;
}

/** The response to a {@link Claim}. */
export interface Referral {
  /** The addresses of the controller's nodes. */
  readonly controllers: readonly string[];
  /** Only the leader issues one. */
  readonly ticket?: FreshnessToken;
}

/** The first message of each side. */
export interface Hello {
  readonly stream: Stream;
  readonly name: string;
  readonly incarnation: string;
  /**
   * The hash of the list of nodes with which the node was started, while it waits for the cluster to be formed. Empty afterwards,
   * and for a node that wants to join.
   */
  readonly listHash: string;
  /** The id of the cluster, or NO_CLUSTER if the node has not joined one. */
  readonly clusterId: string;
  readonly http: string;
  readonly peer: string;
  readonly zone: string;
  /** The lowest and the highest level that the node knows (V2). The level 1 build does not send this. */
  readonly levels?: readonly [FeatureLevel, FeatureLevel];
  /** Whether the node has a map of at least the floor, so that its cluster no longer runs older builds (V5). */
  readonly hasRisen?: true | undefined;
  /** A random id of the process. It distinguishes two processes that run at the same time on copies of one directory (F28). */
  readonly run?: string;
  /** The progress of the node's log (F28). */
  readonly progress?: Progress;
  /**
   * The progress of all nodes as far as this node knows, including that of the receiver, which may have lost a part of its own
   * (F28).
   */
  readonly witnessed?: readonly ObservedProgress[];
  /** The cluster's time of day as the node knows it, from which a receiver learns that it was frozen (S9). */
  readonly time?: number | undefined;
  readonly claim?: Claim | undefined;
}

/** The highest level of a node. */
export function newestLevelOf({ levels }: Hello): FeatureLevel {
  return levels?.[1] ?? 1;
}

/** The reason why a node refuses a connection. */
export interface PeerRejection {
  readonly reason: string;
  /** Whether the other node was removed from the cluster, so that it must not try again. */
  readonly isFinal: boolean;
  /** Whether the refusing node has dialed the address of another node. */
  readonly isMisdialed?: true;
  /** Defined if the other node's directory is an older copy of itself. It is the progress that the node had reached before (F28). */
  readonly forgot?: Progress;
  readonly referral?: Referral;
}

export function parseJson(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(utf8Text(bytes));
  } catch {
    throw new MalformedError('not JSON');
  }
}

/** Decodes a refusal. Throws {@link MalformedError}. */
export function readRefusal(bytes: Uint8Array): PeerRejection {
  const content = parseJson(bytes);
  const { reason, isFinal, isMisdialed, forgot, referral } = (content ?? {}) as Partial<
    Record<keyof PeerRejection, unknown>
  >;
  return {
    reason: typeof reason === 'string' ? reason : 'no reason given',
    isFinal: isFinal === true,
    ...(isMisdialed === true && { isMisdialed: true }),
    ...(isProgress(forgot) && { forgot }),
    ...(isReferral(referral) && { referral }),
  };
}

function isReferral(value: unknown): value is Referral {
  const { controllers, ticket } = (value ?? {}) as Partial<Referral>;
  const areAddresses =
    Array.isArray(controllers) && controllers.every((one) => typeof one === 'string');
  return areAddresses && (ticket === undefined || isTicket(ticket));
}

function isClaim(value: unknown): value is Claim {
  const { host = '', processes = 0, ticket } = (value ?? {}) as Partial<Claim>;
  const isCount = Number.isInteger(processes) && processes > 0;
  return typeof host === 'string' && isCount && (ticket === undefined || isTicket(ticket));
}

function isTicket(value: unknown): value is FreshnessToken {
  const { term, at } = (value ?? {}) as Partial<FreshnessToken>;
  return Number.isFinite(term) && Number.isFinite(at);
}

function isWitnessed(value: unknown): value is ObservedProgress {
  const { incarnation, run } = (value ?? {}) as Partial<ObservedProgress>;
  return typeof incarnation === 'string' && typeof run === 'string' && isProgress(value);
}

function isProgress(value: unknown): value is Progress {
  const { lineage, position, replica } = (value ?? {}) as Partial<Progress>;
  return [lineage, position, replica].every(Number.isSafeInteger);
}

/** Decodes a hello. Throws {@link MalformedError}. */
export function readHello(bytes: Uint8Array): Hello {
  const content = parseJson(bytes);
  const fields = [
    'stream',
    'name',
    'incarnation',
    'listHash',
    'clusterId',
    'http',
    'peer',
    'zone',
  ] as const;
  if (typeof content !== 'object' || content === null) throw new MalformedError('no hello');
  const record = content as Record<string, unknown>;
  for (const field of fields) {
    if (typeof record[field] !== 'string') throw new MalformedError(`hello without ${field}`);
  }
  const { levels } = record;
  const areLevels = Array.isArray(levels) && levels.length === 2 && levels.every(Number.isInteger);
  if (levels !== undefined && !areLevels) throw new MalformedError('hello with other levels');
  if (record['progress'] !== undefined && !isProgress(record['progress']))
    throw new MalformedError('hello without progress');
  if (record['time'] !== undefined && !Number.isFinite(record['time']))
    throw new MalformedError('hello with a time that is no number');
  if (record['claim'] !== undefined && !isClaim(record['claim']))
    throw new MalformedError('hello with another claim');
  const { witnessed = [] } = record;
  if (!Array.isArray(witnessed) || !witnessed.every(isWitnessed)) {
    throw new MalformedError('hello with other memories');
  }
  return content as Hello;
}
