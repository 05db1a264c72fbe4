import { randomInt, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { makeSecrets } from '../test/support/secrets.ts';
import { recordAgainstFirst } from './harness/alternate.ts';
import { WRK } from './harness/needs.ts';
import { namesOf, someOf } from './harness/options.ts';
import { giveUp } from './harness/processes.ts';
import { inRounds } from './harness/rounds.ts';
import { PUBLISH, SERVERS, TIMING } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { type Measured, withCost } from './load/cost.ts';
import { replayByWrk, storeRequests } from './load/wrk.ts';
import { Cluster } from './systems/cluster.ts';
import { definitionOf } from './systems/definitions.ts';
import { DynamoDbSystem } from './systems/dynamodb-system.ts';

const CONNECTIONS = 66;
const VALUE_BYTES = 256;
/** The number of writes that are signed for each node and second of a load. A write that is sent twice would be taken for a retry. */
const WRITES_PER_SECOND = 8_000;
const TableName = 'bench';

const SUBJECTS = [
  { name: 'neither', auth: false, tls: false },
  { name: 'authentication', auth: true, tls: false },
  { name: 'TLS', auth: false, tls: true },
  { name: 'both', auth: true, tls: true },
] as const;

type RequestOf = (pk: object) => readonly [operation: string, parameters: object];
const ROWS = {
  get: ['consistent reads', (pk) => ['GetItem', { Key: { pk }, ConsistentRead: true }]],
  'get-any': ['eventual reads', (pk) => ['GetItem', { Key: { pk } }]],
  put: [
    'writes',
    (pk) => ['PutItem', { Item: { pk, v: { S: randomUUID().padEnd(VALUE_BYTES, 'x') } } }],
  ],
} satisfies Record<string, readonly [title: string, RequestOf]>;

const DEFAULTS = {
  rows: someOf(namesOf(ROWS)),
  keys: 5_000,
  ...TIMING,
  rounds: 9,
  ...PUBLISH,
  ...SERVERS,
};

export const protection: Scenario<typeof DEFAULTS> = {
  about:
    'What [authentication and TLS](#what-features-cost) cost. Four clusters get the same signed requests in turn.',
  defaults: DEFAULTS,
  tiny: ['--rows get --keys 200 --seconds 1 --rounds 1 --warm-up 1'],
  needs: [WRK],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const {
    directory,
    options: { keys },
  } = run;
  const secrets = await makeSecrets(directory);
  const clusters: Cluster[] = [];
  for (const subject of SUBJECTS) clusters.push(await clusterOf(subject));
  for (const row of run.options.rows) {
    await run.warmUp(clusters, (cluster, seconds) => load(cluster, row, seconds));
    const all = await inRounds(clusters, run.options.rounds, (cluster) =>
      load(cluster, row, run.options.seconds),
    );
    recordAgainstFirst(
      run,
      clusters.map(({ name }) => `${ROWS[row][0]}, ${name}`),
      all,
    );
  }

  /** Fills a cluster without protection, and starts it again with that of the subject. */
  async function clusterOf({ name, auth, tls }: (typeof SUBJECTS)[number]): Promise<Cluster> {
    const settings = { table: TableName, keys, valueBytes: VALUE_BYTES, directory };
    const cluster = await new Cluster(run.build(name), directory, 3, secrets.masterFlags).launch();
    await cluster.alter('CreateTable', TableName, definitionOf(TableName));
    const { access, nodes, ports } = cluster;
    await new DynamoDbSystem(name, settings, ports, []).fill();
    access.credentials = await secrets.createKey(`http://127.0.0.1:${ports[0]}`, 'read-write');
    await cluster.kill(...nodes);
    cluster.nodeArguments = [
      ...(auth ? ['--auth', ...secrets.masterFlags] : []),
      ...(tls ? secrets.tlsFlags : []),
    ];
    if (tls) access.ca = secrets.ca;
    for (const node of nodes) cluster.startNode(node);
    for (const node of nodes) await cluster.ready(node);
    return cluster;
  }

  async function load(
    { access, ports, pids }: Cluster,
    row: keyof typeof ROWS,
    seconds: number,
  ): Promise<Measured> {
    const isWrite = row === 'put';
    const length = isWrite ? WRITES_PER_SECOND * seconds : keys;
    const prefix = join(directory, 'requests');
    const signed = () => {
      const [operation, parameters] = ROWS[row][1]({ S: `key-${randomInt(keys)}` });
      return access.call(operation, JSON.stringify({ TableName, ...parameters }), randomUUID());
    };
    for (const node of ports.keys()) storeRequests(prefix, node, Array.from({ length }, signed));
    const scheme = access.ca === undefined ? 'http' : 'https';
    const measured = await withCost(pids, () =>
      replayByWrk(prefix, scheme, ports, CONNECTIONS, seconds),
    );
    if (isWrite && measured.requests > length * ports.length)
      giveUp('the signed writes ran out: raise WRITES_PER_SECOND');
    return measured;
  }
}
