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

/** The cores and the memory that this process may use. */
export function availableResources(): Resources {
  return withinControlGroups(
    { cores: availableParallelism(), memoryBytes: totalmem() },
    readSystemFile,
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
    cores: Math.max(1, Math.floor(lowest(allowedCores(read) || machine.cores, quotas))),
    memoryBytes: lowest(machine.memoryBytes, sizes),
  };
}

/**
 * The number of cores that are online and in the affinity mask of this process, or 0 if Linux does not say. `availableParallelism` is only
 * the fallback: libuv 1.49 and 1.50 multiply the quota by `cpu.weight` or `cpu.shares`, which follow a pod's request and limit nothing.
 */
function allowedCores(read: ReadFile): number {
  const allowed = /^Cpus_allowed_list:(.*)$/m.exec(read('/proc/self/status') ?? '')?.[1];
  const online = new Set(coresIn(read('/sys/devices/system/cpu/online')));
  return coresIn(allowed).filter((core) => online.has(core)).length;
}

/** The numbers in a list such as `0-3,8`. */
function coresIn(list = ''): number[] {
  return [...list.matchAll(/(\d+)(?:-(\d+))?/g)].flatMap(([, first, last = first]) =>
    Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => Number(first) + i),
  );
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

/** Undefined if the system has no such file, or the process has no file descriptor left. */
export function readSystemFile(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}
