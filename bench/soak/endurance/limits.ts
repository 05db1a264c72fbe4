/** The sizes that the nodes are configured with, and that the verdicts refer to. */

export const MIB = 2 ** 20;
/** The memory of a node, its page cache included. */
export const MACHINE_MIB = 1024;
/** The manual leaves half of a container's memory to the page cache. */
export const MEMORY_LIMIT_MIB = MACHINE_MIB / 2;
/** Both are small, so that their trimming begins within minutes. */
export const STREAM_MIB = 32;
export const AUDIT_MIB = 16;
