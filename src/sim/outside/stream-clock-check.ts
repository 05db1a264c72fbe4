import { CLOCK_SKEW_MS } from '../../base/ports/index.ts';
import { lookupOf } from '../../state/controller/index.ts';
import { definitionFor } from '../backups/ledger.ts';
import { isDone, type Requests } from '../clients/requests.ts';
import { InvariantError } from '../invariants/raft-invariants.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';

interface Witness {
  readonly arn: string;
  /** The true time before its record was written. */
  readonly time: number;
}

/** Streams that each get their first record while a clock is wrong. It must be kept, and must not be dated too early (Y5). */
export class StreamClockCheck {
  readonly #world: World;
  readonly #requests: Requests;
  readonly #random: SimRandom;
  #all: Witness[] = [];
  #tables = 0;

  constructor(world: World, requests: Requests, random: SimRandom) {
    this.#world = world;
    this.#requests = requests;
    this.#random = random;
  }

  async add(): Promise<void> {
    const TableName = `witness-${++this.#tables}`;
    const StreamSpecification = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' };
    await this.#requests.call(
      'CreateTable',
      { ...definitionFor(TableName), StreamSpecification },
      this.#random,
    );
    await this.#requests.sleep(1_000);
    if (lookupOf(this.#world.map?.tables ?? []).named(TableName)?.status !== 'ACTIVE') return;
    const time = this.#world.time.wall;
    const put = await this.#requests.call(
      'PutItem',
      { TableName, Item: { pk: { S: 'a' } } },
      this.#random,
    );
    if (!isDone(put)) return;
    const { Table } = await this.#ask<{ Table: { LatestStreamArn: string } }>('DescribeTable', {
      TableName,
    });
    this.#all.push({ arn: Table.LatestStreamArn, time });
  }

  /** Their records may be gone from now on, since all clocks are wrong or the directories are rolled back. */
  forget(): void {
    this.#all = [];
  }

  /** Resolves with the number of records that were checked. */
  async check(): Promise<number> {
    for (const { arn: StreamArn, time } of this.#all) {
      const dates: number[] = [];
      const { StreamDescription } = await this.#ask<{
        StreamDescription: { Shards: { ShardId: string }[] };
      }>('DescribeStream', { StreamArn });
      for (const { ShardId } of StreamDescription.Shards) {
        const from = await this.#ask<object>('GetShardIterator', {
          StreamArn,
          ShardId,
          ShardIteratorType: 'TRIM_HORIZON',
        });
        const { Records } = await this.#ask<{
          Records: { dynamodb: { ApproximateCreationDateTime: number } }[];
        }>('GetRecords', from);
        dates.push(...Records.map(({ dynamodb }) => 1000 * dynamodb.ApproximateCreationDateTime));
      }
      if (!dates.some((date) => date >= time - CLOCK_SKEW_MS))
        throw new InvariantError(
          `[Y5] a record of the time ${time} in ${StreamArn} is ${dates.length > 0 ? `dated ${dates.join()}` : 'gone'}`,
        );
    }
    return this.#all.length;
  }

  #ask<Body>(operation: string, parameters: object): Promise<Body> {
    return this.#requests.bodyOf(operation, parameters, this.#random);
  }
}
