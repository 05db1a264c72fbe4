import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { DevNodeState, NodeAction } from '../../server/http/index.ts';
import { LOCAL_ARCHIVE_MS, type LocalNode, localStoreIn } from '../../server/library/index.ts';
import { withoutSettings } from '../settings.ts';
import { styled } from '../style.ts';
import { AWAITS_TABLES } from './child.ts';
import type { DevNodes } from './nodes.ts';
import { say } from './say.ts';

export interface FamilyOptions {
  readonly data: string;
  readonly corsOrigins?: readonly string[];
  readonly consoleHosts?: readonly string[];
  readonly enforceThroughput?: boolean;
  readonly waitForIndexes: boolean;
}

const RESTART_MS = 1_000;

/** The processes of a local cluster. It starts a node again that ends, unless the console has killed it. */
export class DevSupervisor implements DevNodes {
  readonly isInMemory = false;
  readonly all: readonly LocalNode[];
  readonly #options: FamilyOptions;
  readonly #children = new Map<string, ChildProcess>();
  readonly #wasReady = new Set<string>();
  readonly #states = new Map<string, DevNodeState>();
  /** For each paused node, the function that lets it continue. */
  readonly #paused = new Map<string, () => void>();
  #stopping = false;
  #hasTables = false;
  failed = false;

  constructor(nodes: readonly LocalNode[], options: FamilyOptions) {
    this.all = nodes;
    this.#options = options;
  }

  start(): void {
    for (const node of this.all) this.#spawn(node);
  }

  get isStopping(): boolean {
    return this.#stopping;
  }

  stateOf(name: string): DevNodeState {
    return this.#states.get(name) ?? 'starting';
  }

  begin(action: NodeAction, name: string): void {
    if (this.#stopping) return;
    const child = this.#children.get(name);
    const set = (state: DevNodeState, text: string) => {
      this.#states.set(name, state);
      say(`${styled('cyan', name)} is ${text} from the console`);
    };
    switch (action) {
      case 'kill-node':
        set('killed', 'killed');
        child?.kill('SIGKILL');
        break;
      case 'pause-node':
        set('paused', 'paused');
        if (child) this.#paused.set(name, suspend(child));
        break;
      case 'resume-node':
        set('running', 'resumed');
        this.#resume(name);
        break;
      case 'restart-node':
        set('starting', 'restarted');
        if (child) child.kill('SIGTERM');
        else for (const node of this.all) if (node.name === name) this.#spawn(node);
    }
  }

  #resume(name: string): void {
    this.#paused.get(name)?.();
    this.#paused.delete(name);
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
    for (const name of this.#paused.keys()) this.#resume(name);
    await Promise.all(ends);
  }

  #spawn(node: LocalNode): void {
    const list = this.all.map(({ name, peer }) => `${name}=${peer}`).join(',');
    const program = fileURLToPath(new URL('./main.js', import.meta.url));
    const args = ['start', '--node', node.name, '--data', node.directory ?? ''];
    args.push('--http', node.http);
    if (node.httpAlso) args.push('--http-also', node.httpAlso);
    args.push('--peer', node.peer, '--initial-cluster', list, '--stop-delay', '0s');
    const { corsOrigins, consoleHosts, enforceThroughput } = this.#options;
    args.push(
      '--backup-store',
      localStoreIn(this.#options.data),
      '--archive-interval',
      `${LOCAL_ARCHIVE_MS / 1000}s`,
    );
    if (corsOrigins) args.push('--cors-origins', corsOrigins.join(','));
    if (consoleHosts) args.push('--console-hosts', consoleHosts.join(','));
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
      createInterface({ input: child.stderr }).on('line', (line) => this.#show(node, child, line));
    }
    child.once('exit', (code, signal) => this.#onExit(node, code, signal));
  }

  #show(node: LocalNode, child: ChildProcess, line: string): void {
    let message = line;
    try {
      const { level, msg, err } = JSON.parse(line) as {
        level: number;
        msg: string;
        err?: { message: string };
      };
      if (msg.startsWith('the DynamoDB API is on')) this.#onReady(node, child);
      message = level > 30 && err ? `${msg}: ${err.message}` : msg;
    } catch {
      // This is not a log line, but the reason why a node cannot start.
    }
    say(`${styled('cyan', node.name)} ${message}`);
  }

  #onReady({ name }: LocalNode, child: ChildProcess): void {
    this.#wasReady.add(name);
    // The line may be read after its process has ended.
    const isCurrent = this.#children.get(name) === child && !child.killed;
    if (isCurrent && this.stateOf(name) === 'starting') this.#states.set(name, 'running');
  }

  #onExit(node: LocalNode, code: number | null, signal: NodeJS.Signals | null): void {
    this.#children.delete(node.name);
    this.#resume(node.name);
    if (this.#stopping || this.stateOf(node.name) === 'killed') return;
    this.#states.set(node.name, 'starting');
    if (!this.#wasReady.has(node.name)) {
      this.failed = true;
      void this.stop().then(() => process.exit(1));
      return;
    }
    say(`${styled('cyan', node.name)} ended with ${signal ?? code}; it is started again`);
    setTimeout(() => {
      const isWanted = this.stateOf(node.name) === 'starting' && !this.#children.has(node.name);
      if (isWanted && !this.#stopping) this.#spawn(node);
    }, RESTART_MS);
  }
}

/**
 * Stops a process until the returned function is called. A stopped node could not notice that this process has been killed, and would
 * keep its ports for ever. A shell therefore waits for the end of a pipe from here, and then lets it continue.
 */
function suspend(child: ChildProcess): () => void {
  const script = `read _; kill -CONT ${child.pid}`;
  const guard = spawn('sh', ['-c', script], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  guard.on('error', () => {});
  child.kill('SIGSTOP');
  return () => {
    guard.kill('SIGKILL');
    child.kill('SIGCONT');
  };
}
