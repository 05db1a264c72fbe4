import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { ApiClient } from '../../../src/tools/client/index.ts';
import { launch, stop } from '../../harness/processes.ts';
import { argumentsOf } from '../../systems/flotilla.ts';
import type { Site } from '../network.ts';
import { progress } from '../stage.ts';
import { apiAt } from './replicas.ts';

interface Options {
  readonly tree: string;
  readonly port: number;
  readonly nodes: number;
}

/** The cluster of one region, whose nodes share a network namespace. */
export class Region {
  readonly name: string;
  readonly site: Site;
  /** From 1 on. */
  readonly nodes: readonly number[];
  readonly ports: readonly number[];
  /** A client of the first node. */
  readonly api: ApiClient;
  /** More arguments for each node that is started from now on. */
  nodeArguments: readonly string[] = [];
  /** The copies that began because a journal had lost changes, according to the logs. */
  gaps = 0;
  readonly #options: Options;
  readonly #directory: string;
  readonly #processes = new Map<number, ChildProcess>();

  constructor(name: string, site: Site, directory: string, options: Options) {
    this.name = name;
    this.site = site;
    this.nodes = Array.from({ length: options.nodes }, (_, i) => i + 1);
    this.ports = this.nodes.map((node) => options.port + node);
    this.api = apiAt(`http://${site.address}:${this.ports[0]}`);
    this.#options = options;
    this.#directory = directory;
  }

  /** Resolves when the node serves. */
  async start(node: number): Promise<void> {
    const { tree, port } = this.#options;
    const name = `${this.name} n${node}`;
    const http = `${this.site.address}:${port + node}`;
    const [command = '', ...args] = [
      ...this.site.program,
      // Builds that do not know the flag --insecure ignore the variable.
      ...['env', 'FLOTILLA_INSECURE=true', process.execPath, join(tree, 'dist/cli/main.js')],
      ...argumentsOf(node, this.#directory, port, this.nodes),
      ...['--http', http, ...this.nodeArguments],
    ];
    const child = launch(name, command, args);
    this.#processes.set(node, child);
    createInterface(child.stderr as Readable).on('line', (line) => {
      if (line.includes('the journal has lost changes')) this.gaps += 1;
      progress(`${name}: ${/"msg":"(.*)"\}$/.exec(line)?.[1] ?? line}`);
    });
    const api = apiAt(`http://${http}`);
    await api.call('ListTables', {});
    api.close();
  }

  /** Kills a node with SIGKILL, and starts it again. */
  async crash(node: number): Promise<void> {
    await stop(this.#processes.get(node) as ChildProcess, 'SIGKILL');
    await this.start(node);
  }
}
