import type { ChildProcess } from 'node:child_process';
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { makeSecrets } from '../../test/support/secrets.ts';
import { enter, memoryGroup, processorGroup } from '../harness/control-group.ts';
import { sleep } from '../harness/proc.ts';
import { mayEnd, run, stop } from '../harness/processes.ts';
import type { Build } from '../harness/run.ts';
import { Access } from '../load/access.ts';
import { Client, OK } from '../load/client.ts';
import { giveEqualShares } from '../systems/equal-shares.ts';
import { argumentsOf, dataOf, launchNode, NODES } from '../systems/flotilla.ts';
import { until } from '../systems/system.ts';

const CAUGHT_UP = /group \d+ caught up by a snapshot/;
const POLL_MS = 250;
/** How long a benchmark waits for long work. */
export const LONG_WORK_MS = 1_800_000;
const BACKLOG = /^flotilla_(index_changes_pending|archive_journal_bytes)\S* [1-9]/m;

/** Waits for long work. It asks rarely, since the responses count as the servers' processor time. */
export async function poll(
  what: string,
  isDone: () => Promise<boolean>,
  intervalMs = POLL_MS,
  timeoutMs = LONG_WORK_MS,
): Promise<void> {
  const end = performance.now() + timeoutMs;
  while (!(await isDone())) {
    if (performance.now() > end) throw new Error(`timed out waiting until ${what}`);
    await sleep(intervalMs);
  }
}

export interface ClusterNode {
  readonly name: string;
  readonly port: number;
  readonly directory: string;
}

/** How a cluster differs from the usual one. */
export interface Shape {
  /** The `--processes` of each node, which then stands for a host. Their numbers leave room for the ports: n1, n3, n5. */
  readonly processes?: number;
  /** Whether the whole logs of the nodes are shown, and not only their errors. */
  readonly isVerbose?: boolean;
  /** The part of a core that each node has from its start, as in a container. It needs root. */
  readonly sharePercent?: number;
  /** The same with the period of Kubernetes, and without a higher weight than other processes. */
  readonly quotaPercent?: number;
}

/** The nodes of one build, which can be killed and started again, with a client. Other nodes can join them. */
export class Cluster {
  readonly name: string;
  readonly access = new Access();
  readonly client: Client;
  readonly #nodes: ClusterNode[];
  readonly #build: Build;
  readonly #directory: string;
  readonly #shape: Shape;
  readonly #founders: readonly number[];
  /** The built source tree of each node that is started from now on. */
  tree: string;
  /** More arguments for each node that is started from now on. */
  nodeArguments: readonly string[];
  /** The memory of each node that is started from now on, its page cache included, in bytes. A limit needs root. */
  memoryBytes: number | undefined;
  /** Whether the log of each node is appended to a file beside its data directory. */
  keepsLogs = false;
  #secrets: Awaited<ReturnType<typeof makeSecrets>> | undefined;
  readonly #processes = new Map<ClusterNode, ChildProcess>();
  readonly #installed = new Map<ClusterNode, number>();

  /** Starts no node yet. */
  constructor(
    build: Build,
    directory: string,
    size = NODES.length,
    flags: readonly string[] = [],
    shape: Shape = {},
  ) {
    this.name = build.name;
    this.tree = build.tree;
    this.nodeArguments = flags;
    this.#build = build;
    this.#directory = directory;
    this.#shape = shape;
    this.#founders = Array.from({ length: size }, (_, i) => this.#numberAt(i));
    this.#nodes = this.#founders.map((i) => this.#nodeOf(i));
    this.client = new Client(this.ports, this.access);
  }

