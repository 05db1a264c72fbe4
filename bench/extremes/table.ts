import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { Caller } from '../../src/api/policy/index.ts';
import type * as Library from '../../src/server/library/index.ts';
import type * as Startup from '../../src/server/startup/index.ts';
import { giveUp } from '../harness/processes.ts';
import { type Request, VECTOR } from './requests.ts';

export const FEATURES = [
  'local-indexes',
  'global-indexes',
  'vector-index',
  'stream',
  'recovery',
  'ttl',
  'global-table',
  'policy',
] as const;

export const TABLE = 'extremes';
const REGIONS = ['us-east-1', 'us-west-2'] as const;
const DRAIN_MS = 60_000;

/** The policy allows everything, but has to look at each attribute that a request names. */
const CALLER: Caller = {
  name: 'bench',
  keyId: 'bench',
  rate: undefined,
  policies: [
    JSON.stringify({
      Version: '2012-10-17',
      Statement: [
        {
          Effect: 'Allow',
          Action: 'dynamodb:*',
          Resource: '*',
          Condition: { 'ForAllValues:StringNotLike': { 'dynamodb:Attributes': ['*secret*'] } },
        },
        {
          Effect: 'Allow',
          Action: 'dynamodb:*',
          Resource: '*',
          Condition: { Null: { 'aws:username': 'false' } },
        },
      ],
    }),
  ],
};

/** A table with some features, on one node for each region. The nodes run in this process and keep their data in memory. */
export class BenchTable {
  readonly #servers: readonly Startup.Server[];
  readonly #server: Startup.Server;
  readonly #features: readonly string[];

  static async start(tree: string, features: readonly string[]): Promise<BenchTable> {
    const regions = REGIONS.slice(0, features.includes('global-table') ? 2 : 1);
    const table = new BenchTable(await startServers(tree, regions), features);
    await table.#create();
    return table;
  }

  private constructor(servers: readonly Startup.Server[], features: readonly string[]) {
    this.#servers = servers;
    this.#server = servers[0] as Startup.Server;
    this.#features = features;
  }

  /** Encodes the request. The returned function sends it, and resolves with the body of the error if there is one. */
  prepare([operation, parameters]: Request): () => Promise<string | undefined> {
    const request = {
      target: `DynamoDB_20120810.${operation}`,
      body: Buffer.from(JSON.stringify(parameters)),
      caller: this.#features.includes('policy') ? CALLER : undefined,
    };
    return async () => {
      const { error, body } = await this.#server.handle(request);
      return error && Buffer.from(body).toString();
    };
  }

  async call(...request: Request): Promise<void> {
    const send = this.prepare(request);
    for (let error = await send(); error; error = await send()) {
      if (!error.includes('ThrottlingException')) giveUp(`${request[0]}: ${error}`);
      await setTimeout(100);
    }
  }

  /** Waits until the indexes and the other region have all changes. */
  async settle(): Promise<void> {
    const TableName = TABLE;
    if (this.#servers.length > 1) await this.#server.globalTables.drain(DRAIN_MS);
    if (this.#features.includes('global-indexes'))
      await this.call('Scan', { TableName, IndexName: 'global0', Select: 'COUNT' });
    else if (this.#features.includes('vector-index'))
      await this.call('SearchVectors', {
        TableName,
        IndexName: 'vector0',
        SearchVector: VECTOR,
        TopK: 1,
        ProjectionExpression: 'pk',
      });
  }

  async stop(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.stop()));
  }

  async #create(): Promise<void> {
    const TableName = TABLE;
    const has = (feature: (typeof FEATURES)[number]) => this.#features.includes(feature);
    const schema = (sortKey: string) => [
      { AttributeName: 'pk', KeyType: 'HASH' },
      { AttributeName: sortKey, KeyType: 'RANGE' },
    ];
    const indexes = (prefix: string) =>
      [{ ProjectionType: 'ALL' }, { ProjectionType: 'INCLUDE', NonKeyAttributes: ['aaa'] }].map(
        (Projection, i) => ({ IndexName: `${prefix}${i}`, KeySchema: schema('rank'), Projection }),
      );
    const vectorIndex = {
      IndexName: 'vector0',
      VectorAttribute: { AttributeName: 'vector' },
      Dimensions: VECTOR.length,
      DistanceFunction: 'EUCLIDEAN',
      Projection: { ProjectionType: 'ALL' },
    };
    const hasRank = has('local-indexes') || has('global-indexes');
    await this.call('CreateTable', {
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: schema('sk'),
      AttributeDefinitions: Object.entries({ pk: 'S', sk: 'N', ...(hasRank && { rank: 'N' }) }).map(
        ([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }),
      ),
      ...(has('local-indexes') && { LocalSecondaryIndexes: indexes('local') }),
      ...(has('global-indexes') && { GlobalSecondaryIndexes: indexes('global') }),
      ...(has('vector-index') && { VectorIndexes: [vectorIndex] }),
      ...(has('stream') && {
        StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
      }),
    });
    if (has('ttl'))
      await this.call('UpdateTimeToLive', {
        TableName,
        TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' },
      });
    if (has('recovery'))
      await this.call('UpdateContinuousBackups', {
        TableName,
        PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
      });
    if (has('global-table'))
      await this.call('UpdateTable', {
        TableName,
        ReplicaUpdates: [{ Create: { RegionName: REGIONS[1] } }],
      });
  }
}

async function startServers(tree: string, regions: readonly string[]): Promise<Startup.Server[]> {
  const built = (module: string) => import(join(tree, 'dist/server', module, 'index.js'));
  const { startServer, storeInMemory } = (await built('startup')) as typeof Startup;
  const { layOut } = (await built('library')) as typeof Library;
  const nodes = await layOut(regions.length, undefined, undefined);
  const all = nodes.map(({ endpoint }, i) => ({
    region: regions[i] as string,
    endpoints: [endpoint],
  }));
  return Promise.all(
    nodes.map(async ({ name, http, peer }, i) => {
      const server = await startServer({
        name,
        http,
        peer,
        directory: undefined,
        admin: undefined,
        zone: 'default',
        initialCluster: [{ name, address: peer }],
        arnScope: { region: regions[i] as string, account: '000000000000' },
        peers: all.filter((_, j) => j !== i),
        backupStore: storeInMemory(),
        waitForIndexes: true,
        notice: () => {},
        warn: console.error,
        refuse: giveUp,
        fatal: (error) => giveUp(String(error)),
      });
      await server.node.whenReady();
      return server;
    }),
  );
}
