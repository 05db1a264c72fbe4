import { spawnSync } from 'node:child_process';
import { refuse } from './processes.ts';

/** A program that a run needs, and the command that installs it. */
export interface Tool {
  readonly command: string;
  readonly install: string;
  /** The name under which its version is published, if it is a system under test. */
  readonly system?: string;
}

export type Need = Tool | 'root';

const debian = (command: string, packages = command): Tool => ({
  command,
  install: `apt-get install ${packages}`,
});
export const fromCondaForge = (command: string, packages: string): Tool => ({
  command,
  install: `micromamba install -c conda-forge ${packages}`,
});

export const CHRT = debian('chrt', 'util-linux');
export const GO = debian('go', 'golang-go');
export const ETCD: Tool = { ...debian('etcd', 'etcd-server'), system: 'etcd' };
export const MONGOD: Tool = { ...fromCondaForge('mongod', 'mongodb'), system: 'MongoDB' };
export const HAPROXY = debian('haproxy');
export const IP = debian('ip', 'iproute2');
export const NFT = debian('nft', 'nftables');
export const PYTHON = debian('python3');

/** Ends the run if something is missing, with one line for each. Returns the versions of the systems under test. */
export function checkNeeds(needs: readonly Need[]): Record<string, string> {
  const versions: Record<string, string> = {};
  const missing = needs.flatMap((need) => {
    if (need === 'root') return process.getuid?.() === 0 ? [] : 'this run needs root';
    const { error, stdout } = spawnSync(need.command, ['--version'], { encoding: 'utf8' });
    if (error) return `${need.command} is missing. It comes with: ${need.install}`;
    if (need.system) versions[need.system] = /\d+\.\d+\.\d+/.exec(stdout)?.[0] ?? '';
    return [];
  });
  return missing.length === 0 ? versions : refuse(missing.join('\n'));
}
