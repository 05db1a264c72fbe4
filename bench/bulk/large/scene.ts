import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { evict } from '../../harness/device.ts';
import { threadsOf } from '../../harness/proc.ts';
import type { Build } from '../../harness/run.ts';
import { Cluster, type ClusterNode } from '../../systems/cluster.ts';
import { dataOf } from '../../systems/flotilla.ts';
import { BUCKET, Operator, patiently, waitUntil } from '../operator.ts';
import { Orders } from './orders.ts';
import { type State, writeState } from './state.ts';

export const TABLE = 'orders';
/** The table that clients use in every step. */
export const SMALL_TABLE = 'visits';
const FOUNDERS = 3;
const MEMORY_LIMIT = '512MiB';
const MEMORY_BYTES = 2 ** 30;

/** The directory of a run, with its state and its nodes. */
export class Scene {
  readonly directory: string;
  readonly bucket: string;
  readonly state: State;
  readonly orders: Orders;
  readonly cluster: Cluster;
  readonly operator: Operator;
  /** The orders that clients overwrite in a second while a node is replaced. */
  readonly overwrites: number;

  constructor(directory: string, state: State, build: Build, overwrites: number) {
    this.overwrites = overwrites;
    this.directory = directory;
    this.bucket = join(directory, 'bucket');
    this.state = state;
    this.orders = new Orders(state.items);
    const store = join(directory, 'store');
    mkdirSync(store, { recursive: true });
    this.cluster = new Cluster({ ...build, firstPort: state.port }, directory, FOUNDERS, [
      ...['--memory-limit', MEMORY_LIMIT, '--backup-store', store],
      ...['--buckets', `${BUCKET}=${this.bucket}`],
    ]);
    this.cluster.memoryBytes = MEMORY_BYTES;
    this.cluster.keepsLogs = true;
    this.operator = new Operator(this.cluster, state.items);
  }

  get replaced(): ClusterNode {
    return this.cluster.nodes[FOUNDERS - 1] as ClusterNode;
  }

  save(): void {
    writeState(this.directory, { ...this.state, pids: this.cluster.pids });
  }

  say(text: string): void {
    const line = `${new Date().toISOString().slice(11, 19)} ${text}`;
    console.log(line);
    appendFileSync(join(this.directory, 'progress.log'), `${line}\n`);
  }

  /** Starts the nodes that the cluster had when the run ended. */
  async start(): Promise<void> {
    const { cluster, state } = this;
    await this.#endOrphans();
    // Pages that are cached already would not count towards the memory of a node.
    evict(this.directory);
    const isReplaced = state.steps['replace']?.figures !== undefined;
    for (const node of cluster.nodes) {
      if (node !== this.replaced || !isReplaced) cluster.startNode(node);
    }
    if (existsSync(dataOf(FOUNDERS + 1, this.directory, state.port))) cluster.join();
    this.save();
    await this.#untilServing();
    await this.operator.createTable(SMALL_TABLE);
  }

  /** Frees the disk space of the imported objects. The nodes need the folder to start. */
  removeInput(): void {
    for (const name of readdirSync(this.bucket)) rmSync(join(this.bucket, name));
  }

  /** Starts the fourth node, unless it runs. */
  async join(): Promise<void> {
    if (this.cluster.nodes.length === FOUNDERS) this.cluster.join();
    this.save();
    await this.#untilServing();
  }

  /** Removes the drained node from the cluster and from the disk. */
  async retire(): Promise<void> {
    const { cluster, replaced } = this;
    if (cluster.running.includes(replaced)) await cluster.kill(replaced);
    rmSync(replaced.directory, { recursive: true, force: true });
    await patiently(async () => {
      const { nodes } = await cluster.status('limit=0');
      if (nodes.some(({ name }) => name === replaced.name))
        await cluster.command({ kind: 'remove-node', node: replaced.name });
    });
  }

  async #untilServing(): Promise<void> {
    for (const { name, port } of this.cluster.running) {
      await waitUntil(`${name} serves`, async () => {
        const status = await this.cluster.status('limit=0', port).catch(() => undefined);
        return (
          status !== undefined &&
          status.level > 1 &&
          status.groups.every(({ leader }) => leader !== '')
        );
      });
    }
  }

  /** An id may belong to another process by now, so the command line must name this directory. */
  async #endOrphans(): Promise<void> {
    const isOrphan = (pid: number) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(`--data\0${this.directory}/`);
      } catch {
        return false;
      }
    };
    const orphans = this.state.pids.filter(isOrphan);
    for (const pid of orphans) process.kill(pid, 'SIGKILL');
    // The command line is gone before the files and ports are closed.
    const hasEnded = (pid: number) => !existsSync(`/proc/${pid}`) || threadsOf(pid).length <= 1;
    await waitUntil('the old nodes have ended', () => Promise.resolve(orphans.every(hasEnded)));
  }
}
