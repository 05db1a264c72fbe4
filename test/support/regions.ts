import { expect } from 'vitest';
import { nodeHost } from '../../src/platform/system/index.ts';
import { checkStatus } from '../../src/server/doctor/index.ts';
import type { WorldOptions } from '../../src/sim/index.ts';
import { RegionWorlds } from '../../src/sim/regions/region-worlds.ts';
import {
  replicaDifferences,
  tableIn,
  unsettledReplica,
} from '../../src/sim/regions/replica-check.ts';
import { statusOf } from './world.ts';

export const TableName = 'orders';

export interface Description {
  readonly [member: string]: unknown;
  readonly Replicas?: readonly { readonly RegionName: string; readonly ReplicaStatus: string }[];
}

/** Simulated regions, of which `east` has the table. Each call goes through the API, and lets time pass until it is answered. */
export class Regions {
  readonly worlds: RegionWorlds;

  private constructor(worlds: RegionWorlds) {
    this.worlds = worlds;
  }

  static async start(
    regions: Readonly<Record<string, Partial<WorldOptions>>>,
    table: object = {},
  ): Promise<Regions> {
    const options = Object.entries(regions).map(([name, own]) => [
      name,
      { nodes: 1, ...own, thresholds: { replicaRoundMs: 1_000, ...own.thresholds } },
    ]);
    const started = new Regions(
      new RegionWorlds({ seed: 1, host: nodeHost() }, Object.fromEntries(options)),
    );
    await started.worlds.start();
    await started.createTable('east', table);
    return started;
  }

  async createTable(region: string, table: object = {}): Promise<void> {
    const key = {
      AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    };
    await this.ok(region, 'CreateTable', { BillingMode: 'PAY_PER_REQUEST', ...key, ...table });
    await this.until(() => this.table(region)?.status === 'ACTIVE');
  }

  table(region: string) {
    return tableIn(this.worlds.world(region), TableName);
  }

  until(condition: () => boolean): Promise<void> {
    return this.worlds.world('east').until(condition);
  }

  pass(ms: number): Promise<void> {
    return this.worlds.time.pass(ms);
  }

  async ok<Output = Readonly<Record<string, unknown>>>(
    region: string,
    operation: string,
    input: object = {},
  ): Promise<Output> {
    const { error, body } = await this.#call<Output>(region, operation, input);
    expect(error, body.message).toBeUndefined();
    return body;
  }

  /** The name of the error and its message. */
  async refusal(region: string, operation: string, input: object = {}): Promise<string> {
    const { error, body } = await this.#call(region, operation, input);
    return `${error}: ${body.message}`;
  }

  async describe(region: string): Promise<Description> {
    return (await this.ok<{ Table: Description }>(region, 'DescribeTable')).Table;
  }

  /** Waits until all members know that the replica is active. */
  async add(region: string, more: object = {}): Promise<void> {
    await this.ok('east', 'UpdateTable', {
      ReplicaUpdates: [{ Create: { RegionName: region, ...more } }],
    });
    await this.until(() =>
      [...this.worlds.worlds.keys()].every(
        (name) => !this.table(name)?.replication?.members.some(({ state }) => state === 'creating'),
      ),
    );
  }

  put(region: string, key: string, value: string, more: object = {}) {
    return this.ok(region, 'PutItem', { Item: { pk: { S: key }, v: { S: value }, ...more } });
  }

  delete(region: string, key: string) {
    return this.ok(region, 'DeleteItem', { Key: { pk: { S: key } } });
  }

  /** The attribute `v` of each item. */
  async values(region: string, more: object = {}): Promise<Record<string, string>> {
    const { Items } = await this.ok<{ Items: Record<'pk' | 'v', { S: string }>[] }>(
      region,
      'Scan',
      { ConsistentRead: true, ...more },
    );
    return Object.fromEntries(Items.map(({ pk, v }) => [pk.S, v.S]));
  }

  /** Waits until these regions have nothing left to send or to collect, and expects them to hold the same. */
  async agree(...names: readonly string[]): Promise<void> {
    const worlds = new Map(names.map((name) => [name, this.worlds.world(name)]));
    const unsettled = () =>
      [...worlds.values()].flatMap((world) => unsettledReplica(world, TableName));
    for (let looks = 0; looks === 0 || (looks < 200 && unsettled().length > 0); looks++)
      await this.pass(300);
    expect(unsettled()).toEqual([]);
    expect(replicaDifferences(worlds, TableName)).toEqual([]);
    expect(this.worlds.failures).toEqual([]);
  }

  #call<Output>(region: string, operation: string, input: object) {
    return this.worlds.time.settle(
      this.worlds.call<Output>(region, operation, { TableName, ...input }),
      60_000,
    );
  }
}

export const TWO = { east: {}, west: {} };
export const THREE = { ...TWO, north: {} };
export const updates = (action: string, RegionName: string, more: object = {}) => ({
  ReplicaUpdates: [{ [action]: { RegionName, ...more } }],
});

export async function pair(
  regions: Parameters<typeof Regions.start>[0] = TWO,
  table?: object,
): Promise<Regions> {
  const started = await Regions.start(regions, table);
  for (const name of Object.keys(regions).slice(1)) await started.add(name);
  return started;
}

/** What the doctor of a region says about the others. */
export async function diagnosis(regions: Regions, region: string): Promise<readonly string[]> {
  const status = await statusOf(regions.worlds.world(region), 'n1');
  return checkStatus(status, ['regions']).map(({ message }) => message);
}
