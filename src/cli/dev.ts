import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { connect, type Send } from '../client/index.ts';
import { startLocalCluster } from '../library/index.ts';
import { LOCAL_ARCHIVE_MS, type LocalNode, layOut, localStoreIn } from '../local-layout.ts';
import { createTables, declareTables, localClient } from '../tables/index.ts';
import { AWAITS_TABLES } from './dev-child.ts';
import { fail } from './fail.ts';
import { withoutSettings } from './settings.ts';
import { styled } from './style.ts';

export interface DevOptions {
  readonly nodes: number;
  readonly port: number;
  readonly host: string;
  readonly data: string;
  readonly tables?: string;
  readonly parameters?: Readonly<Record<string, string>>;
  readonly memory?: boolean;
  readonly corsOrigins?: readonly string[];
  readonly enforceThroughput?: boolean;
  readonly waitForIndexes: boolean;
}

const READY_MS_MAX = 30_000;
const POLL_MS = 50;
const RESTART_MS = 1_000;
/** `flotilla dev`: runs each node in a process of its own, so that one can be killed to see what the cluster does. */
export async function dev(options: DevOptions): Promise<void> {
  if (options.parameters && options.tables === undefined) fail('--parameters needs --tables');
  if (options.memory) return devInMemory(options);
  const tables = await declareTables(options, say).catch(giveUp);
  const nodes = await layOut(options.nodes, options.port, options.data, options.host).catch(giveUp);
  say(`starting ${nodes.length} node${nodes.length > 1 ? 's' : ''}, data in ${options.data}`);
  const family = new Family(nodes, options);
  family.start();
  const stop = () => void family.stop().then(() => process.exit(family.failed ? 1 : 0));
  process.once('SIGINT', stop);
  process.once('SIGTERM', stop);
  const endpoints = nodes.map(({ endpoint }) => endpoint);
  try {
    const senders = endpoints.map((endpoint) => connect({ endpoint }).send);
    await Promise.all(senders.map(whenReady));
    await createTables(senders.map(localClient), tables, say);
    await family.release();
  } catch (error) {
    if (family.isStopping) return;
    console.error(`flotilla: ${(error as Error).message}`);
    family.failed = true;
    stop();
    return;
  }
  welcome(endpoints);
}

async function devInMemory(options: DevOptions): Promise<void> {
  say(
    `starting ${options.nodes} ${options.nodes === 1 ? 'node' : 'nodes'} in memory: nothing is kept`,
  );
  const cluster = await startLocalCluster({ ...options, notice: say }, options.host).catch(giveUp);
  const stop = () => void cluster.stop().then(() => process.exit(0));
  process.once('SIGINT', stop);
  process.once('SIGTERM', stop);
  welcome(cluster.endpoints);
}

/** The processes of a local cluster. It starts a node again that ends. */
class Family {
  readonly #nodes: readonly LocalNode[];
  readonly #options: DevOptions;
  readonly #children = new Map<string, ChildProcess>();
  readonly #wasReady = new Set<string>();
  #stopping = false;
  #hasTables = false;
  failed = false;

  constructor(nodes: readonly LocalNode[], options: DevOptions) {
    this.#nodes = nodes;
    this.#options = options;
  }

