import type { ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { sleep } from '../harness/proc.ts';
import { stop } from '../harness/processes.ts';
import { sdkHeaders } from '../load/sdk-request.ts';
import { argumentsOf, dataOf, launchNode, NODES } from '../systems/flotilla.ts';

/** The resources used by all nodes together. */
export interface Cost {
  readonly cpuMs: number;
  /** The number of bytes written to files and sockets. */
  readonly bytes: number;
}

const POLL_MS = 20;
const PATIENCE_MS = 120_000;

export async function until(what: string, isTrue: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + PATIENCE_MS;
  while (!(await isTrue())) {
    if (performance.now() > end) throw new Error(`waited in vain until ${what}`);
    await sleep(POLL_MS);
  }
}

/** Three node processes. Requests go to each of them in turn, and one that fails ends the run. */
export class Cluster {
  readonly #tree: string;
  readonly #directory: string;
  readonly #port: number;
  readonly #agent = new Agent({ keepAlive: true });
  #nodes: readonly ChildProcess[] = [];
  #requests = 0;

  constructor(tree: string, directory: string, firstPort: number) {
    this.#tree = tree;
    this.#directory = directory;
    this.#port = firstPort;
  }

  get pids(): readonly number[] {
    return this.#nodes.map(({ pid }) => pid ?? 0);
  }

  /** Since the nodes were started. */
  get cost(): Cost {
    let cpuMs = 0;
    let bytes = 0;
    for (const pid of this.pids) {
      // `stat` counts hundredths of seconds, and `schedstat` nanoseconds.
      for (const thread of readdirSync(`/proc/${pid}/task`)) {
        cpuMs +=
          Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10) / 1e6;
      }
      bytes += Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);
    }
    return { cpuMs, bytes };
  }

  async costOf(work: () => Promise<unknown>): Promise<Cost> {
    const before = this.cost;
    await work();
    const { cpuMs, bytes } = this.cost;
    return { cpuMs: cpuMs - before.cpuMs, bytes: bytes - before.bytes };
  }

  /** Resolves when every node is up and every group has a leader. */
  async start(): Promise<void> {
    this.#nodes = NODES.map((i) =>
      launchNode(`n${i}`, this.#tree, [], argumentsOf(i, this.#directory, this.#port)),
    );
    const serves = ({ level, nodes, groups }: ClusterStatus) =>
      level > 1 &&
      nodes.every(({ state }) => state === 'up') &&
      groups.every(({ leader }) => leader !== '');
    await until('the nodes serve', () =>
      Promise.all(NODES.map(() => this.status('limit=0'))).then(
        (all) => all.every(serves),
        () => false,
      ),
    );
  }

  async stop(): Promise<void> {
    this.#agent.destroy();
    await Promise.all(this.#nodes.map((node) => stop(node)));
  }

  async remove(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => stop(node, 'SIGKILL')));
    for (const i of NODES) rmSync(dataOf(i, this.#directory, this.#port), { recursive: true });
  }

  ask<Answer>(operation: string, content: object): Promise<Answer> {
    const length = Buffer.byteLength(JSON.stringify(content));
    const headers = sdkHeaders(operation, this.#port + 1, { length });
    return this.#send('/', headers, content);
  }

  status(query: string): Promise<ClusterStatus> {
    return this.#send(`/_flotilla/status?${query}`, {});
  }

  command(content: object): Promise<unknown> {
    return this.#send('/_flotilla/commands', { 'content-type': 'application/json' }, content);
  }

  /** Resolves when no table changes any more. */
  async rest(): Promise<void> {
    // This gives each node the newest map.
    await Promise.all(NODES.map(() => this.ask('ListTables', { Limit: 1 })));
    await until(
      'the tables rest',
      async () => (await this.status('limit=0')).totals.changing === 0,
    );
  }

  #send<Answer>(path: string, headers: Record<string, string>, content?: object): Promise<Answer> {
    const port = this.#port + 1 + (this.#requests++ % NODES.length);
    const options = { host: '127.0.0.1', port, path, headers, agent: this.#agent };
    return new Promise((resolve, reject) => {
      request({ ...options, method: content ? 'POST' : 'GET' }, (answer) => {
        text(answer).then((body) => {
          if (answer.statusCode === 200) resolve(JSON.parse(body) as Answer);
          else
            reject(new Error(`${headers['x-amz-target'] ?? path}: ${answer.statusCode} ${body}`));
        }, reject);
      })
        .on('error', reject)
        .end(content && JSON.stringify(content));
    });
  }
}
