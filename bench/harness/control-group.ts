import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { atEnd, giveUp } from './processes.ts';

const CONTROL_GROUPS = '/sys/fs/cgroup';
const EXIT_MS_MAX = 30_000;

type Limit = readonly [file: string, text: string];

/** Makes a control group that limits the memory of its processes, their page cache included. */
export function memoryGroup(name: string, bytes: number): string {
  const limit = String(Math.floor(bytes));
  return limitedGroup('memory', name, ['memory.limit_in_bytes', limit], ['memory.max', limit]);
}

/** Makes a control group whose processes get only a part of one core. The default period is that of Kubernetes. */
export function processorGroup(name: string, share: number, periodMs = 100): string {
  const period = 1000 * periodMs;
  const quota = Math.round(share * period);
  const inSecond = ['cpu.max', `${quota} ${period}`] as const;
  limitedGroup('cpu', name, ['cpu.cfs_period_us', `${period}`], inSecond);
  return limitedGroup('cpu', name, ['cpu.cfs_quota_us', `${quota}`], inSecond);
}

/** Gives a control group twenty times the usual weight, so that it gets its part of a core on a busy machine, too. */
export function favouredGroup(name: string): string {
  return limitedGroup('cpu', name, ['cpu.shares', '20480'], ['cpu.weight', '2000']);
}

/** Makes a control group whose processes run only while a core has nothing else to do. */
export function idleGroup(name: string): string {
  return limitedGroup('cpu', name, ['cpu.idle', '1'], ['cpu.idle', '1']);
}

/** Makes a control group whose processes may write to a whole disk, given as `major:minor`, at a limited rate. Without a rate, it lifts the limit. */
export function writesGroup(name: string, device: string, perSecond?: number): string {
  return limitedGroup(
    'blkio',
    name,
    ['blkio.throttle.write_iops_device', `${device} ${perSecond ?? 0}`],
    ['io.max', `${device} wiops=${perSecond ?? 'max'}`],
  );
}

/**
 * The group is removed at the end of the run. In version 1 of control groups it lies within that of this process. Version 2 allows no
 * children beside processes, and has one group for all limits.
 */
function limitedGroup(controller: string, name: string, inFirst: Limit, inSecond: Limit): string {
  const groups = readFileSync('/proc/self/cgroup', 'utf8');
  const own = new RegExp(`^\\d+:${controller}(?:,\\w+)?:(.*)$`, 'm').exec(groups)?.[1];
  const parent = own === undefined ? CONTROL_GROUPS : join(CONTROL_GROUPS, controller, own);
  const group = join(parent, `flotilla-bench-${process.pid}-${name}`);
  try {
    if (!existsSync(group)) {
      mkdirSync(group);
      atEnd(() => remove(group));
    }
    const [file, text] = own === undefined ? inSecond : inFirst;
    writeFileSync(join(group, file), text);
  } catch (error) {
    giveUp(`no control group can be made, which needs root: ${error}`);
  }
  return group;
}

/** A process that has just been killed stays in its group until the kernel has freed its memory. */
function remove(group: string): void {
  const deadline = performance.now() + EXIT_MS_MAX;
  while (readFileSync(join(group, 'cgroup.procs'), 'utf8') !== '' && performance.now() < deadline)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  rmdirSync(group);
}

export function enter(group: string, pid: number): void {
  writeFileSync(join(group, 'cgroup.procs'), String(pid));
}
