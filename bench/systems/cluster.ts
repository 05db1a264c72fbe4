import { rmSync } from 'node:fs';
import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { sleep } from '../harness/proc.ts';
import type { Build } from '../harness/run.ts';
import { Client } from '../load/client.ts';
import { SoakCluster } from '../soak/cluster.ts';
import { until } from './system.ts';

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

/** The nodes of one build as the subject of a benchmark, with a client. */
export class Cluster extends SoakCluster {
  readonly name: string;
  readonly client = new Client(this.ports);

  constructor(
    { name, tree, firstPort, nodeOptions }: Build,
    directory: string,
    size = 3,
    flags: readonly string[] = [],
  ) {
    super({ directory }, tree, firstPort, flags, { size, nodeOptions, isSilent: true });
    this.name = name;
  }

  get pids(): readonly number[] {
    return this.running.map((node) => this.pidOf(node));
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

  async status(query: string, port = this.ports[0]): Promise<ClusterStatus> {
    return JSON.parse(await fetchText(port, `/_flotilla/status?${query}`)) as ClusterStatus;
  }

  command(content: object): Promise<string> {
    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(content),
    };
    return fetchText(this.ports[0], '/_flotilla/commands', request);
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
        async () => !BACKLOG.test(await fetchText(port, '/metrics')),
      );
  }
}

async function fetchText(
  port: number | undefined,
  path: string,
  request?: RequestInit,
): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, request);
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
  return text;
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
