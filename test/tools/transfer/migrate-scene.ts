import { setMaxListeners } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { type Cluster, startCluster } from '../../../src/index.ts';
import { clientOn, connect, errorSummary } from '../../../src/tools/client/index.ts';
import { Migration } from '../../../src/tools/transfer/index.ts';
import type { Safeguard } from '../../../src/tools/transfer/portable.ts';
import { AwkwardStreams, RETRIES } from '../awkward-streams.ts';
import { definitionOf } from '../triggers/scene.ts';
import { clientOf, itemsIn, type Typed } from './support.ts';

/** A request of the migration. The hook may throw in place of the response. */
export type Hook = (side: 'from' | 'to', operation: string, input: Typed) => unknown;

interface RunOptions {
  readonly finishes?: boolean;
  readonly readUnitsMax?: number;
  readonly without?: readonly Safeguard[];
  readonly before?: Hook;
}

/** One run of `flotilla migrate` in this process. */
export interface Run {
  readonly migration: Migration;
  /** The exit code of the command, with the reason of a failure. */
  readonly ended: Promise<{ readonly code: number; readonly reason?: string }>;
  /** No further request is sent, and the state stays as it is on the disk at this moment. */
  kill(): void;
}

/** Starts a source and a target for the tests of a file. The function makes a table in the source. */
export function useScenes({ enforceThroughput = false } = {}) {
  let clusters: Cluster[] = [];
  const scenes: MigrationScene[] = [];
  beforeAll(async () => {
    clusters = await Promise.all([
      startCluster({ nodes: 1, enforceThroughput }),
      startCluster({ nodes: 1 }),
    ]);
  });
  afterAll(async () => {
    for (const scene of scenes) scene.close();
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  });
  const sceneOf = async (table: string, { seed = 1, isAwkward = true, definition = {} } = {}) => {
    const [from = '', to = ''] = clusters.map(({ clientConfig }) => clientConfig.endpoint);
    const client = clientOf({ endpoint: from });
    await client.call('CreateTable', { ...definitionOf(table), ...definition });
    const { Table } = await client.call<{ Table: Typed }>('DescribeTable', { TableName: table });
    client.close();
    const proxy = new AwkwardStreams(from, String(Table['LatestStreamArn']), seed);
    const scene = new MigrationScene(table, proxy, isAwkward ? undefined : from, to);
    scenes.push(scene);
    return scene;
  };
  return Object.assign(sceneOf, { source: () => clusters[0] as Cluster });
}

export class MigrationScene {
  readonly directory = mkdtempSync(join(tmpdir(), 'flotilla-migration-'));
  readonly notices: string[] = [];
  readonly table: string;
  readonly proxy: AwkwardStreams;
  readonly to: string;
  readonly source;
  readonly target;
  readonly #transports;
  readonly #runs: Run[] = [];

  /** With `from`, the proxy is not used. */
  constructor(table: string, proxy: AwkwardStreams, from: string | undefined, to: string) {
    this.table = table;
    this.proxy = proxy;
    this.to = to;
    this.#transports = {
      from: from === undefined ? proxy : connect({ endpoint: from }),
      to: connect({ endpoint: to }),
    };
    this.source = clientOn(this.#transports.from, RETRIES);
    this.target = clientOn(this.#transports.to, RETRIES);
  }

  put(id: string, more: Typed = {}): Promise<unknown> {
    return this.source.call('PutItem', { TableName: this.table, Item: { id: { S: id }, ...more } });
  }

  remove(id: string): Promise<unknown> {
    return this.source.call('DeleteItem', { TableName: this.table, Key: { id: { S: id } } });
  }

  /** The items of the target, and those of the source. */
  items(): Promise<[Map<string, Typed>, Map<string, Typed>]> {
    return Promise.all([itemsIn(this.target, this.table), itemsIn(this.source, this.table)]);
  }

  finish(before: Hook = () => {}): Run['ended'] {
    return this.start({ finishes: true, before }).ended;
  }

  start({ finishes = false, readUnitsMax, without, before }: RunOptions = {}): Run {
    const stop = new AbortController();
    setMaxListeners(0, stop.signal);
    const inFlight: Promise<unknown>[] = [];
    let left: Map<string, Buffer> | undefined;
    const clientFor = (side: 'from' | 'to') => {
      const send = async (target: string, text: string, id?: string) => {
        if (left) throw stop.signal.reason;
        // A request at which the hook kills is on its way already, and takes effect.
        await before?.(side, target.replace(/.*\./, ''), JSON.parse(text));
        return this.#transports[side].send(target, text, id);
      };
      const counted: typeof send = (...request) => {
        const sent = send(...request);
        inFlight.push(sent.catch(() => {}));
        return sent;
      };
      return clientOn({ send: counted }, { ...RETRIES, stopping: stop.signal });
    };
    const migration = new Migration({
      from: clientFor('from'),
      to: clientFor('to'),
      tables: [this.table],
      directory: this.directory,
      segments: 2,
      readUnitsMax,
      enablesStream: false,
      overwrites: false,
      finishes,
      without,
      stop,
      notice: (message) => this.notices.push(message),
    });
    const end = async () => {
      const reason = await migration.run().then(() => undefined, errorSummary);
      stop.abort(new Error('ended'));
      await Promise.all(inFlight);
      if (left) this.#restore(left);
      if (left || reason) return { code: left ? 137 : 1, reason: reason ?? 'killed' };
      const phase = migration.status[0]?.phase ?? '';
      return ['changing', 'different'].includes(phase) ? { code: 1, reason: phase } : { code: 0 };
    };
    const kill = () => {
      if (stop.signal.aborted) return;
      left = this.#files();
      stop.abort(new Error('killed'));
    };
    const run = { migration, ended: end(), kill };
    this.#runs.push(run);
    return run;
  }

  close(): void {
    for (const run of this.#runs) run.kill();
    for (const one of [this.proxy, this.source, this.target]) one.close();
    rmSync(this.directory, { recursive: true, force: true });
  }

  get #folder(): string {
    return join(this.directory, `table-${this.table}`);
  }

  /** The state is read before the spool, which may only be ahead of it. */
  #files(): Map<string, Buffer> {
    mkdirSync(this.#folder, { recursive: true });
    const files = new Map<string, Buffer>();
    for (const pattern of [/^state\.json$/, /\.spool$/])
      for (const name of readdirSync(this.#folder).filter((one) => pattern.test(one))) {
        try {
          files.set(name, readFileSync(join(this.#folder, name)));
        } catch (error) {
          // A segment that is being released.
          if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
        }
      }
    return files;
  }

  #restore(files: ReadonlyMap<string, Buffer>): void {
    rmSync(this.#folder, { recursive: true, force: true });
    mkdirSync(this.#folder, { recursive: true });
    for (const [name, bytes] of files) writeFileSync(join(this.#folder, name), bytes);
  }
}
