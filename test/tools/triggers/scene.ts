import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { expect, onTestFinished } from 'vitest';
import type { ClusterStatus } from '../../../src/cluster/node/index.ts';
import {
  type Cluster,
  type StreamRecord,
  startTrigger,
  type TriggerOptions,
} from '../../../src/index.ts';

export const POLL = { interval: 20 };

export function definitionOf(TableName: string) {
  return {
    TableName,
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' as const }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' as const }],
    BillingMode: 'PAY_PER_REQUEST' as const,
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' as const },
  };
}

/** The attribute `n` of a record's new image. */
export function numberIn({ dynamodb }: StreamRecord): number {
  return Number(dynamodb.NewImage?.['n']?.N);
}

let tables = 0;

/** A new table with a stream, for one test. */
export class Scene {
  readonly table = `orders-${++tables}`;
  readonly client: DynamoDB;
  readonly notices: string[] = [];
  readonly cluster: Cluster;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.client = new DynamoDB(cluster.clientConfig);
    onTestFinished(() => this.client.destroy());
  }

  static async on(cluster: Cluster): Promise<Scene> {
    const scene = new Scene(cluster);
    const definition = definitionOf(scene.table);
    if (cluster.nodes.length === 1) await scene.client.createTable(definition);
    else {
      // A table that is created with its stream would have one shard, and not one for each node.
      const { StreamSpecification, ...bare } = definition;
      await scene.client.createTable(bare);
      await scene.client.updateTable({ TableName: scene.table, StreamSpecification });
    }
    return scene;
  }

  /** Writes these numbers to one item, so that their records are in one shard. */
  async write(numbers: readonly number[], id = 'a'): Promise<void> {
    for (const n of numbers)
      await this.client.putItem({
        TableName: this.table,
        Item: { id: { S: id }, n: { N: `${n}` } },
      });
  }

  /** Starts a trigger, and lists the numbers of each batch before the handler gets it. */
  async trigger({ handler, ...options }: Partial<TriggerOptions> = {}) {
    const batches: number[][] = [];
    const trigger = await startTrigger({
      ...this.cluster.clientConfig,
      table: this.table,
      notice: (message) => this.notices.push(message),
      handler(event, context, ...callback) {
        batches.push(event.Records.map(numberIn));
        return handler?.(event, context, ...callback);
      },
      ...options,
    });
    onTestFinished(trigger.stop);
    return { ...trigger, batches };
  }

  async shards() {
    const response = await fetch(`${this.cluster.endpoints[0]}/_flotilla/status`);
    const { tables } = (await response.json()) as ClusterStatus;
    return tables.find(({ name }) => name === this.table)?.shards ?? [];
  }

  /** Sends an operator's command, and waits until the table's shards are at rest again. */
  async command(command: object): Promise<void> {
    const response = await fetch(`${this.cluster.endpoints[0]}/_flotilla/commands`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(command),
    });
    expect(await response.json()).toMatchObject({ outcome: 'done' });
    const isAtRest = async () =>
      (await this.shards()).every(({ movingTo, becomes }) => movingTo === 0 && becomes === '');
    await expect.poll(isAtRest, POLL).toBe(true);
  }
}
