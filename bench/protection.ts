import { randomInt, randomUUID } from 'node:crypto';
import { makeSecrets } from '../test/support/secrets.ts';
import { namesOf, someOf } from './harness/options.ts';
import { PUBLISH, SERVERS, TURNS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import type { Player } from './harness/turns.ts';
import { closedLoop } from './load/loops.ts';
import { Wire } from './load/wire.ts';
import { Cluster } from './systems/cluster.ts';
import { definitionOf } from './systems/definitions.ts';
import { DynamoDbSystem } from './systems/dynamodb-system.ts';

const CONNECTIONS = 66;
const VALUE_BYTES = 256;
/** Reads are signed again after this time, since a node refuses old signatures. */
const SIGNED_MS = 120_000;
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
  ...TURNS,
  ...PUBLISH,
  ...SERVERS,
};

export const protection: Scenario<typeof DEFAULTS> = {
  about:
    'What [authentication and TLS](#what-features-cost) cost. Four clusters get the same signed requests in turn.',
  defaults: DEFAULTS,
  tiny: ['--rows get,put --keys 200 --seconds 1 --rounds 1 --warm-up 1'],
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
    using stack = new DisposableStack();
    const players = clusters.map((cluster) => stack.use(clientsOf(cluster, row, keys)));
    await run.warmUp(players);
    await run.againstFirst(players);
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
}

/**
 * Signing a read takes about as long as serving it, so the reads of all keys are signed between the turns, and sent again and again. A write
 * that was sent twice would be taken for a retry.
 */
function clientsOf(cluster: Cluster, row: keyof typeof ROWS, keys: number): Player & Disposable {
  const { name, access, ports, pids } = cluster;
  const [title, requestOf] = ROWS[row];
  const wires = Array.from(
    { length: CONNECTIONS },
    (_, i) => new Wire(ports[i % ports.length] ?? 0, access.ca),
  );
  const sign = (key: number) => {
    const [operation, parameters] = requestOf({ S: `key-${key}` });
    return access.call(operation, JSON.stringify({ TableName, ...parameters }), randomUUID());
  };
  let signed = { at: Number.NEGATIVE_INFINITY, reads: [] as Buffer[] };
  const send = async (client: number) => {
    const key = randomInt(keys);
    const reply = await wires[client]?.request(signed.reads[key] ?? sign(key));
    if (reply?.status !== 200) throw new Error(`${name}: ${reply?.body}`);
    return 1;
  };
  return {
    name: `${title}, ${name}`,
    pids,
    takeTurn(ms) {
      const at = performance.now();
      if (row !== 'put' && at - signed.at > SIGNED_MS)
        signed = { at, reads: Array.from({ length: keys }, (_, key) => sign(key)) };
      return closedLoop(CONNECTIONS, ms, send);
    },
    [Symbol.dispose]() {
      for (const wire of wires) wire.close();
    },
  };
}
