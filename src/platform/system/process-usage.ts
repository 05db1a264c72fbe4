import { readSystemFile } from './resources.ts';

/** The processor time that all threads of this process have used, in milliseconds. */
export function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/**
 * The heap and the buffers of this process and of these children, without the pages of mapped files, which the system takes back when it needs them. Only Linux
 * tells them apart, so that elsewhere this is all resident memory.
 */
export function anonymousMemoryBytes(children: readonly number[] = []): number {
  const own = anonymousBytesOf('self') ?? residentMemoryBytes();
  return children.reduce((sum, pid) => sum + (anonymousBytesOf(pid) ?? 0), own);
}

function anonymousBytesOf(pid: number | 'self'): number | undefined {
  const kibibytes = /^RssAnon:\s+(\d+)/m.exec(readSystemFile(`/proc/${pid}/status`) ?? '')?.[1];
  return kibibytes === undefined ? undefined : 1024 * Number(kibibytes);
}

/** On Linux, the resident memory is read from a file. If no file descriptor is left, this returns the peak value instead. */
export function residentMemoryBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return 1024 * process.resourceUsage().maxRSS;
  }
}
