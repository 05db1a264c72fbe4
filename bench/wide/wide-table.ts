import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { createTable, ITEMS, keyOf, put, TABLE, write } from '../growth/data.ts';
import type { Build, Run } from '../harness/run.ts';
import { each } from '../load/loops.ts';
import { Cluster, poll } from '../systems/cluster.ts';

export const NODES = 4;
export const GROUPS = 16;

type ShownShard = { readonly id: number; readonly group: number };

interface Backup {
  readonly BackupDetails: { readonly BackupArn: string; readonly BackupStatus: string };
}

/** Four real nodes with a table of few items and many shards, in 16 groups. */
export class WideTable {
  readonly cluster: Cluster;

  constructor(run: Run, build: Build) {
    const store = mkdtempSync(join(run.directory, 'store-'));
    this.cluster = new Cluster(build, run.directory, NODES, ['--backup-store', store]);
  }

  /** Starts the nodes, and makes a table that has one shard in each group. */
  async start(): Promise<void> {
    const { cluster } = this;
    await cluster.start();
    const names = cluster.nodes.map(({ name }) => name);
    const groups = Array.from({ length: GROUPS - NODES }, (_, i) => ({
      id: NODES + 1 + i,
      nodes: [0, 1, 2].map((k) => names[(i + k) % NODES]),
    }));
    await cluster.command({ kind: 'join', groups });
    await createTable(cluster, TABLE);
    await cluster.rest();
    await write(cluster, ITEMS, (i) => put(keyOf(i)));
    await this.growTo(GROUPS);
    for (const [at, { id }] of (await this.shards()).entries())
      await cluster.command({ kind: 'move-shard', shard: id, to: at + 1 });
    await cluster.rest();
  }

  async shards(): Promise<readonly ShownShard[]> {
    return (await this.cluster.status(`table=${TABLE}`)).tables[0]?.shards ?? [];
  }

  /** Splits all shards until the table has this many. */
  async growTo(count: number): Promise<void> {
    for (let shards = await this.shards(); shards.length < count; shards = await this.shards())
      await this.split(shards.slice(0, count - shards.length), 32);
  }

  async split(shards: readonly ShownShard[], atOnce: number): Promise<void> {
    await each(shards.length, atOnce, (i) =>
      this.cluster.command({ kind: 'split-shard', shard: shards[i]?.id }),
    );
    await this.cluster.rest();
  }

  /** Resolves with the ARN of a complete backup. */
  async backUp(): Promise<string> {
    const arn = await this.beginBackup();
    await this.untilComplete(arn);
    return arn;
  }

  async beginBackup(): Promise<string> {
    const request = { TableName: TABLE, BackupName: 'wide' };
    return (await this.cluster.client.ask<Backup>('CreateBackup', request)).BackupDetails.BackupArn;
  }

  untilComplete(BackupArn: string): Promise<void> {
    const isComplete = async () => {
      const { BackupDescription } = await this.cluster.client.ask<{ BackupDescription: Backup }>(
        'DescribeBackup',
        { BackupArn },
      );
      return BackupDescription.BackupDetails.BackupStatus === 'AVAILABLE';
    };
    return poll('the backup is complete', isComplete, 50);
  }
}
