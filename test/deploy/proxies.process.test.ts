import { readFileSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { dirname, join } from 'node:path';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { withFailover } from '../../src/tools/failover/index.ts';
import { retryingClient } from '../../src/tools/transfer/retrying-client.ts';
import { Pace } from '../process/pace.ts';
import {
  type ClusterNode,
  call,
  FlotillaProcess,
  freePorts,
  ProcessCluster,
  until,
} from '../process/processes.ts';
import { blockWith } from '../support/manual.ts';
import { runFlotillaLines } from './manual.ts';
import { isInstalled } from './programs.ts';
import { MARKED_BYTES, Relay } from './relay.ts';

/** The name at which the manual's clients reach the load balancer. */
const BALANCER = 'db.example.com';
const NAMES = ['a', 'b', 'c'];
const TableName = 'counters';
const WRITERS = 6;
/** systemd gives a service this soft limit on open files, and each connection through a proxy takes two. */
const AS_SERVICE = ['sh', '-c', 'ulimit -S -n 1024 && exec "$@"', 'sh'];
const CONNECTIONS = 800;

interface Proxy {
  readonly program: string;
  /** The configuration of the manual, for a cluster with or without TLS. */
  recipe(hasTls: boolean): string;
  argumentsFor(file: string): string[];
}

const PROXIES: readonly Proxy[] = [
  {
    program: 'haproxy',
    recipe: (hasTls) => {
      const recipe = blockWith('operating.md', 'backend flotilla');
      return hasTls ? recipe : recipe.replace(/^.*check-ssl.*\n/m, '');
    },
    argumentsFor: (file) => ['-db', '-f', file],
  },
  {
    program: 'nginx',
    recipe: () => blockWith('operating.md', 'upstream flotilla'),
    argumentsFor: (file) => ['-c', file, '-e', 'stderr', '-g', `daemon off; pid ${file}.pid;`],
  },
];

describe.each([
  ['the cluster of production.md', true],
  ['a cluster without TLS and authentication', false],
])('in front of %s', (_, isProtected) => {
  let cluster: ProcessCluster;
  let work: string;
  let credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
  const secret = (name: string) => join(work, 'secrets', name);
  const scheme = isProtected ? 'https' : 'http';

  function startNode(node: ClusterNode): void {
    const name = NAMES[cluster.nodes.indexOf(node)];
    const protection = [
      ...['--config', 'deploy/systemd/flotilla.toml', '--master-key', secret('master.key')],
      ...['--tls-cert', secret(`${name}.crt`), '--tls-key', secret(`${name}.key`)],
      ...['--tls-ca', secret('ca.crt')],
    ];
    cluster.nodeArguments = isProtected ? protection : [];
    cluster.startNode(node);
  }

  function asRoot(node: ClusterNode, ...args: string[]) {
    const trust = ['--tls-ca', secret('ca.crt'), '--master-key', secret('master.key')];
    const endpoint = ['--endpoint', `${scheme}://127.0.0.1:${node.httpPort}`];
    return new FlotillaProcess([...args, ...endpoint, ...(isProtected ? trust : [])]).finished;
  }

  const untilHealthy = (node: ClusterNode) =>
    until(
      'the next node may stop',
      async () => (await asRoot(node, 'doctor', '--checks', 'groups')).code === 0,
    );

  function sdkAt(port: number, maxAttempts: number, servername = BALANCER): DynamoDB {
    const ca = readFileSync(secret('ca.crt'));
    const requestHandler = { httpsAgent: new https.Agent({ ca, servername, keepAlive: true }) };
    const endpoint = `${scheme}://127.0.0.1:${port}`;
    return new DynamoDB({ endpoint, region: 'local', credentials, maxAttempts, requestHandler });
  }

  beforeAll(async () => {
    cluster = await ProcessCluster.create();
    const [first] = cluster.nodes as [ClusterNode];
    work = dirname(first.directory);
    runFlotillaLines(blockWith('production.md', 'secrets a=10.0.0.1'), work);
    for (const node of cluster.nodes) startNode(node);
    await untilHealthy(first);
    if (isProtected) {
      await until('a key is created', async () => {
        const made = await asRoot(first, 'keys', 'create', 'app', '--policy', 'admin', '--json');
        if (made.code === 0) credentials = JSON.parse(made.stdout);
        return made.code === 0;
      });
    }
    const sdk = sdkAt(first.httpPort, 3, 'localhost');
    await sdk.createTable({
      TableName,
      AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
      BillingMode: 'PAY_PER_REQUEST',
    });
    await until(
      'the table is active',
      async () => (await sdk.describeTable({ TableName })).Table?.TableStatus === 'ACTIVE',
    );
    sdk.destroy();
  });
  afterAll(() => cluster.stop());

  /** Runs a proxy with nothing changed in its recipe but addresses and paths, and returns a client of it. */
  async function clientThrough(proxy: Proxy, nodePorts: readonly number[], maxAttempts: number) {
    const [port] = (await freePorts(1)) as [number];
    const file = join(work, `${proxy.program}.conf`);
    const text = proxy
      .recipe(isProtected)
      .replaceAll(/10\.0\.0\.(\d):8000/g, (_, n) => `127.0.0.1:${nodePorts[n - 1]}`)
      .replace(/(bind|listen) (\*:)?8000/, `$1 127.0.0.1:${port}`)
      .replace(/\S+\/ca\.crt/, secret('ca.crt'));
    writeFileSync(file, text);
    const running = new FlotillaProcess(proxy.argumentsFor(file), [...AS_SERVICE, proxy.program]);
    const sdk = sdkAt(port, maxAttempts);
    onTestFinished(async () => {
      sdk.destroy();
      await running.end('SIGTERM');
    });
    await until(`${proxy.program} serves`, () => {
      expect(running.isRunning, running.stderr).toBe(true);
      return sdk.listTables({}).then(Boolean, () => false);
    });
    return Object.assign(sdk, { port });
  }

  const increment = (sdk: DynamoDB, pk: string, padding = '') =>
    sdk.updateItem({
      ...{ TableName, Key: { pk: { S: pk } }, UpdateExpression: 'ADD n :one SET filler = :pad' },
      ExpressionAttributeValues: { ':one': { N: '1' }, ':pad': { S: padding } },
    });

  async function countOf(sdk: DynamoDB, pk: string): Promise<number> {
    const { Item } = await sdk.getItem({ TableName, Key: { pk: { S: pk } }, ConsistentRead: true });
    return Number(Item?.['n']?.N);
  }

  // The clients have no timeout that would end a request to the frozen node within the test.
  if (isProtected)
    test.runIf(isInstalled('haproxy'))(
      '[S8] HAProxy, flotilla/client and the tools leave a frozen node, and each write counts once',
      async () => {
        const [first, second] = cluster.nodes as [ClusterNode, ClusterNode];
        const endpoint = `https://127.0.0.1:${first.httpPort}`;
        const ca = readFileSync(secret('ca.crt'), 'utf8');
        const tool = await retryingClient(
          { endpoint, ca, credentials },
          { retryForMs: 50_000, stopping: new AbortController().signal, notice: () => {} },
        );
        const direct = withFailover(sdkAt(first.httpPort, 3));
        const ports = new Set<number>();
        direct.middlewareStack.add(
          (next) => (args) => {
            ports.add((args.request as { port: number }).port);
            return next(args);
          },
          { step: 'deserialize' },
        );
        const { child } = cluster.process(first);
        onTestFinished(() => {
          child.kill('SIGCONT');
          direct.destroy();
          tool.close();
        });
        await until('another node is discovered', async () => {
          await direct.listTables({});
          return ports.size > 1;
        });
        const balanced = await clientThrough(
          PROXIES[0] as Proxy,
          cluster.nodes.map(({ httpPort }) => httpPort),
          3,
        );
        const burst = () =>
          [direct, balanced].flatMap((sdk) =>
            Array.from({ length: WRITERS }, () => increment(sdk, 'frozen')),
          );
        await Promise.all(burst());
        child.kill('SIGSTOP');
        await Promise.all([...burst(), tool.call('Scan', { TableName })]);
        child.kill('SIGCONT');
        await untilHealthy(second);
        expect(await countOf(direct, 'frozen')).toBe(4 * WRITERS);
      },
    );

  describe.each(PROXIES)('$program', (proxy) => {
    const { program } = proxy;
    const nodePorts = () => cluster.nodes.map(({ httpPort }) => httpPort);

    test.runIf(isInstalled(program))(
      'a write whose response is lost after its commit takes effect once',
      async () => {
        const relay = new Relay();
        onTestFinished(() => relay.close());
        const ports = await freePorts(cluster.nodes.length);
        for (const [i, to] of nodePorts().entries()) await relay.listen(ports[i] as number, to);
        const sdk = await clientThrough(proxy, ports, 3);
        relay.losesNext = true;
        const { $metadata } = await increment(sdk, `lost by ${program}`, 'x'.repeat(MARKED_BYTES));
        expect(await countOf(sdk, `lost by ${program}`)).toBe(1);
        // The second attempt was the SDK's, and the proxy has made none.
        expect($metadata.attempts).toBe(2);
        expect(relay.marked).toHaveLength(2);
      },
    );

    if (!isProtected)
      test.runIf(isInstalled(program))(
        `${CONNECTIONS} connections are served at once`,
        async () => {
          const { port } = await clientThrough(proxy, nodePorts(), 1);
          const agents = Array.from(
            { length: CONNECTIONS },
            () => new http.Agent({ keepAlive: true }),
          );
          onTestFinished(() => {
            for (const agent of agents) agent.destroy();
          });
          for (const agent of agents) await call(port, 'DescribeLimits', {}, agent);
          const open = agents.filter(({ freeSockets }) => Object.keys(freeSockets).length > 0);
          expect(open.length).toBeGreaterThanOrEqual(CONNECTIONS - 1);
        },
      );

    // One cluster is enough for this.
    if (!isProtected) return;
    test.runIf(isInstalled(program))(
      '[O1] [H5] no request fails while the nodes restart in turn, although the clients repeat none',
      async () => {
        const sdk = await clientThrough(proxy, nodePorts(), 1);
        const errors: string[] = [];
        let written = 0;
        let isDone = false;
        const pace = new Pace(WRITERS);
        const writers = Array.from({ length: WRITERS }, async () => {
          while (!isDone && errors.length === 0) {
            await increment(sdk, `rolled by ${program}`).then(
              () => written++,
              (error) => errors.push(`${error}`),
            );
            await pace.turn();
          }
        });
        for (const node of cluster.nodes) {
          expect(await pace.fullUntil(cluster.process(node).end('SIGTERM'))).toMatchObject({
            code: 0,
          });
          const wanted = written + 50;
          await pace.fullUntil(
            until('the writes go on', () => written >= wanted || errors.length > 0),
          );
          startNode(node);
          await untilHealthy(node);
        }
        isDone = true;
        await Promise.all(writers);
        expect(errors).toEqual([]);
        expect(await countOf(sdk, `rolled by ${program}`)).toBe(written);
      },
    );
  });
});
