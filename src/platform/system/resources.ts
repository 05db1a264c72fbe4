import { readFileSync } from 'node:fs';
import { availableParallelism, totalmem } from 'node:os';
import { posix } from 'node:path';

export interface Resources {
  /** Whole cores, at least one. */
  readonly cores: number;
  readonly memoryBytes: number;
}

/** Returns the text of a file, or undefined if it cannot be read. */
type ReadFile = (path: string) => string | undefined;

/** The cores and the memory that this process may use. The operating system has already left out cores beyond its cpuset. */
export function availableResources(): Resources {
  return withinControlGroups(
    { cores: availableParallelism(), memoryBytes: totalmem() },
    readIfThere,
  );
}

/** Applies the limits of this process's control groups and of their ancestors, in version 1 or 2 (cgroups(7)). */
export function withinControlGroups(machine: Resources, read: ReadFile): Resources {
  const numberIn = (folder: string, file: string) =>
    Number.parseInt(read(`${folder}/${file}`) ?? '', 10);
  const quotas = foldersOf('cpu', read).flatMap((folder) => {
    const [quota, period] = (read(`${folder}/cpu.max`) ?? '').split(' ').map(Number);
    return [
      (quota ?? 0) / (period ?? 0),
      numberIn(folder, 'cpu.cfs_quota_us') / numberIn(folder, 'cpu.cfs_period_us'),
    ];
  });
  const sizes = foldersOf('memory', read).flatMap((folder) =>
    ['memory.max', 'memory.high', 'memory.limit_in_bytes'].map((file) => numberIn(folder, file)),
  );
  return {
    cores: Math.max(1, Math.floor(lowest(machine.cores, quotas))),
    memoryBytes: lowest(machine.memoryBytes, sizes),
  };
}

/** Without a limit, a file is missing or has `max` or -1. */
function lowest(most: number, limits: readonly number[]): number {
  return Math.min(most, ...limits.filter((limit) => limit > 0));
}

/** The folders of this process's group and of all its ancestors that are mounted. */
function foldersOf(controller: string, read: ReadFile): string[] {
  const groups = linesOf(read('/proc/self/cgroup')).map((line) => {
    const [, controllers = '', ...path] = line.split(':');
    return { controllers: controllers.split(','), path: path.join(':') };
  });
  return linesOf(read('/proc/self/mountinfo')).flatMap((line) => {
    const [mount = '', system = ''] = line.split(' - ');
    const [, , , root = '', point = ''] = mount.split(' ').map(unescaped);
    const [type, , options = ''] = system.split(' ');
    const isFirstVersion = type === 'cgroup' && options.split(',').includes(controller);
    if (!isFirstVersion && type !== 'cgroup2') return [];
    const own = groups.find(({ controllers }) =>
      controllers.includes(isFirstVersion ? controller : ''),
    );
    const below = posix.relative(root, own?.path ?? root);
    // A container may see only a mount of its own group, under another path than the one reported to it.
    const names = below === '' || below.startsWith('..') ? [] : below.split('/');
    return [point, ...names.map((_, i) => posix.join(point, ...names.slice(0, i + 1)))];
  });
}

function linesOf(text = ''): string[] {
  return text.split('\n').filter((line) => line !== '');
}

/** The table of mounts has blanks and backslashes as octal escapes. */
function unescaped(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)));
}

function readIfThere(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}
