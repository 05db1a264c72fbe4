import { operationOf } from '../dynamodb/index.ts';

/** The limits of the requests that share a queue. Times are in milliseconds. */
export interface RequestClass {
  /** A request counts once more for each this many bytes of its body, which cause roughly the work of one small request. */
  readonly unitBytes: number;
  readonly weightMin: number;
  readonly weightMax: number;
  /** A request counts for at most this long, so that a leader that hangs does not hold up the requests for other groups (Q1). */
  readonly countedMs: number;
  /** The budget for the waiting requests. */
  readonly budget: 'admissionQueue' | 'largeQueue';
  /** In an overload, at least this many requests may wait. */
  readonly overloadLengthMin: number;
  /** The memory that is set aside for the response while it is made, at least. 0: the response is made at once, or has a budget of its own. */
  readonly responseBytes: number;
}

/**
 * The maximum number of requests in flight, which is enough to fill the batches of log and network with small requests. More would only
 * make each other late.
 */
export const IN_FLIGHT_MAX = 1024;
/** The cost of a smaller body is mostly that of any request. */
export const LARGE_BYTES = 32 * 1024;

const SINGLE: RequestClass = {
  unitBytes: 2048,
  weightMin: 1,
  weightMax: 16,
  countedMs: 2_000,
  budget: 'admissionQueue',
  overloadLengthMin: 256,
  responseBytes: 0,
};

/** Pages, batches and large requests have classes of their own, so that bulk work does not hold up single requests. */
export const CLASSES = {
  single: SINGLE,
  // Pages are read in slices, so that all which have begun are in memory together. A request does not show how large its page will be.
  page: { ...SINGLE, responseBytes: 1024 * 1024 },
  'batch-read': { ...SINGLE, unitBytes: 64 },
  'batch-write': { ...SINGLE, unitBytes: 256 },
  // A page of changes merges up to 32 MiB of the archive's files for up to a minute, so that two at a time fit into a worker's memory.
  archive: {
    ...SINGLE,
    weightMin: IN_FLIGHT_MAX / 2,
    weightMax: IN_FLIGHT_MAX / 2,
    countedMs: 60_000,
    overloadLengthMin: 16,
    responseBytes: 4 * 1024 * 1024,
  },
  // Parsing, forwarding, logging and applying each cost in proportion to the body. Two MiB in flight keep log, network and engine busy.
  large: {
    unitBytes: 2048,
    weightMin: 1,
    weightMax: Number.POSITIVE_INFINITY,
    countedMs: 1_000,
    budget: 'largeQueue',
    overloadLengthMin: 1,
    responseBytes: 0,
  },
} satisfies Record<string, RequestClass>;

export type ClassName = keyof typeof CLASSES;

/** `target` is the request's X-Amz-Target. */
export function classOf(target: string | undefined, bodyBytes: number): ClassName {
  if (bodyBytes >= LARGE_BYTES) return 'large';
  const { admission, hasLongResponse } = operationOf(target);
  if (admission === 'single' && hasLongResponse) return 'page';
  return admission === 'control' ? 'single' : admission;
}
