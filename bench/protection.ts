/** What authentication and TLS cost. Four clusters of three nodes get the same signed requests in turn. */

import { randomInt, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { makeSecrets } from '../test/support/secrets.ts';
import { giveUp } from './harness/processes.ts';
import { PUBLISH, Run, SERVERS, TIMING, TREE } from './harness/run.ts';
import { type Measured, sampleOf, withCost } from './load/cost.ts';
import { replayByWrk, storeRequests } from './load/wrk.ts';
import { SoakCluster } from './soak/cluster.ts';
import { DynamoDbSystem } from './systems/dynamodb-system.ts';
import { WRK } from './systems/rivals.ts';

const CONNECTIONS = 66;
const KEYS = 5_000;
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
const WORKS: Readonly<Record<string, RequestOf>> = {
  'consistent reads': (pk) => ['GetItem', { TableName, Key: { pk }, ConsistentRead: true }],
  'eventually consistent reads': (pk) => ['GetItem', { TableName, Key: { pk } }],
  writes: (pk) => [
    'PutItem',
    { TableName, Item: { pk, v: { S: randomUUID().padEnd(VALUE_BYTES, 'x') } } },
  ],
};

const run = new Run({
  name: 'protection',
  options: { only: '', ...TIMING, rounds: 9, ...PUBLISH, ...SERVERS },
  tools: [WRK],
});
const { directory } = run;
const secrets = await makeSecrets(directory);
const subjects: { name: string; pids: number[]; cluster: SoakCluster }[] = [];
for (const subject of SUBJECTS) {
  const cluster = await clusterOf(subject, run.firstPort());
  subjects.push({
    name: subject.name,
    pids: cluster.nodes.map((node) => cluster.pidOf(node)),
    cluster,
  });
}
for (const [work, requestOf] of Object.entries(WORKS)) {
  if (!work.includes(run.options.only)) continue;
  await run.warmUp(subjects, (subject, seconds) => load(subject, requestOf, seconds));
  await run.compare(work, subjects, (subject) =>
    load(subject, requestOf, run.options.seconds).then(sampleOf),
  );
}
await run.finish();

/** Fills a cluster without protection, and starts it again with that of the subject. */
async function clusterOf(
  { name, auth, tls }: (typeof SUBJECTS)[number],
  firstPort: number,
): Promise<SoakCluster> {
  const settings = { table: TableName, keys: KEYS, valueBytes: VALUE_BYTES, directory };
  const cluster = await SoakCluster.start(settings, TREE, firstPort, secrets.masterFlags);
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
  { cluster, pids }: (typeof subjects)[number],
  requestOf: RequestOf,
  seconds: number,
): Promise<Measured> {
  const { access, ports } = cluster;
  const isWrite = requestOf === WORKS['writes'];
  const length = isWrite ? WRITES_PER_SECOND * seconds : KEYS;
  const prefix = join(directory, 'requests');
  const signed = () => access.call(...requestOf({ S: `key-${randomInt(KEYS)}` }), randomUUID());
  for (const node of ports.keys()) storeRequests(prefix, node, Array.from({ length }, signed));
  const scheme = access.ca === undefined ? 'http' : 'https';
  const measured = await withCost(pids, () =>
    replayByWrk(prefix, scheme, ports, CONNECTIONS, seconds),
  );
  if (isWrite && measured.requests > length * ports.length)
    giveUp('the signed writes ran out: raise WRITES_PER_SECOND');
  return measured;
}
