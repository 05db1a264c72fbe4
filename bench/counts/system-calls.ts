import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';

const ALL = 'raw_syscalls:sys_enter';
const SHOWN = [
  'read',
  'write',
  'writev',
  'pwrite64',
  'fdatasync',
  'epoll_pwait',
  'futex',
  'getrusage',
];
const EVENTS = new Map([
  [ALL, 'system calls'],
  ...SHOWN.map((name) => [`syscalls:sys_enter_${name}`, `  ${name}`] as const),
]);

/**
 * Begins to count the system calls of all threads of these processes with perf, which hardly slows them down. Returns a function that ends
 * this and has the counts by their labels. There are none if perf is missing or may not read the kernel's tracepoints.
 */
export async function countSystemCalls(
  pids: readonly number[],
): Promise<() => Promise<Map<string, number>>> {
  // perf counts while its command runs, which is until the input ends, and therefore never longer than this process.
  const command = ['sh', '-c', 'echo; cat'];
  const perf = spawn('perf', [
    'stat',
    '-x,',
    '-e',
    [...EVENTS.keys()].join(),
    '-p',
    pids.join(),
    '--',
    ...command,
  ]);
  perf.stdin.on('error', () => {});
  const output = text(perf.stderr);
  await Promise.race([once(perf.stdout, 'data'), once(perf, 'close')]).catch(() => {});
  return async () => {
    perf.stdin.end();
    const counts = new Map<string, number>();
    for (const line of (await output).split('\n')) {
      const [count, , event = ''] = line.split(',');
      const label = EVENTS.get(event);
      if (label) counts.set(label, Number(count) || 0);
    }
    return counts;
  };
}
