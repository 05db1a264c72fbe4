import { ITEM_COST_BYTES } from '../../../base/budgets/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import { REQUEST_TIMEOUT_MS } from '../../../base/timing/index.ts';
import type { Table } from '../../../state/controller/index.ts';
import {
  type Base,
  chainsOf,
  joinedRun,
  type KeyVersion,
  type Run,
  RunWriter,
} from '../../backups/index.ts';
import type { ReportedSegment } from '../../node/index.ts';
import type { JobContext } from '../job-context.ts';
import {
  type DrainResult,
  drainJournals,
  type ReadBudget,
  RUN_BYTES,
  unarchivedCount,
} from './journal-drain.ts';
import { STALLED_MS } from './store-waits.ts';
import { allEnded, type Destination, type TaskDispatcher } from './task-dispatcher.ts';

/** The records of a table are cut into pieces of at least this share of a data file. */
const PIECE_SHARE = 1 / 4;
/** Until a round has read some records of a table, they count as large as the items of its base, and at least as this. */
const RECORD_BYTES = 1024;
/** The cost of the request for a segment. */
const SEGMENT_BYTES = 10 * ITEM_COST_BYTES;
/** The maximum number of segments in one task, which is one message. */
const SEGMENTS_MAX = 1_024;

export type DrainedRuns = DrainResult & { readonly runs: readonly Run[] };

/**
 * On the controller's leader: moves the records of a table to the store. If they are many, each node gets the segments of some neighbouring
 * shards, and the pieces are joined.
 */
export class SharedDrain {
  readonly #context: JobContext;
  readonly #dispatcher: TaskDispatcher;
  /** The mean size of the records that were read last, by the ids of the archives. Groups report only their number. */
  readonly #recordBytes = new Map<number, number>();

  constructor(context: JobContext, dispatcher: TaskDispatcher) {
    this.#context = context;
    this.#dispatcher = dispatcher;
  }

  /** The number of nodes that can share the work. */
  get nodes(): number {
    return this.#dispatcher.nodes;
  }

