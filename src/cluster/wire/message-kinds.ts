// The first byte of each message in a frame. These values are part of the wire format.

export const HELLO = 1;
export const REFUSAL = 2;
export const RAFT = 3;
export const HEARTBEATS = 4;
export const HEARTBEAT_RESPONSES = 5;
export const REQUEST = 6;
export const REPLY = 7;
export const HEALTH = 8;
/** The progress of the sender's log. It is sent only to peers whose hello has `progress`. Older builds would reject it as malformed. */
export const POSITION = 9;
/** The state of the sender's disk. It is sent only to peers whose hello has `levels`, for the same reason. */
export const DISK_STATE = 10;
/** The size that a group's records for archives and regions may have on the sender's disk. It is sent only to peers that know the feature `journal-room`. */
export const JOURNAL_ROOM = 11;
/** See link-probe.ts. It is sent only if both sides know the feature `link-probes`. */
export const PROBE = 12;
/** Whether the sender is sick. It is sent only to peers that know the feature `sickness-reports`. */
export const SICKNESS = 13;
/** Whether the sender is recovering or stopping. It is sent only to peers that know the feature `standings`. */
export const STANDING = 14;
/** See pace.ts. It is sent only if both sides know the feature `quiet-links`. */
export const PACE = 15;
/** The nodes from which a lookout misses keep-alives (quiet-links.ts). It is sent under the same condition. */
export const OVERDUE = 16;
/** The streams that have used up their share of the sender's disk. It is sent only to peers that know the feature `full-streams`. */
export const FULL_STREAMS = 17;
