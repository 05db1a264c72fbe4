// The timing and the message sizes with which every replica runs Raft, apart from the timeouts in base/timing/.

import { ELECTION_TICKS } from '../../base/timing/index.ts';

/** For this long after a start, a preferred leader does not wait for its election timeout. Its peers may start a little later. */
export const EARLY_CAMPAIGN_TICKS = 3 * ELECTION_TICKS;
/** A group that has had nothing to do for a second sleeps. Waking it costs a few messages. */
export const QUIESCE_TICKS = 10;

/**
 * The maximum size of one append, and of all appends in flight to a follower. Encoding and decoding a message delays clients on
 * the node, so appends are small. A window of 2 MiB is still enough for all but very long connections.
 */
export const APPEND_BYTES_MAX = 256 * 1024;
export const INFLIGHT_BYTES_MAX = 2 * 1024 * 1024;
/** All appends in flight may arrive in one turn and are then one write to the log, which must fit into a segment. */
export const INFLIGHT_PER_SEGMENT = 1 / 4;
