import type { Network, Site } from '../network.ts';
import { Host } from '../sick-node/hosts.ts';
import { Member } from './member.ts';
import type { Output } from './output.ts';
import { Region } from './region.ts';
import { RotationBackups } from './rotation-backups.ts';

export const HOSTS = ['n1', 'n2', 'n3', 'n4', 'eu1'];

/** A main region of three nodes with a spare host, and a remote region of one node. */
export class Deployment {
  readonly directory: string;
  readonly main: Region;
  readonly remote: Region;
  readonly regions: readonly Region[];
  readonly backups: RotationBackups;
  /** It replaces a node, whose host is the next spare. */
  spare: Member;

  constructor(network: Network, directory: string, tree: string, output: Output) {
    const hosts = HOSTS.map(
      (name, i) => new Host(name, network.sites[i] as Site, network, directory),
    );
    this.directory = directory;
    this.main = new Region('us-east-1', hosts.slice(0, 3), directory, tree, output);
    this.remote = new Region('eu-west-1', hosts.slice(4), directory, tree, output);
    this.regions = [this.main, this.remote];
    this.backups = new RotationBackups(this.main);
    this.spare = new Member(hosts[3] as Host, this.main.directory, output);
  }

  get members(): readonly Member[] {
    return this.regions.flatMap(({ members }) => members);
  }

  peerOf(region: Region): Region {
    return region === this.main ? this.remote : this.main;
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.terminate()));
  }
}
