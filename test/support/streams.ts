import { expect } from 'vitest';
import type { ApiRequest } from '../../src/api/dynamodb/index.ts';
import { utf8Text } from '../../src/base/bytes/index.ts';
import {
  type Ask,
  type Image,
  StreamFollower,
  type StreamRecord,
  type StreamShard,
  type World,
} from '../../src/sim/index.ts';
import { isShardAtRest, ROLLOVER_TAG, type Table } from '../../src/state/controller/index.ts';
import { mapOf } from './nodes.ts';
import { nodeOf, sendApi } from './world.ts';

export function streamOn(StreamViewType = 'NEW_AND_OLD_IMAGES') {
  return { StreamSpecification: { StreamEnabled: true, StreamViewType } };
}

export const ROLLING = { Tags: [{ Key: ROLLOVER_TAG, Value: '' }] };

export const STREAM_OFF = { StreamSpecification: { StreamEnabled: false } };

export function tableWithKey(TableName: string) {
  return {
    TableName,
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    BillingMode: 'PAY_PER_REQUEST',
  };
}

interface Described {
  readonly LatestStreamArn: string;
  readonly StreamSpecification?: object;
}

/** The members of all responses that tests of streams look at. */
export interface Body {
  readonly Table: Described;
  readonly TableDescription: Described;
  readonly Items: readonly Image[];
  readonly Streams: readonly { readonly StreamArn: string }[];
  readonly LastEvaluatedStreamArn?: string;
  readonly StreamDescription: {
    readonly StreamStatus: string;
    readonly Shards: readonly StreamShard[];
    readonly LastEvaluatedShardId?: string;
  };
  readonly ShardIterator: string;
  readonly Records: readonly StreamRecord[];
  readonly NextShardIterator: string;
}

/** The API of one node of a world, with what tests of streams need. */
export class StreamApi {
  readonly #world: World;
  readonly #via: string;
  readonly #more: Partial<ApiRequest>;

  constructor(world: World, via = 'n1', more: Partial<ApiRequest> = {}) {
    this.#world = world;
    this.#via = via;
    this.#more = more;
  }

  /** Needs somebody else to let the time pass. */
  readonly ask: Ask = async (operation, parameters) => {
    const { error, body } = await sendApi(
      this.#world,
      operation,
      parameters,
      this.#via,
      this.#more,
    );
    return error ?? JSON.parse(utf8Text(body) || '{}');
  };

  /** The body of the response, or the name of its error. */
  call(operation: string, parameters: object): Promise<Body> {
    return this.#world.settle(this.ask(operation, parameters)) as Promise<Body>;
  }

  async ok(operation: string, parameters: object): Promise<Body> {
    const response = await this.call(operation, parameters);
    expect(response, operation).not.toEqual(expect.any(String));
    return response;
  }

  /** Resolves with the ARN of the new table's stream. */
  async create(name: string, view?: string): Promise<string> {
    const made = await this.ok('CreateTable', { ...tableWithKey(name), ...streamOn(view) });
    return made.TableDescription.LatestStreamArn;
  }

  /** Makes the shards of the table's stream end by age. */
  async tag(name: string): Promise<void> {
    const ResourceArn = `arn:aws:dynamodb:local:000000000000:table/${name}`;
    await this.ok('TagResource', { ResourceArn, ...ROLLING });
  }

  put(TableName: string, pk: string, v = ''): Promise<Body> {
    return this.ok('PutItem', { TableName, Item: { pk: { S: pk }, v: { S: v } } });
  }

  async describe(StreamArn: string, more: object = {}): Promise<Body['StreamDescription']> {
    return (await this.ok('DescribeStream', { StreamArn, ...more })).StreamDescription;
  }

  async shards(arn: string, more: object = {}): Promise<readonly StreamShard[]> {
    return (await this.describe(arn, more)).Shards;
  }

  /** Reads what a follower has not seen yet. */
  async catchUp(follower: StreamFollower): Promise<void> {
    while (!(await this.#world.settle(follower.round(this.ask))));
  }

  /** All records that the stream has. */
  async records(arn: string): Promise<StreamRecord[]> {
    const records: StreamRecord[] = [];
    await this.catchUp(new StreamFollower(arn, (record) => records.push(record)));
    return records;
  }
}

export function tableNamed(world: World, name: string): Table {
  const table = mapOf(world).tables.find(({ spec }) => spec.name === name);
  if (!table) throw new Error(`there is no table ${name}`);
  return table;
}

export async function untilAtRest(world: World, name: string): Promise<void> {
  await world.until(() => tableNamed(world, name).shards.every(isShardAtRest));
  await world.run(50);
}

/** The size of the journals in all replicas of a node. */
export function journalBytesOn(world: World, name: string): number {
  const replicas = [...nodeOf(world, name).replicas.allData()];
  return replicas.reduce((sum, { machine }) => sum + machine.journal.bytes, 0);
}
