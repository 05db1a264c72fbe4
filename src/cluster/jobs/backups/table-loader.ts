import { Semaphore } from '../../../base/budgets/index.ts';
import { MissingKeyError } from '../../../base/ports/index.ts';
import type { HashRange, ShardId, Table, TableId } from '../../../state/controller/index.ts';
import { lookupOf, missingIn, recordWith } from '../../../state/controller/index.ts';
import type { LoadItemsCommand } from '../../../state/store/index.ts';
import { encodeCommand } from '../../../state/store/index.ts';
import type { KeyVersion } from '../../backup/index.ts';
import { DamagedError, hashOf, itemsFrom, withoutTable, withTable } from '../../backup/index.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';
import { servedHere, shardsServedHere } from '../served-shard.ts';
import { isConfigured } from '../shard-steps.ts';

/** A node loads so many shards at a time. Each has one file of the base in memory, and a bounded part of the runs. */
const SHARDS_MAX = 2;
/** One entry of the log has so many items or bytes. Applying it takes some milliseconds. */
const BATCH_ITEMS = 400;
const BATCH_BYTES = 256 * 1024;
/** Each item costs as much as so many bytes, in addition to its size. */
const ITEM_BYTES = 100;
const CHECKPOINT_MS = 5_000;
const PAUSE_MS = 100;

type Batch = LoadItemsCommand['items'];

/**
 * Fills the shards that this node leads of the tables that are being restored or imported (P7). The controller keeps the ranges of hashes that are done,
 * and any leader of any shard continues with the rest. An item that is loaded twice does no harm.
 */
export class TableLoader {
  readonly #node: LocalNode;
  readonly #context: JobContext;
  readonly #turns = new Semaphore(SHARDS_MAX);

  constructor(node: LocalNode, context: JobContext) {
    this.#node = node;
    this.#context = context;
  }

  run(changed?: readonly Table[]): void {
    const { backups, tables } = this.#node.map;
    if (!backups) return;
    for (const { id, restore } of changed ?? lookupOf(tables).changing()) {
      for (const shard of restore?.source ? shardsServedHere(this.#node, id) : []) {
        if (missingIn(shard, restore?.loaded ?? []))
          this.#context.runner.begin(shard.id, () => this.#loadShard(id, shard.id));
      }
    }
  }

  async #loadShard(table: TableId, shard: ShardId): Promise<void> {
    try {
      for (;;) {
        const isDone = await this.#turns.run(() => this.#loadRange(table, shard));
        if (isDone === undefined) return;
        if (!isDone) await this.#context.runner.pause(PAUSE_MS);
      }
    } catch (error) {
      if (!(error instanceof DamagedError || error instanceof MissingKeyError)) throw error;
      const { map, clusterClock } = this.#node;
      const { spec, restore, origin } = recordWith(map.tables, table) ?? {};
      if (!restore) return;
      this.#context.warn(
        `the ${origin ? 'restore' : 'import'} of table ${spec?.name} has failed, and the table is deleted: ${error.message}`,
      );
      await this.#context.controller.command({
        kind: 'restore-failed',
        table,
        reason: error.message,
        time: clusterClock.now(),
      });
    }
  }

  /** Resolves with false if it has not come to the end of the range, and with undefined if there is nothing to do here. */
  async #loadRange(id: TableId, shardId: ShardId): Promise<boolean | undefined> {
    const { client, controller, backups, clock, runner } = this.#context;
    const served = servedHere(this.#node, shardId);
    if (!served) return undefined;
    const { group, shard } = served;
    // The table is CREATING in a map that is newer than this sequence, so that no client has written before it.
    let { sequence } = shard;
    const map = await client.refreshMap();
    if (!map) return false;
    const table = recordWith(map.tables, id);
    const range = table?.restore && missingIn(shard, table.restore.loaded);
    if (!table?.restore?.source || !range) return undefined;
    if (!isConfigured(group, table, shardId)) return false;

    const report = (done: HashRange) =>
      controller.command({
        kind: 'range-loaded',
        table: id,
        ...done,
        time: this.#node.clusterClock.now(),
      });
    const records = itemsFrom(backups.catalogue.access, table.restore.source, range);
    let checkpointAt = clock.monotonic() + CHECKPOINT_MS;
    // The next batch is read while this one is on its way through the log.
    let inFlight = Promise.resolve(true);
    let loadedBelow = range.hashStart;
    // Without this checkpoint, a shard whose batches are lost every few seconds would begin again and again.
    const interrupted = async () => {
      if (loadedBelow !== range.hashStart)
        await report({ hashStart: range.hashStart, hashEnd: loadedBelow });
      return false;
    };
    for await (const items of batchesOf(
      records,
      id,
      Math.min(BATCH_BYTES, group.commandBytesMax / 2),
    )) {
      if (!(await inFlight)) return interrupted();
      const [first] = items;
      if (first) loadedBelow = hashOf({ key: withoutTable(first.key) });
      if (loadedBelow !== range.hashStart && clock.monotonic() >= checkpointAt) {
        await report({ hashStart: range.hashStart, hashEnd: loadedBelow });
        checkpointAt = clock.monotonic() + CHECKPOINT_MS;
      }
      if (first)
        inFlight = this.#propose(id, {
          kind: 'load-items',
          shard: shardId,
          epoch: shard.epoch,
          sequence,
          items,
        });
      inFlight.catch(() => {});
      sequence += items.length;
      await runner.spend(
        'bulk',
        first ? items.reduce((sum, { json }) => sum + ITEM_BYTES + json.length, 0) : BATCH_BYTES,
      );
    }
    return (await inFlight) ? (await report(range)) !== undefined : interrupted();
  }

  /** Repeats a batch that was refused, as by a full disk, for as long as the shard is as the batch expects it. */
  async #propose(table: TableId, command: LoadItemsCommand): Promise<boolean> {
    for (;;) {
      const { group, shard } = servedHere(this.#node, command.shard) ?? {};
      const isExpected = shard?.epoch === command.epoch && shard.sequence === command.sequence;
      if (!group || !isExpected || !recordWith(this.#node.map.tables, table)?.restore) return false;
      if (await group.propose(encodeCommand(command))) return true;
      await this.#context.runner.pause(PAUSE_MS);
    }
  }
}

/** A batch is empty if much was read for it in vain. */
async function* batchesOf(
  records: AsyncIterable<readonly KeyVersion[]>,
  table: TableId,
  bytesMax: number,
): AsyncGenerator<Batch, void> {
  let batch: Batch[number][] = [];
  let bytes = 0;
  for await (const read of records) {
    let isFull = false;
    for (const { key, size, json } of read) {
      const more = key.length + json.length + 16;
      if (batch.length === BATCH_ITEMS || (batch.length > 0 && bytes + more > bytesMax)) {
        yield batch;
        [batch, bytes, isFull] = [[], 0, true];
      }
      batch.push({ key: withTable(table, key), size, json });
      bytes += more;
    }
    if (!isFull && read.length < BATCH_ITEMS / 4) yield [];
  }
  if (batch.length > 0) yield batch;
}
