/**
 * The deadlines that depend on each other, in one table. Times are in milliseconds.
 *
 * Promised: their order, which {@link assertDeadlineOrder} states with its reasons. Nodes of different builds rely on each other's values,
 * and so do released clients. The intervals at which one part polls, and the rules of the state machines, are not here.
 * docs/internals/time.md explains the clocks that measure them.
 */
import { invariant } from '../invariant/index.ts';

// How a failure is noticed.

/** The length of a tick of Raft. A leader sends five heartbeats a second, and is presumed dead after 1 to 1.5 seconds (R10). */
export const TICK_MS = 100;
export const HEARTBEAT_TICKS = 2;
export const ELECTION_TICKS = 10;
/** The shortest election timeout. */
export const ELECTION_TIMEOUT_MS = ELECTION_TICKS * TICK_MS;
/** In one turn of the event loop, requests begin for this long, and so do handshakes. Each step of Raft takes several turns (H6). */
export const CLIENT_SLICE_MS = TICK_MS / 20;
/** Requests wait for an election, so that a node stays ready for this long without leaders. */
export const LEADERLESS_MS = 3_000;
/** A node that was unfit to lead must be healthy for this long before it gets its groups back (R8). */
export const PROBATION_MS = 30_000;
/** The interval at which a link sends a keep-alive, and checks the time. */
export const KEEP_ALIVE_MS = 250;
/** A peer that has sent nothing for this long counts as silent, and requests to it fail. */
export const LINK_SILENCE_MS = 1_000;
/** The timeout for a suspect link. After a longer cut, a new connection works sooner than TCP's next retransmission on the old one. */
export const SUSPECT_LINK_TIMEOUT_MS = 2_000;
/** After this long without data, any connection to a peer is closed, since it may be half open. */
export const LINK_TIMEOUT_MS = 5_000;
/** The interval of the keep-alives on a quiet link (R13). They find only the faults of this one link, since lookouts report all others. */
export const QUIET_KEEP_ALIVE_MS = 4 * LINK_TIMEOUT_MS;

// One attempt of a router.

/** A leader answers `locked` after this time. The router asks again, and a transaction keeps its place by its age. */
export const LOCK_QUEUE_MS = 1_000;
/** A leader refuses a write that has waited this long for its turn. */
export const WRITE_QUEUE_MS = 1_500;
/** The timeout of one attempt. It matters only for a node that is connected but does not answer. */
export const ATTEMPT_MS = 3_000;

// One request of a client.

/** The timeout that docs/clients.md recommends. A client that times out connects again, which costs as much as dozens of requests. */
export const CLIENT_TIMEOUT_MS = 3_500;
/** A refusal is sent within this time after its request was read. The rest of the client's timeout is left for sockets and the network. */
export const REFUSAL_MS = CLIENT_TIMEOUT_MS - 1_000;
/** A page that spans many shards ends with its next item after this time, so that it reaches the client before its timeout (D5). */
export const PAGE_MS = CLIENT_TIMEOUT_MS / 2;
/** A client that has closed its connection counts as gone only when its request is this old. By then it is known whether it still reads (S11). */
export const HALF_CLOSE_MS = 2 * TICK_MS;
/** A write waits this long for items that transactions have locked. Then the client learns of the conflict (T6). */
export const LOCK_TIMEOUT_MS = 5_000;
/** A write is sent again for this long while its leader has no room for it, as in a burst (H6) or before a flush (Y5). */
export const WRITE_STALL_TIMEOUT_MS = 5_500;
/** The longest pause between these attempts. */
export const WRITE_STALL_PAUSE_MS = WRITE_QUEUE_MS / 3;
/** The timeout of a request in the router, with all of its attempts. It begins after admission. The client gets a retryable error. */
export const REQUEST_TIMEOUT_MS = 8_000;
/** No attempt that may be a retry waits longer for its admission, since it must find the response of an earlier one (S1). */
export const ADMISSION_WAIT_MS = 8_000;
/** No other request waits longer. A first attempt only has to reach its group while the response of a later one is remembered. */
export const BURST_WAIT_MS = 30_000;
/** A process that has missed more than this may have requests whose clients have long since retried elsewhere (S9). */
export const FENCE_MS = REQUEST_TIMEOUT_MS;
/** How long after its arrival a retry may still take effect: it waits in a frozen node's socket, in admission, and for its group. */
export const TRANSIT_MS = FENCE_MS + ADMISSION_WAIT_MS + REQUEST_TIMEOUT_MS;
/** The same for a first attempt. */
export const FIRST_TRANSIT_MS = FENCE_MS + BURST_WAIT_MS + REQUEST_TIMEOUT_MS;
/** All attempts at a row of a bulk put begin within this time, also those of different leaders. */
export const ROW_GRANT_MS = 40_000;
/**
 * The timeout of the tools for one attempt. Admission and router together may take longer, so that an attempt which has timed out may
 * still take effect. Its retry is safe, since it has the same invocation id (S1, S8).
 */
export const TOOL_TIMEOUT_MS = 12_000;

/** Each node calls this when it starts. It is a function so that the bundle for clients leaves it out. */
export function assertDeadlineOrder(): void {
  invariant(3 * HEARTBEAT_TICKS < ELECTION_TICKS, 'two lost heartbeats must cause no election');
  invariant(2 * ELECTION_TIMEOUT_MS < LEADERLESS_MS, 'one election must leave a node ready');
  invariant(3 * KEEP_ALIVE_MS < LINK_SILENCE_MS, 'an idle peer must not count as silent');
  invariant(
    LINK_SILENCE_MS < SUSPECT_LINK_TIMEOUT_MS && SUSPECT_LINK_TIMEOUT_MS < LINK_TIMEOUT_MS,
    'a silent peer must have time to recover on its connection',
  );
  invariant(LINK_SILENCE_MS < ATTEMPT_MS, 'an attempt at a dead node must fail before its timeout');
  invariant(LINK_TIMEOUT_MS < FENCE_MS, 'a freeze that needs the fence must end in a new hello');
  invariant(
    Math.max(LOCK_QUEUE_MS, WRITE_QUEUE_MS) < ATTEMPT_MS,
    'a refusal must arrive before its attempt times out, or its outcome is unknown',
  );
  invariant(
    ATTEMPT_MS + LEADERLESS_MS < REQUEST_TIMEOUT_MS,
    'a request must outlast a lost attempt and an election',
  );
  invariant(
    LOCK_TIMEOUT_MS + LOCK_QUEUE_MS < REQUEST_TIMEOUT_MS,
    'a conflict must be reported before its request times out',
  );
  invariant(
    WRITE_STALL_TIMEOUT_MS + WRITE_STALL_PAUSE_MS + WRITE_QUEUE_MS < REQUEST_TIMEOUT_MS,
    'a stalled write must be throttled before its request times out',
  );
  invariant(
    HALF_CLOSE_MS < WRITE_STALL_PAUSE_MS / 2,
    'a refused write of a client that has left must not be sent again',
  );
  invariant(REQUEST_TIMEOUT_MS < TOOL_TIMEOUT_MS, 'a tool must see the error of the router');
}
