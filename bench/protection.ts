/**
 * `npx tsx bench/protection.ts [--seconds 2] [--rounds 9] [--only reads] [--data DIR] [--port N]` measures what authentication and TLS cost. Four
 * clusters of three nodes get the same signed requests in turn. It needs wrk.
 */
import { randomInt, randomUUID } from 'node:crypto';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { makeSecrets } from '../test/support/secrets.ts';
import { giveUp, requireTools, run } from './harness/processes.ts';
import { MEASURES, median, medianRatio } from './harness/ratios.ts';
import { makeDirectory } from './harness/settings.ts';
import { row } from './harness/tables.ts';
import { type Measured, withCost } from './load/cost.ts';
import { rate } from './load/figures.ts';
import { replayByWrk, storeRequests } from './load/wrk.ts';
import { SoakCluster } from './soak/cluster.ts';
import { DynamoDbSystem } from './systems/dynamodb-system.ts';

const TREE = join(import.meta.dirname, '..');
const CONNECTIONS = 66;
const KEYS = 5_000;
const VALUE_BYTES = 256;
const COLUMN = 40;
const WARM_UP_LOADS = 4;
/** So many writes are signed for each node and second of a load. A write that is sent twice would be taken for a retry. */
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

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '9' },
    only: { type: 'string', default: '' },
    data: { type: 'string', default: tmpdir() },
    port: { type: 'string', default: '9600' },
  },
});
const [seconds, rounds, port] = [
  Number(values.seconds),
  Number(values.rounds),
  Number(values.port),
];
if (![seconds, rounds, port].every((one) => Number.isSafeInteger(one) && one > 0)) {
  giveUp('--seconds, --rounds and --port are whole numbers');
}

requireTools([{ command: 'wrk', install: 'wrk' }]);
await run('npm', ['run', '--silent', 'build'], {}, TREE);
console.log(`${cpus().length} cores (${cpus()[0]?.model}), Node ${process.version}`);
const directory = makeDirectory(values.data);
const secrets = await makeSecrets(directory);
const clusters: SoakCluster[] = [];
for (const [i, subject] of SUBJECTS.entries())
  clusters.push(await clusterOf(subject, port + 10 * i));

for (const [work, requestOf] of Object.entries(WORKS)) {
  if (!work.includes(values.only)) continue;
  for (const i of clusters.keys()) {
    for (let count = 0; count < WARM_UP_LOADS; count++) await load(i, requestOf);
  }
  const figures = clusters.map((): Measured[] => []);
  for (let round = 0; round < rounds; round++) {
    // The order is never reversed, since a cluster that had the last load, too, would be faster: the first second after a rest is slow.
    for (const i of clusters.keys()) figures[i]?.push(await load(i, requestOf));
  }
  row([work], ['a second', 'p99 ms', 'cpu µs/op', 'failed', 'x'], COLUMN);
  for (const [i, all] of figures.entries()) {
    const failed = all.reduce((sum, { errors }) => sum + errors, 0);
    const ratio = medianRatio(all, figures[0] ?? [], 'ops/s').toFixed(2);
    const shown = [
      median(all.map(rate)).toFixed(0),
      median(all.map(MEASURES.p99)).toFixed(1),
      median(all.map(MEASURES.cpu)).toFixed(1),
      failed,
      ratio,
    ];
    row([`  ${SUBJECTS[i]?.name}`], shown, COLUMN);
  }
}
process.exit();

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

async function load(i: number, requestOf: RequestOf): Promise<Measured> {
  const cluster = clusters[i] as SoakCluster;
  const { access, nodes, ports } = cluster;
  const isWrite = requestOf === WORKS['writes'];
  const length = isWrite ? WRITES_PER_SECOND * seconds : KEYS;
  const prefix = join(directory, 'requests');
  const signed = () => access.call(...requestOf({ S: `key-${randomInt(KEYS)}` }), randomUUID());
  for (const node of ports.keys()) storeRequests(prefix, node, Array.from({ length }, signed));
  const scheme = access.ca === undefined ? 'http' : 'https';
  const pids = nodes.map((node) => cluster.pidOf(node));
  const measured = await withCost(pids, () =>
    replayByWrk(prefix, scheme, ports, CONNECTIONS, seconds),
  );
  if (isWrite && measured.requests > length * ports.length)
    giveUp('the signed writes ran out: raise WRITES_PER_SECOND');
  return measured;
}