  keepOnly(archives: ReadonlyMap<number, unknown>): void {
    for (const id of this.#recordBytes.keys()) if (!archives.has(id)) this.#recordBytes.delete(id);
  }

  /** `shards` is empty for a table that is deleted. */
  async drain(
    archive: number,
    segments: readonly ReportedSegment[],
    { shards, base }: { readonly shards: Table['shards']; readonly base: Base | undefined },
    allowance: ReadBudget,
    destination: Destination,
  ): Promise<DrainedRuns> {
    const itemBytes = base?.items ? base.bytes / base.items : 0;
    const recordBytes = this.#recordBytes.get(archive) ?? Math.max(RECORD_BYTES, itemBytes);
    const sizeOf = (one: ReportedSegment) => SEGMENT_BYTES + recordBytes * unarchivedCount(one);
    const total = segments.reduce((sum, one) => sum + sizeOf(one), 0);
    const bytes = Math.max(0, Math.min(total, allowance.bytes));
    const { backupFileBytes } = this.#context.thresholds;
    const count = Math.min(this.nodes, Math.floor(bytes / (PIECE_SHARE * backupFileBytes)));
    const drained = await (this.#dispatcher.shares(bytes)
      ? this.#together(
          splitBySize(inOrderOf(shards, segments), sizeOf, total / Math.max(1, count)),
          sizeOf,
          allowance,
          destination,
        )
      : this.#alone(segments, allowance, destination));
    if (drained.records > 0) this.#recordBytes.set(archive, drained.bytes / drained.records);
    return drained;
  }

  async #alone(
    segments: readonly ReportedSegment[],
    allowance: ReadBudget,
    { folder, newOwner }: Destination,
  ): Promise<DrainedRuns> {
    const context = this.#context;
    const runs: Run[] = [];
    const write = async (records: readonly KeyVersion[]) => {
      const writer = new RunWriter(folder, newOwner('run'), context.thresholds.backupFileBytes);
      await writer.add(records);
      runs.push(await writer.run());
    };
    const drain = () => drainJournals(context, segments, write, allowance);
    return { ...(await this.#dispatcher.worker.inTurn(drain)), runs };
  }

  async #together(
    pieces: readonly (readonly ReportedSegment[])[],
    sizeOf: (segment: ReportedSegment) => number,
    allowance: ReadBudget,
    destination: Destination,
  ): Promise<DrainedRuns> {
    const { client, thresholds } = this.#context;
    const granted = allowance.bytes / pieces.length;
    const drainPiece = async (segments: readonly ReportedSegment[]) => {
      const size = segments.reduce((sum, one) => sum + sizeOf(one), 0);
      const bytes = Math.min(granted, size);
      const { group } = segments.reduce((a, b) => (sizeOf(b) > sizeOf(a) ? b : a));
      const assignment = {
        task: { kind: 'drain', segments, allowance: granted } as const,
        bytes,
        preferred: client.cluster.leaderOf(group) ?? client.leaders.lastHeard(group),
        // A group may be silent, which is no fault of the node.
        timeoutMs: REQUEST_TIMEOUT_MS + STALLED_MS + (thresholds.archiveMs * bytes) / RUN_BYTES,
      };
      // Other tables must not count on these bytes, and a round that fails has used them.
      allowance.bytes -= bytes;
      const { pieces: written, drained } = await this.#dispatcher.run(assignment, destination);
      invariant(drained !== undefined, 'the receipt of a drain has no positions');
      allowance.bytes += bytes - drained.bytes;
      return { ...drained, written };
    };
    const tasks: ReturnType<typeof drainPiece>[] = [];
    for (const segments of pieces) {
      const task = drainPiece(segments);
      task.catch(() => {});
      tasks.push(task);
      await client.nextTurn();
    }
    const all = await allEnded(tasks);
    const { folder, newOwner } = destination;
    const runs: Run[] = [];
    for (const chain of chainsOf(all.flatMap(({ written }) => written)))
      runs.push(await joinedRun(folder, newOwner('run'), chain));
    return {
      runs,
      positions: all.flatMap(({ positions }) => positions),
      lostUpTo: all.reduce((highest, { lostUpTo }) => Math.max(highest, lostUpTo), 0),
      silent: all.find(({ silent }) => silent !== undefined)?.silent,
      isCutShort: all.some(({ isCutShort }) => isCutShort),
      records: all.reduce((sum, { records }) => sum + records, 0),
      bytes: all.reduce((sum, { bytes }) => sum + bytes, 0),
    };
  }
}

/** The segments in the order of their shards' hashes. Those of shards that have ended come last. */
function inOrderOf(shards: Table['shards'], segments: readonly ReportedSegment[]) {
  const places = new Map(segments.map(({ segment }) => [segment.shard, shards.length]));
  for (const [place, { id }] of shards.entries()) if (places.has(id)) places.set(id, place);
  const placeOf = ({ segment }: ReportedSegment) => places.get(segment.shard) ?? 0;
  return segments.toSorted((a, b) => placeOf(a) - placeOf(b));
}

/** Cuts the list into pieces of about `bytes`. A segment belongs to the piece in which its middle lies. */
function splitBySize(
  segments: readonly ReportedSegment[],
  sizeOf: (segment: ReportedSegment) => number,
  bytes: number,
): ReportedSegment[][] {
  const pieces: ReportedSegment[][] = [];
  let [before, last] = [0, -1];
  for (const segment of segments) {
    const number = Math.floor((before + sizeOf(segment) / 2) / bytes);
    const piece = pieces.at(-1);
    if (piece && number === last && piece.length < SEGMENTS_MAX) piece.push(segment);
    else pieces.push([segment]);
    [before, last] = [before + sizeOf(segment), number];
  }
  return pieces;
}
