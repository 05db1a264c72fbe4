import { readFileSync } from 'node:fs';

/** The processor time that all threads of this process have used, in milliseconds. */
export function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/**
 * The heap and the buffers of this process, without the pages of mapped files, which the system takes back when it needs them. Only Linux
 * tells them apart, so that elsewhere this is all resident memory.
 */
export function anonymousMemoryBytes(): number {
  try {
    const kibibytes = /^RssAnon:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1];
    if (kibibytes !== undefined) return 1024 * Number(kibibytes);
  } catch {
    // The system has no such file, or the process has no file descriptor left.
  }
  return residentMemoryBytes();
}

/** On Linux, the resident memory is read from a file. If no file descriptor is left, this returns the peak value instead. */
export function residentMemoryBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return 1024 * process.resourceUsage().maxRSS;
  }
}
