import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import {
  folderOfProcess,
  processOfFolder,
  readIdentity,
  readRoster,
} from '../../cluster/node/index.ts';
import { nodeDisk } from '../../platform/system/index.ts';
import type { NodeRecord } from '../../state/controller/index.ts';
import { isOfCluster } from './checks.ts';
import { notUsable } from './storage.ts';

/** The state of one process's data directory. */
export interface ProcessDirectory {
  /** Processes are counted from 1. */
  readonly number: number;
  /** `new` until its node has formed or joined a cluster, and `removed` if any directory of the host knows that it has left for good. */
  readonly state: 'new' | 'member' | 'removed';
  /** The nodes of its cluster, as its node has last stored them. */
  readonly nodes?: readonly NodeRecord[] | undefined;
}

/** The first process has the directory itself, so that a node which has run alone keeps its place. The others have folders in it. */
export function directoryOfProcess(directory: string, number: number): string {
  return number === 1 ? directory : join(directory, folderOfProcess(number));
}

/** The numbers of the further processes that have folders in a directory, in ascending order. A directory that cannot be read has none. */
export function furtherProcessesIn(directory: string): number[] {
  try {
    return readdirSync(directory)
      .flatMap((name) => processOfFolder(name) ?? [])
      .sort((a, b) => a - b);
  } catch {
    return [];
  }
}

/** Looks at the data directories of the first process and of all that have a folder. Changes nothing, and rejects with `StartError`. */
export async function readProcessDirectories(directory: string): Promise<ProcessDirectory[]> {
  const found = await Promise.all(
    [1, ...furtherProcessesIn(directory)].map(async (number) => {
      const path = directoryOfProcess(directory, number);
      const disk = nodeDisk(path);
      try {
        if (!(await isOfCluster(path))) return { number, isMember: false };
        const [identity, roster] = [await readIdentity(disk), await readRoster(disk)];
        return { number, identity, roster, isMember: true };
      } catch (error) {
        throw notUsable(path, error);
      }
    }),
  );
  const removed = found.flatMap(({ roster }) => roster?.removed ?? []);
  return found.map(({ number, identity, roster, isMember }) => {
    const isRemoved = removed.some(({ incarnation }) => incarnation === identity?.incarnation);
    return {
      number,
      state: isRemoved ? 'removed' : isMember ? 'member' : 'new',
      nodes: roster?.nodes,
    };
  });
}
