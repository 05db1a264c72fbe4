import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { makeSmallFileSystem } from '../../../test/platform/lmdb/small-file-system.ts';
import { enter, processorGroup, writesGroup } from '../../harness/control-group.ts';
import { deviceOf } from '../../harness/device.ts';
import { atEnd, giveUp, launch, run, stop } from '../../harness/processes.ts';
import type { Network, Site } from '../network.ts';

const VOLUME_MEGABYTES = 4_000;

/** Ends a fault. */
export type Heal = () => unknown;
export const FOR_GOOD: Heal = () => {};

/** A machine with a server, and the faults that can happen to it. */
export class Host {
  readonly name: string;
  readonly site: Site;
  readonly #network: Network;
  readonly #parent: string;
  #volume: string | undefined;
  #directory = '';
  #command: readonly string[] = [];
  #server: ChildProcess | undefined;

  constructor(name: string, site: Site, network: Network, parent: string) {
    this.name = name;
    this.site = site;
    this.#network = network;
    this.#parent = parent;
  }

  /** Starts a server with an empty directory. With `ownVolume`, that is on a file system which can hang. */
  install(commandFor: (directory: string) => readonly string[], ownVolume = false): void {
    if (this.#directory) rmSync(this.#directory, { recursive: true });
    this.#directory = mkdtempSync(join(ownVolume ? this.#mounted() : this.#parent, this.name));
    this.start(commandFor(this.#directory));
  }

  /** Starts the server, by default with the same command as before. */
  start(command = this.#command): ChildProcess {
    this.#command = command;
    this.#server = this.#launch(this.name, this.#command);
    this.#server.stderr?.on('data', (text: string) => {
      for (const [notice] of text.matchAll(/transferring leadership[^"]*/g))
        process.stderr.write(`${this.name}: ${notice}\n`);
    });
    return this.#server;
  }

  async kill(): Promise<void> {
    if (this.#server) await stop(this.#server, 'SIGKILL');
  }

  /** Stops the server in good order. */
  async stop(): Promise<void> {
    if (this.#server) await stop(this.#server, 'SIGTERM');
  }

  freeze(): Heal {
    const server = this.#server;
    server?.kill('SIGSTOP');
    return () => server?.kill('SIGCONT');
  }

  /** The limit lasts as long as the process. */
  starve(share: number): Heal {
    enter(processorGroup(this.name, share), this.#server?.pid ?? 0);
    return FOR_GOOD;
  }

  /** Limits its writes to the disk that has the directory of the run. */
  slowDisk(writesPerSecond: number): Heal {
    const device = deviceOf(this.#parent);
    enter(writesGroup(this.name, device, writesPerSecond), this.#server?.pid ?? 0);
    const heal = () => writesGroup(this.name, device);
    // A process cannot exit before its queued writes are done.
    atEnd(heal);
    return heal;
  }

  async hangDisk(): Promise<Heal> {
    await run('fsfreeze', ['--freeze', this.#mounted()]);
    return () => run('fsfreeze', ['--unfreeze', this.#mounted()]);
  }

  /** Delays what it sends to these sites, by default to all. */
  async delay(ms: number, to = this.#others): Promise<Heal> {
    const script = join(import.meta.dirname, 'delay.py');
    const relay = this.#launch('the relay', [
      'python3',
      script,
      `${ms}`,
      ...to.map(({ address }) => address),
    ]);
    if (relay.stdout) await once(relay.stdout, 'data');
    return () => stop(relay, 'SIGKILL');
  }

  /** Drops a part of the packets that it receives, and unless `isOneWay` of those that it sends. A sender would notice its own filter. */
  async drop(percent: number, isOneWay = false): Promise<Heal> {
    const chance = percent < 100 ? `numgen random mod 100 < ${percent}` : '';
    const sites = [this.site, ...(isOneWay ? [] : this.#others)];
    const nft = (commandFor: (site: Site) => string) =>
      Promise.all(
        sites.map((site) => run('ip', [...site.program.slice(1), 'nft', commandFor(site)])),
      );
    await nft((site) => {
      const from = site === this.site ? 'iifname eth0' : `ip saddr ${this.site.address}`;
      return `table ip fault { chain input { type filter hook input priority 0; ${from} ${chance} drop; }; }`;
    });
    return () => nft(() => 'delete table ip fault');
  }

  get #others(): readonly Site[] {
    return [this.#network.hub, ...this.#network.sites.filter((site) => site !== this.site)];
  }

  #launch(name: string, command: readonly string[]): ChildProcess {
    return launch(name, 'ip', [...this.site.program.slice(1), ...command]);
  }

  #mounted(): string {
    if (this.#volume) return this.#volume;
    const volume =
      makeSmallFileSystem(this.name, VOLUME_MEGABYTES) ?? giveUp('no file system can be mounted');
    atEnd(() => {
      spawnSync('fsfreeze', ['--unfreeze', volume.directory]);
      volume.destroy();
    });
    this.#volume = volume.directory;
    return volume.directory;
  }
}
