import type { ChildProcess } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { enter, memoryGroup } from '../../harness/control-group.ts';
import { mayEnd, stop } from '../../harness/processes.ts';
import { until } from '../../systems/system.ts';
import type { Host } from '../sick-node/hosts.ts';
import { MACHINE_MIB, MIB } from './limits.ts';
import type { Output } from './output.ts';

export type Settings = Readonly<Record<string, string | number | boolean | readonly string[]>>;

export function tomlOf(settings: Settings): string {
  return Object.entries(settings)
    .map(([key, value]) => `${key} = ${JSON.stringify(value)}\n`)
    .join('');
}

export const programOf = (tree: string) => join(tree, 'dist/cli/main.js');

/** One node on its host. If it exits unexpectedly, the run ends. */
export class Member {
  readonly host: Host;
  readonly name: string;
  readonly endpoint: string;
  readonly peer: string;
  readonly directory: string;
  readonly data: string;
  readonly audit: string;
  zone: string;
  /** The modules that Node.js loads before the program. */
  preloads: readonly string[] = [];
  loggedBytes = 0;
  readonly #output: Output;
  readonly #awaited = new Set<string>();
  #process: ChildProcess | undefined;

  constructor(host: Host, parent: string, output: Output) {
    this.host = host;
    this.name = host.name;
    this.zone = `zone-${host.name}`;
    this.endpoint = `https://${host.site.address}:8000`;
    this.peer = `${host.site.address}:7000`;
    this.directory = join(parent, host.name);
    this.data = join(this.directory, 'data');
    this.audit = join(this.directory, 'audit');
    this.#output = output;
  }

  /** Undefined while it does not run. */
  get pid(): number | undefined {
    const child = this.#process;
    return child?.exitCode === null && child.signalCode === null ? child.pid : undefined;
  }

  async start(tree: string, settings: Settings, isLimited: boolean): Promise<void> {
    const { name, zone, data, peer } = this;
    const file = join(this.directory, 'flotilla.toml');
    const own = {
      node: name,
      zone,
      data,
      peer,
      http: new URL(this.endpoint).host,
      'audit-log': this.audit,
    };
    await mkdir(this.directory, { recursive: true });
    await writeFile(file, tomlOf({ ...own, ...settings }));
    const options = ['--disable-proto=delete', ...this.preloads.map((path) => `--import=${path}`)];
    const child = this.host.start([
      process.execPath,
      ...options,
      programOf(tree),
      'start',
      '--config',
      file,
    ]);
    this.#process = child;
    if (isLimited) enter(memoryGroup(name, MACHINE_MIB * MIB), child.pid as number);
    createInterface(child.stderr as Readable).on('line', (line) => {
      this.loggedBytes += line.length + 1;
      this.#output.log(`${name}.log`, line);
      for (const text of this.#awaited) if (line.includes(text)) this.#awaited.delete(text);
    });
  }

  /** Resolves when the node logs this text for the next time. */
  logs(text: string): Promise<void> {
    this.#awaited.add(text);
    return until(`${this.name} logs "${text}"`, async () => !this.#awaited.has(text));
  }

  mayEnd(): void {
    if (this.#process) mayEnd(this.#process);
  }

  async terminate(): Promise<void> {
    if (this.#process) await stop(this.#process);
  }
}
