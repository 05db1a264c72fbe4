// The first byte of each message in a frame. These values are part of the wire format.

export const HELLO = 1;
export const REFUSAL = 2;
export const RAFT = 3;
export const HEARTBEATS = 4;
export const HEARTBEAT_RESPONSES = 5;
export const REQUEST = 6;
export const REPLY = 7;
export const HEALTH = 8;
/** The progress of the sender's log. */
export const POSITION = 9;
/** The state of the sender's disk. */
export const DISK_STATE = 10;
/** The size that a group's records for archives and regions may have on the sender's disk. */
export const JOURNAL_ROOM = 11;
/** See link-probe.ts. */
export const PROBE = 12;
/** Whether the sender is sick. */
export const SICKNESS = 13;
/** Whether the sender is recovering or stopping. */
export const STANDING = 14;
/** See pace.ts. */
export const PACE = 15;
/** The nodes from which a lookout misses keep-alives (quiet-links.ts). */
export const OVERDUE = 16;
/** The streams for whose records the sender's disk has no more room. */
export const FULL_STREAMS = 17;