  start(): void {
    for (const node of this.#nodes) this.#spawn(node);
  }

  get isStopping(): boolean {
    return this.#stopping;
  }

  /** Tells the nodes that the tables are there. Resolves when they report that they are ready. */
  async release(): Promise<void> {
    this.#hasTables = true;
    const confirmations = [...this.#children.values()].map(
      (child) =>
        new Promise((done) => {
          child.once('message', done).once('exit', done);
          // If the node has just ended, its successor does not wait.
          child.send(AWAITS_TABLES, () => {});
        }),
    );
    await Promise.all(confirmations);
  }

  async stop(): Promise<void> {
    if (this.#stopping) return;
    this.#stopping = true;
    say('stopping');
    const ends = [...this.#children.values()].map(
      (child) => new Promise<void>((resolve) => child.once('exit', () => resolve())),
    );
    for (const child of this.#children.values()) child.kill('SIGTERM');
    await Promise.all(ends);
  }

  #spawn(node: LocalNode): void {
    const list = this.#nodes.map(({ name, peer }) => `${name}=${peer}`).join(',');
    const program = fileURLToPath(new URL('./main.js', import.meta.url));
    const args = ['start', '--node', node.name, '--data', node.directory ?? ''];
    args.push('--http', node.http);
    if (node.httpAlso) args.push('--http-also', node.httpAlso);
    args.push('--peer', node.peer, '--initial-cluster', list, '--stop-delay', '0s');
    const { corsOrigins, enforceThroughput } = this.#options;
    args.push(
      '--backup-store',
      localStoreIn(this.#options.data),
      '--archive-interval',
      `${LOCAL_ARCHIVE_MS / 1000}s`,
    );
    if (corsOrigins) args.push('--cors-origins', corsOrigins.join(','));
    if (enforceThroughput) args.push('--enforce-throughput');
    if (this.#options.waitForIndexes) args.push('--wait-for-indexes');
    // Each node is in a process group of its own. Ctrl-C in the terminal therefore reaches only this process, which stops the nodes.
    const child = spawn(process.execPath, [program, ...args], {
      stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
      detached: true,
      env: { ...withoutSettings(process.env), ...(!this.#hasTables && { [AWAITS_TABLES]: '1' }) },
    });
    this.#children.set(node.name, child);
    if (child.stderr) {
      createInterface({ input: child.stderr }).on('line', (line) => this.#show(node, line));
    }
    child.once('exit', (code, signal) => this.#onExit(node, code, signal));
  }

  #show(node: LocalNode, line: string): void {
    let message = line;
    try {
      const { level, msg, err } = JSON.parse(line) as {
        level: number;
        msg: string;
        err?: { message: string };
      };
      if (msg.startsWith('the DynamoDB API is on')) this.#wasReady.add(node.name);
      message = level > 30 && err ? `${msg}: ${err.message}` : msg;
    } catch {
      // This is not a log line, but the reason why a node cannot start.
    }
    say(`${styled('cyan', node.name)} ${message}`);
  }

  #onExit(node: LocalNode, code: number | null, signal: NodeJS.Signals | null): void {
    this.#children.delete(node.name);
    if (this.#stopping) return;
    if (!this.#wasReady.has(node.name)) {
      this.failed = true;
      void this.stop().then(() => process.exit(1));
      return;
    }
    say(`${styled('cyan', node.name)} ended with ${signal ?? code}; it is started again`);
    setTimeout(() => {
      if (!this.#stopping) this.#spawn(node);
    }, RESTART_MS);
  }
}

async function whenReady(send: Send): Promise<void> {
  const until = performance.now() + READY_MS_MAX;
  while (performance.now() < until) {
    // This rejects while the node does not listen yet.
    const response = await send('DynamoDB_20120810.ListTables', '{}').catch(() => undefined);
    if (response?.status === 200) return;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  throw new Error(`the cluster was not ready within ${READY_MS_MAX / 1000} seconds`);
}

function welcome(urls: readonly string[]): void {
  const [first] = urls;
  const endpoints = urls.map((url) => `  ${url}`).join('\n');
  console.log(`
${styled(['bold', 'green'], 'ready')}: the DynamoDB API, on any of
${endpoints}

Try it (any credentials do):

  AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any AWS_DEFAULT_REGION=local \\
  aws dynamodb list-tables --endpoint-url ${first}

or, without the AWS CLI:

  npx flotilla status --endpoint ${first}

Ctrl-C stops the cluster.`);
}

function giveUp(error: unknown): never {
  fail(error instanceof Error ? error.message : String(error));
}

function say(text: string): void {
  console.log(styled('dim', '· ') + text);
}
