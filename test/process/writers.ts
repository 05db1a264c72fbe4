import http from 'node:http';
import { onTestFinished } from 'vitest';
import { Pace } from './pace.ts';
import { type ClusterNode, call, until } from './processes.ts';

export interface WriterReport {
  /** Keys of acknowledged writes with their values. */
  readonly acknowledged: Map<string, string>;
  /** The longest time that one connection went without a success, in milliseconds; connections to `excluded` apart. */
  readonly longestGapMs: number;
  readonly failures: number;
}

export interface WriterOptions {
  /** They never slow down, as in the tests that judge the gaps. */
  readonly isRelentless?: boolean;
  readonly valueBytes?: number;
}

interface Writer {
  readonly node: ClusterNode;
  lastSuccess: number;
  longestGap: number;
}

/** Connections that each write one key after the other, a third of them to each node, until they are stopped or the test ends. */
export class Writers {
  readonly pace: Pace;
  readonly #table: string;
  readonly #options: WriterOptions;
  readonly #writers: Writer[];
  readonly #agents: http.Agent[] = [];
  readonly #acknowledged = new Map<string, string>();
  readonly #loops: Promise<void>[];
  #failures = 0;
  #stopped = false;

  constructor(
    nodes: readonly ClusterNode[],
    table: string,
    connections: number,
    prefix: string,
    options: WriterOptions = {},
  ) {
    this.pace = new Pace(connections);
    this.#table = table;
    this.#options = options;
    const now = performance.now();
    this.#writers = Array.from({ length: connections }, (_, i) => ({
      node: nodes[i % nodes.length] as ClusterNode,
      lastSuccess: now,
      longestGap: 0,
    }));
    this.#loops = this.#writers.map((writer, i) => this.#run(writer, `${prefix}-${i}`));
    onTestFinished(async () => void (await this.stop()));
  }

  get count(): number {
    return this.#acknowledged.size;
  }

  /** Resolves when so many more writes have been acknowledged. */
  goOn(more: number): Promise<void> {
    const wanted = this.count + more;
    return this.pace.fullUntil(until('writes go on', () => this.count > wanted));
  }

  /** `excluded`: its connections are not counted in the gaps, since nobody serves them while it is away. */
  async stop(excluded?: ClusterNode): Promise<WriterReport> {
    this.#stopped = true;
    const now = performance.now();
    for (const writer of this.#writers) this.#note(writer, now);
    for (const agent of this.#agents) agent.destroy();
    await this.pace.fullUntil(Promise.all(this.#loops));
    const counted = this.#writers.filter(({ node }) => node !== excluded);
    return {
      acknowledged: this.#acknowledged,
      longestGapMs: Math.max(...counted.map(({ longestGap }) => longestGap)),
      failures: this.#failures,
    };
  }

  #note(writer: Writer, now: number): void {
    writer.longestGap = Math.max(writer.longestGap, now - writer.lastSuccess);
    writer.lastSuccess = now;
  }

  async #run(writer: Writer, prefix: string): Promise<void> {
    const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
    this.#agents.push(agent);
    const { isRelentless = false, valueBytes = 200 } = this.#options;
    for (let n = 0; !this.#stopped; n++) {
      const key = `${prefix}-${n}`;
      const value = `${n} ${'x'.repeat(valueBytes)}`;
      const Item = { pk: { S: key }, v: { S: value } };
      try {
        const { status } = await call(
          writer.node.httpPort,
          'PutItem',
          { TableName: this.#table, Item },
          agent,
        );
        if (status !== 200) throw new Error(`status ${status}`);
        this.#acknowledged.set(key, value);
        if (!this.#stopped) this.#note(writer, performance.now());
      } catch {
        if (this.#stopped) return;
        this.#failures++;
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
      if (!isRelentless) await this.pace.turn();
    }
  }
}
