import { type ChildProcess, spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync, readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

/** Whether this process may make containers, for which it must be root. */
export const canContain = spawnSync('unshare', ['--mount', '--pid', '--fork', 'true']).status === 0;

export interface Container {
  /** An empty directory, over which the root file system is mounted. */
  readonly root: string;
  /** `UID:GID` */
  readonly user: string;
  /** Each is `SOURCE:TARGET:ro` or `SOURCE:TARGET:rw`. */
  readonly mounts: readonly string[];
  /** Each is `NAME=VALUE`. The command has no others. */
  readonly variables?: readonly string[];
  /** Whether the command is process 1 of a namespace. It is then the child of the process that is started. */
  readonly isInit?: boolean;
}

/** The words that run a command as a container engine would (container.sh). */
export function inContainer(container: Container, command: readonly string[]): string[] {
  const { root, user, mounts, variables = [], isInit } = container;
  mkdirSync(root, { recursive: true });
  return [
    ...['unshare', '--mount', ...(isInit ? ['--pid', '--kill-child', '--mount-proc'] : [])],
    ...['sh', join(import.meta.dirname, 'container.sh'), root, user, ...mounts, '--'],
    ...['env', '-i', ...variables, ...command],
  ];
}

/** The id that process 1 of a namespace has outside it. `unshare` is the process that has made the namespace. */
export function initOf({ pid }: ChildProcess): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10);
}

/** Puts an installation of Node.js into a container. The whole of it is needed, since it may have libraries of its own. */
export function mountedNode(node = process.execPath): { mount: string; path: string } {
  const real = realpathSync(node);
  const bin = dirname(real);
  return { mount: `${dirname(bin)}:/node:ro`, path: `/node/${basename(bin)}/${basename(real)}` };
}

/** Puts this build and this Node.js into a container. `work` is a directory for temporary files. */
export function mountedBuild(work: string): { mounts: string[]; command: string[] } {
  const node = mountedNode();
  // The copy is readable for the container's user, whatever the mode of the original.
  copyFileSync('package.json', join(work, 'package.json'));
  chmodSync(join(work, 'package.json'), 0o644);
  return {
    mounts: [
      node.mount,
      `${work}/package.json:/opt/flotilla/package.json:ro`,
      ...['dist', 'node_modules'].map((name) => `${resolve(name)}:/opt/flotilla/${name}:ro`),
    ],
    command: [node.path, '/opt/flotilla/dist/cli/main.js'],
  };
}
