import { type Buggify, NEVER } from '../../../base/ports/index.ts';
import { returnsItem } from '../../../state/item/index.ts';
import {
  type DataMachine,
  type GroupReply,
  indexBehind,
  type WrittenItem,
} from '../../../state/store/index.ts';
import type { DataReplica } from '../hosting/replicas.ts';

const MIB = 1024 * 1024;

/** The limits on one table's backlog for its global indexes in a group, in changes and in bytes. These bound an index's lag. */
const CHANGES_MAX = 50_000;
const PENDING_BYTES_MAX = 64 * MIB;
/** A table whose outbox is smaller than this is not throttled for the node's total backlog. */
const OUTBOX_BYTES_MIN = 64 * 1024;
/** Indexes store up to four bytes for each pending byte, and the groups of other nodes have as much pending again. */
const SPACE_PER_PENDING_BYTE = 8;
/** Deletes are how a table gets out of a full disk, in which its indexes wait. They are refused only at this multiple of the limits. */
const DELETES_FACTOR = 2;

/**
 * Thresholds for the size of a group's responses in memory. Above the first, writes that return items are refused for tables that
 * hold at least the minimum. Above the second, they are refused for every table with large responses. The state machine refuses
 * every write at 64 MiB, of which the index of retry tokens may take half.
 */
const UNRELEASED_BYTES_SOFT = 16 * MIB;
const UNRELEASED_BYTES_HARD = 24 * MIB;
const UNRELEASED_BYTES_MIN = MIB;
/** The bytes by which a shard's responses on disk may exceed the ordinary size. DynamoDB writes 1 MB a second to a partition. */
const EXCESS_BYTES_PER_SHARD = 128 * MIB;
/** The responses of all tables may take this fraction of the free space, and those of each table the minimum. */
const RETAINED_SHARE = 1 / 8;
const RETAINED_BYTES_MIN = 4 * MIB;

export interface BacklogOptions {
  /** All data replicas of the node. Followers count, since they hold what their leaders have admitted. */
  readonly replicas: () => Iterable<Pick<DataReplica, 'machine'>>;
  /** The free space of the node's disk beyond its reserve. */
  readonly spareBytes: () => number;
  /** The memory of the node for the outboxes of all groups, and for their unreleased responses. */
  readonly outboxBytes: number;
  readonly responseBytes: number;
  readonly buggify?: Buggify;
}

/**
 * Backpressure for what a write leaves behind: changes for global indexes (I6), and stored responses (S1). The table that has caused a backlog
 * is throttled, and other tables are not (Q1). A leader decides this alone, before it proposes, so the limits may differ between nodes.
 */
export class Backlogs {
  readonly #options: BacklogOptions;

  constructor(options: BacklogOptions) {
    this.#options = options;
  }

  /** The refusal of a command that writes these items; undefined if their tables are not throttled. */
  refusal(held: DataReplica, items: readonly WrittenItem[]): GroupReply | undefined {
    const { machine, replica } = held;
    for (const item of items) {
      if (item.globalIndexes > 0 && this.#isOutboxFull(machine, item)) {
        const index = machine.query(indexBehind(item.table), replica.state);
        if (index !== undefined) return { kind: 'index-behind', index };
      }
      if (returnsItem(item.action) && this.#areResponsesFull(machine, item.table)) {
        return { kind: 'overloaded', reason: 'stored-responses' };
      }
    }
    return undefined;
  }

  #isOutboxFull({ outbox }: DataMachine, { table, action }: WrittenItem): boolean {
    const { outboxBytes, spareBytes, buggify = NEVER } = this.#options;
    if (action.kind === 'check' || action.kind === 'get') return false;
    const { changes, memoryBytes, owedBytes } = outbox.sizeOf(table);
    if (changes === 0) return false;
    if (buggify('node: a global index is behind')) return true;
    const factor = action.kind === 'delete' ? DELETES_FACTOR : 1;
    if (changes >= factor * CHANGES_MAX) return true;
    const isLarge = memoryBytes >= OUTBOX_BYTES_MIN;
    if (isLarge && this.#sum((one) => one.outbox.size.memoryBytes) >= factor * outboxBytes)
      return true;
    if (action.kind === 'delete' || owedBytes < OUTBOX_BYTES_MIN) return false;
    if (owedBytes >= PENDING_BYTES_MAX) return true;
    return SPACE_PER_PENDING_BYTE * this.#sum((one) => one.outbox.size.owedBytes) >= spareBytes();
  }

  #areResponsesFull(machine: DataMachine, table: number): boolean {
    const { responseBytes, spareBytes } = this.#options;
    const { responses } = machine;
    const { unreleasedBytes, retainedBytes, excessBytes } = responses.sizesOf(table);
    if (unreleasedBytes > 0 && responses.unreleasedBytes >= UNRELEASED_BYTES_HARD) return true;
    if (unreleasedBytes >= UNRELEASED_BYTES_MIN) {
      if (responses.unreleasedBytes >= UNRELEASED_BYTES_SOFT) return true;
      if (this.#sum((one) => one.responses.unreleasedBytes) >= responseBytes) return true;
    }
    if (retainedBytes < RETAINED_BYTES_MIN) return false;
    if (this.#sum((one) => one.responses.retainedBytes) >= RETAINED_SHARE * spareBytes())
      return true;
    if (excessBytes < EXCESS_BYTES_PER_SHARD) return false;
    return excessBytes >= EXCESS_BYTES_PER_SHARD * [...machine.shards(table)].length;
  }

  #sum(sizeOf: (machine: DataMachine) => number): number {
    let sum = 0;
    for (const { machine } of this.#options.replicas()) sum += sizeOf(machine);
    return sum;
  }
}