  /** Resolves as soon as all nodes answer. If they are protected, they have `--auth` and TLS, and the client has the key of an administrator. */
  async launch(isProtected = false): Promise<this> {
    const { access, nodes, ports } = this;
    const secrets = isProtected ? await makeSecrets(this.#directory) : undefined;
    this.#secrets = secrets;
    access.ca = secrets?.ca;
    for (const node of nodes) this.startNode(node);
    access.credentials = await secrets?.createKey(access.endpointOf(ports[0] ?? 0), 'admin');
    for (const node of nodes) await this.ready(node);
    return this;
  }

  /** Resolves when no node is down and every group has a leader. */
  async start(): Promise<this> {
    for (const node of this.nodes) this.startNode(node);
    for (const port of this.ports) {
      await until(`${this.name} serves`, async () => {
        const { level, nodes, groups } = await this.status('limit=0', port);
        return (
          level > 1 &&
          nodes.every(({ state }) => state !== 'down') &&
          groups.every(({ leader }) => leader !== '')
        );
      });
    }
    return this;
  }

  /** The nodes flush their memtables before they exit. */
  async stop(): Promise<void> {
    await Promise.all(this.running.map((node) => this.terminate(node)));
  }

  async remove(): Promise<void> {
    await this.kill(...this.nodes);
    for (const { directory } of this.nodes) rmSync(directory, { recursive: true });
  }

  async status(query = '', port = this.ports[0] ?? 0): Promise<ClusterStatus> {
    const path = `/_flotilla/status${query && `?${query}`}`;
    return JSON.parse(await this.client.admin(port, path)) as ClusterStatus;
  }

  command(content: object): Promise<string> {
    return this.client.admin(this.ports[0] ?? 0, '/_flotilla/commands', content);
  }

  /** Sends CreateTable or UpdateTable, and waits until the table and its indexes are active. */
  async alter(operation: string, TableName: string, content: object): Promise<void> {
    await this.client.ask(operation, { TableName, ...content });
    await poll(`${TableName} is active`, async () => {
      const table = await this.client.send('DescribeTable', JSON.stringify({ TableName }));
      return !/Status":"(CREAT|UPDAT|DELET)ING"/.test(table);
    });
  }

  /** Resolves when no table changes any more. */
  async rest(): Promise<void> {
    // This gives each node the newest map.
    await Promise.all(this.nodes.map(() => this.client.ask('ListTables', { Limit: 1 })));
    await poll(
      'the tables rest',
      async () => (await this.status('limit=0')).totals.changing === 0,
      20,
    );
  }

  /** Resolves when indexes and archives have all changes. */
  async drain(): Promise<void> {
    for (const { port } of this.running)
      await poll(
        'no backlog is left',
        async () => !BACKLOG.test(await this.client.admin(port, '/metrics')),
      );
  }

  /** Runs a command such as `nodes drain n1` through a node, and returns its output. */
  runCommand(through: ClusterNode, ...args: readonly string[]): Promise<string> {
    const secrets = this.#secrets;
    return run(process.execPath, [
      join(this.tree, 'dist/cli/main.js'),
      ...args,
      ...['--endpoint', this.access.endpointOf(through.port)],
      ...(secrets ? ['--tls-ca', secrets.caFile, ...secrets.masterFlags] : []),
    ]);
  }

  /** All nodes, including those that were removed or killed. */
  get nodes(): readonly ClusterNode[] {
    return this.#nodes;
  }

  /** The nodes whose processes have not ended. */
  get running(): readonly ClusterNode[] {
    return this.nodes.filter((node) => {
      const child = this.#processes.get(node);
      return child?.exitCode === null && child.signalCode === null;
    });
  }

  get ports(): number[] {
    return this.nodes.map(({ port }) => port);
  }

  get pids(): readonly number[] {
    return this.running.map((node) => this.pidOf(node));
  }

  pidOf(node: ClusterNode): number {
    return this.#processOf(node).pid ?? 0;
  }

  startNode(node: ClusterNode): void {
    const { firstPort, nodeOptions } = this.#build;
    const { processes, isVerbose, sharePercent, quotaPercent } = this.#shape;
    const number = this.#numberAt(this.#nodes.indexOf(node));
    const args = argumentsOf(number, this.#directory, firstPort, this.#founders);
    if (processes) args.push('--processes', `${processes}`);
    if (this.#secrets) args.push('--auth', ...this.#secrets.masterFlags, ...this.#secrets.tlsFlags);
    const all = [...args, ...this.nodeArguments];
    const child = launchNode(`flotilla ${node.name}`, this.tree, nodeOptions, all);
    if (this.memoryBytes) enter(memoryGroup(node.name, this.memoryBytes), child.pid ?? 0);
    if (sharePercent) giveEqualShares([child.pid ?? 0], sharePercent);
    if (quotaPercent) enter(processorGroup(node.name, quotaPercent / 100), child.pid ?? 0);
    this.#processes.set(node, child);
    this.#installed.set(node, 0);
    if (!child.stderr) throw new Error('what a node says must be readable');
    createInterface(child.stderr).on('line', (line) => {
      if (this.keepsLogs) appendFileSync(`${node.directory}.log`, `${line}\n`);
      if (CAUGHT_UP.test(line)) this.#installed.set(node, this.snapshotsOf(node) + 1);
      const message = /"msg":"(.*)"\}$/.exec(line)?.[1] ?? line;
      if (isVerbose) process.stderr.write(`${node.name}: ${message}\n`);
    });
  }

  /** Starts one more node, with an empty directory. */
  join(): ClusterNode {
    const node = this.#nodeOf(this.#numberAt(this.#nodes.length));
    this.#nodes.push(node);
    this.startNode(node);
    return node;
  }

  /** Stops a node with SIGTERM. */
  async terminate(node: ClusterNode): Promise<void> {
    await stop(this.#processOf(node));
  }

  /** From now on, the node may end without ending the run. */
  mayEnd(node: ClusterNode): void {
    mayEnd(this.#processOf(node));
  }

  /** Calls back with the signal or the exit code when the present process of the node exits. That does not end the run. */
  onExit(node: ClusterNode, exited: (how: string) => void): void {
    this.mayEnd(node);
    this.#processOf(node).once('exit', (code, signal) => exited(`${signal ?? code}`));
  }

  /** Kills nodes with SIGKILL. */
  async kill(...nodes: readonly ClusterNode[]): Promise<void> {
    await Promise.all(nodes.map((node) => stop(this.#processOf(node), 'SIGKILL')));
  }

  /** The number of snapshots that a node has installed since its start, according to its log. */
  snapshotsOf(node: ClusterNode): number {
    return this.#installed.get(node) ?? 0;
  }

  /** Resolves when the node answers ListTables with 200. */
  async ready(node: ClusterNode): Promise<void> {
    const answer = () => this.client.attempt(node.port, 'ListTables', {});
    await until(`${node.name} answers`, async () => (await answer()).kind === OK);
  }

  /**
   * The number of entries that a node is behind the leader's commit index, in the group where this is most. Infinite while a group has no
   * leader, or the node does not answer.
   */
  async lagOf(node: ClusterNode, through: ClusterNode): Promise<number> {
    const { groups } = await this.status('', through.port);
    const lags = groups.map(({ leader, lag }) =>
      leader === '' ? Number.POSITIVE_INFINITY : (lag[node.name] ?? Number.POSITIVE_INFINITY),
    );
    return Math.max(...lags);
  }

  /** The sum of the terms of all groups, which rises with each election. */
  async terms(): Promise<number> {
    const statuses = await Promise.all(this.running.map(({ port }) => this.status('', port)));
    return Math.max(
      ...statuses.map(({ groups }) => groups.reduce((sum, { term }) => sum + term, 0)),
    );
  }

  #numberAt(index: number): number {
    return index * (this.#shape.processes ?? 1) + 1;
  }

  #nodeOf(i: number): ClusterNode {
    const { firstPort } = this.#build;
    const directory = dataOf(i, this.#directory, firstPort);
    return { name: `n${i}`, port: firstPort + i, directory };
  }

  #processOf(node: ClusterNode): ChildProcess {
    const child = this.#processes.get(node);
    if (!child) throw new Error(`${node.name} was never started`);
    return child;
  }
}

/** A node that has stalled hands its group over for half a minute. Another node would then do the work of two, and limit the rate. */
export async function untilBalanced(cluster: Cluster): Promise<void> {
  const isBalanced = async () => {
    const { nodes, groups } = await cluster.status('limit=0');
    const leaders = new Set(groups.filter(({ id }) => id > 0).map(({ leader }) => leader));
    return nodes.every(({ name }) => leaders.has(name));
  };
  if (await isBalanced()) return;
  const what = `each of ${cluster.nodes.length} nodes leads a group`;
  console.log(`[${process.uptime().toFixed(0)} s] waiting until ${what}`);
  await poll(what, isBalanced, 2_000);
}
