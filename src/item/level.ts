/**
 * A level names the formats that all nodes of a cluster can read, and the rules by which replicas apply an entry (V3). The level of a
 * group is part of its state and is raised by an entry in its log. Replicas of different builds therefore apply the same entry in the
 * same way.
 *
 * 1. The first released build.
 * 2. Shards are checked for overlaps when they come (K6). What SDKs may send again is remembered for longer, and a first attempt is
 *    a new request (S1). There are indexes and transactions.
 * 3. The map has access keys and the policies of tables. A retry token counts only for its own table and partition (Z3).
 */
export type Level = number;

export const FIRST_LEVEL: Level = 1;
export const NEWEST_LEVEL: Level = 3;
