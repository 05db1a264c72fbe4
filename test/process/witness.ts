import { expect } from 'vitest';
import { RebuiltTable, StreamFollower } from '../../src/sim/index.ts';
import { itemsOf } from '../fixtures/kept.ts';
import { ask, type Item } from '../fixtures/writer.ts';
import { inCanonicalOrder } from '../support/unordered.ts';
import { type ClusterNode, until } from './processes.ts';
import { askingOf, untilRestorable } from './recorded.ts';
import { type SdkClients, TABLE } from './rolling.ts';

const TableName = TABLE;
/** The reader never rests, but a test that has hung must end. */
const READING_MS_MAX = 600_000;

/** Reads the stream of the table of `SdkClients` while nodes are replaced, and remembers times to which its archive must restore. */
export class Witness {
  readonly #nodes: readonly ClusterNode[];
  readonly #node: ClusterNode;
  readonly #follower: StreamFollower;
  readonly #rebuilt = new RebuiltTable(['pk']);
  readonly #marks: { name: string; time: number; items: readonly Item[] }[] = [];
  /** Resolves with what the reader has thrown. */
  readonly #reading: Promise<unknown>;
  #rounds = 0;
  #isStopped = false;

  private constructor(nodes: readonly ClusterNode[], stream: string) {
    this.#nodes = nodes;
    this.#node = nodes[0] as ClusterNode;
    this.#follower = new StreamFollower(stream, (record) => this.#rebuilt.take(record));
    const isOver = () => this.#round().then(() => this.#isStopped);
    this.#reading = until('the reader is stopped', isOver, READING_MS_MAX).catch((error) => error);
  }

  /** Gives the empty table a stream and an archive. */
  static async start(nodes: readonly ClusterNode[]): Promise<Witness> {
    const node = nodes[0] as ClusterNode;
    const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true };
    await ask(node, 'UpdateContinuousBackups', { TableName, PointInTimeRecoverySpecification });
    const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' };
    const { body } = await ask(node, 'UpdateTable', { TableName, StreamSpecification });
    const { LatestStreamArn } = body['TableDescription'] as { LatestStreamArn: string };
    const witness = new Witness(nodes, LatestStreamArn);
    await until('the stream is enabled', () => witness.#follower.status === 'ENABLED');
    return witness;
  }

  /** Remembers the present time and items. */
  mark(name: string, clients: SdkClients): Promise<void> {
    return clients.paused(async () => {
      // The time is between two scans, and so some milliseconds away from every write.
      const items = await itemsOf(this.#node, TableName);
      this.#marks.push({ name, time: Date.now(), items });
      expect(await itemsOf(this.#node, TableName)).toEqual(items);
    });
  }

  /** The clients must have stopped. The reader has got one record for each of their writes, in the order of each item. */
  async checkStream(clients: SdkClients): Promise<void> {
    await this.stop();
    expect(await this.#reading).toBeUndefined();
    await until('all records are read', async () => {
      await this.#round();
      return this.#rebuilt.records >= clients.acknowledged.size;
    });
    expect(this.#follower.hasGaps).toBe(false);
    expect(this.#rebuilt.faults).toEqual([]);
    expect(this.#rebuilt.records).toBe(clients.acknowledged.size);
    expect(this.#rebuilt.differences(await itemsOf(this.#node, TableName))).toEqual([]);
  }

  /** A restore to each remembered time has exactly the items of that time. */
  async checkRestores(): Promise<void> {
    const node = this.#node;
    const checks = this.#marks.map(async ({ name, time, items }) => {
      await untilRestorable(node, TableName, time);
      const TargetTableName = `${TableName}-${name}`;
      const request = { SourceTableName: TableName, TargetTableName, RestoreDateTime: time / 1000 };
      await ask(node, 'RestoreTableToPointInTime', request);
      await until(`${TargetTableName} is active`, async () => {
        const { body } = await ask(node, 'DescribeTable', { TableName: TargetTableName });
        return (body['Table'] as { TableStatus: string }).TableStatus === 'ACTIVE';
      });
      expect(inCanonicalOrder(await itemsOf(node, TargetTableName)), name).toEqual(
        inCanonicalOrder(items),
      );
    });
    await Promise.all(checks);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#reading;
  }

  /** The nodes are asked in turn, so that each build gets the iterators of the other. */
  #round(): Promise<boolean> {
    const node = this.#nodes[this.#rounds++ % this.#nodes.length] as ClusterNode;
    return this.#follower.round(askingOf(node));
  }
}
