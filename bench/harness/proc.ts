/** Reads processor time and memory from /proc, which only Linux has. */
import { readdirSync, readFileSync } from 'node:fs';

/** The unit in which the kernel reports processor time. It is the same on every machine that Node.js runs on. */
export const TICKS_PER_SECOND = 100;

/** Processor time in seconds, since the process or thread began. */
export interface CpuTime {
  readonly user: number;
  readonly system: number;
}

export interface Thread {
  readonly id: number;
  readonly name: string;
  readonly time: CpuTime;
}

interface Stat extends Omit<Thread, 'id'> {
  readonly parent: number;
  /** The time of the children that have ended. */
  readonly children: CpuTime;
}

/** Reads `/proc/…/stat`; see proc(5). The name stands in parentheses and may hold anything, so fields count from its end. */
function readStat(path: string): Stat {
  const text = readFileSync(path, 'utf8');
  const close = text.lastIndexOf(')');
  // The first field after the name is field 3 of the man page. The time in the kernel follows that in user mode.
  const fields = text.slice(close + 2).split(' ');
  const seconds = (field: number) => Number(fields[field - 3]) / TICKS_PER_SECOND;
  return {
    name: text.slice(text.indexOf('(') + 1, close),
    parent: Number(fields[4 - 3]),
    time: { user: seconds(14), system: seconds(15) },
    children: { user: seconds(16), system: seconds(17) },
  };
}

export function cpuOf(pid: number): CpuTime {
  return readStat(`/proc/${pid}/stat`).time;
}

/** The threads of a process, in the order in which they were started. */
export function threadsOf(pid: number): readonly Thread[] {
  // Ids wrap around, so that those below the process's own came later.
  const order = ({ id }: Thread) => (id - pid) >>> 0;
  return readdirSync(`/proc/${pid}/task`)
    .flatMap((id) => {
      try {
        return [{ id: Number(id), ...readStat(`/proc/${pid}/task/${id}/stat`) }];
      } catch {
        // The thread has just ended.
        return [];
      }
    })
    .sort((a, b) => order(a) - order(b));
}

export function total({ user, system }: CpuTime): number {
  return user + system;
}

/** The processor time of these processes together, or 0 on a system without /proc. */
export function processorSeconds(pids: readonly number[]): number {
  if (process.platform !== 'linux') return 0;
  return pids.reduce((seconds, pid) => seconds + total(cpuOf(pid)), 0);
}

/** The same to the nanosecond, but without the threads that have ended. */
export function threadSeconds(pids: readonly number[]): number {
  let nanoseconds = 0;
  for (const pid of pids) {
    for (const id of readdirSync(`/proc/${pid}/task`)) {
      try {
        nanoseconds += Number.parseInt(
          readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'utf8'),
          10,
        );
      } catch {
        // The thread has just ended.
      }
    }
  }
  return nanoseconds / 1e9;
}

/** The processor time of these processes and all their descendants, including those that have ended. */
export function familySeconds(pids: readonly number[]): number {
  const all = readdirSync('/proc').flatMap((name) => {
    if (!/^\d+$/.test(name)) return [];
    try {
      const { parent, time, children } = readStat(`/proc/${name}/stat`);
      return [{ id: Number(name), parent, seconds: total(time) + total(children) }];
    } catch {
      // The process has just ended.
      return [];
    }
  });
  const sumOf = (members: typeof all): number =>
    members.reduce(
      (sum, { id, seconds }) => sum + seconds + sumOf(all.filter(({ parent }) => parent === id)),
      0,
    );
  return sumOf(all.filter(({ id }) => pids.includes(id)));
}

/** The processor time of the main threads of these processes. */
export function mainSeconds(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + total(readStat(`/proc/${pid}/task/${pid}/stat`).time), 0);
}

/** The processor time of the children of this process that have ended, or 0 on a system without /proc. */
export function childrenSeconds(): number {
  return process.platform === 'linux' ? total(readStat('/proc/self/stat').children) : 0;
}

/** The bytes that a process or thread has passed to write(2) and its relatives, for files and sockets. `path` is its folder in /proc. */
export function bytesWrittenBy(path: string | number): number {
  return Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${path}/io`, 'utf8'))?.[1]);
}

/** The same for the children of this process that have ended, which the kernel adds to the process but to none of its threads. */
export function bytesWrittenByChildren(): number {
  const own = readdirSync('/proc/self/task').map((id) => bytesWrittenBy(`self/task/${id}`));
  return own.reduce((rest, bytes) => rest - bytes, bytesWrittenBy('self'));
}

/** The value RssAnon of a process in MiB, which `--memory-limit` is about; see proc_pid_status(5). It is 0 for a process that is ending. */
export function anonymousMib(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number(/^RssAnon:\s+(\d+) kB$/m.exec(status)?.[1] ?? 0) / 1024;
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** How busy the processes are together during `ms` milliseconds, in cores. */
export async function loadOf(
  pids: readonly number[],
  ms: number,
  secondsOf = processorSeconds,
): Promise<number> {
  const before = secondsOf(pids);
  const began = performance.now();
  await sleep(ms);
  return (1000 * (secondsOf(pids) - before)) / (performance.now() - began);
}

const QUIET_LOAD = 0.1;
const QUIET_MS = 250;
const QUIET_TRIES = 40;

/** Waits until the processes have finished the work that their last load has left, and rest for one window. It tries 40 windows at most. */
export async function quiet(pids: readonly number[], windowMs = QUIET_MS): Promise<void> {
  if (process.platform !== 'linux') return sleep(4 * windowMs);
  for (let tries = 0; tries < QUIET_TRIES; tries++) {
    // A thread that ends takes its time along, so that the load may be negative.
    if (Math.abs(await loadOf(pids, windowMs, threadSeconds)) < QUIET_LOAD) return;
  }
}
