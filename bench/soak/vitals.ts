/** Measures what a node uses, from /proc and its data directory. Only Linux has /proc. */

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { anonymousMib, cpuOf, TICKS_PER_SECOND, total } from '../harness/proc.ts';
import type { Cluster, ClusterNode } from '../systems/cluster.ts';

const MIB = 2 ** 20;
const BLOCK_BYTES = 512;

export interface Vitals {
  /** The memory of the process without mapped files and shared libraries, in MiB. */
  readonly anonymousMib: number;
  readonly descriptors: number;
  /** The disk space of the log and of the engine, in MiB. */
  readonly logMib: number;
  readonly engineMib: number;
  /** Processor time since the start of the node, in seconds. */
  readonly cpuSeconds: number;
  /** The time of the last write to LMDB's file, in milliseconds. It changes with each flush, and when a snapshot is installed. */
  readonly flushedAt: number;
  /** The names of the log's segments. They change when a segment is begun or used again. */
  readonly segments: string;
}

export function vitalsOf(cluster: Cluster, node: ClusterNode): Vitals {
  return vitalsAt(cluster.pidOf(node), node.directory);
}

export function vitalsAt(pid: number, directory: string): Vitals {
  const log = filesIn(join(directory, 'log'));
  const engine = filesIn(join(directory, 'engine'));
  return {
    anonymousMib: anonymousMib(pid),
    descriptors: readdirSync(`/proc/${pid}/fd`).length,
    logMib: sumMib(log),
    engineMib: sumMib(engine),
    cpuSeconds: total(cpuOf(pid)),
    flushedAt: engine.find(({ name }) => name === 'data.mdb')?.changedAt ?? 0,
    segments: log
      .map(({ name }) => name)
      .sort()
      .join(),
  };
}

interface File {
  readonly name: string;
  readonly bytes: number;
  readonly changedAt: number;
}

/** Lists the files of a directory. A file may disappear in the meantime. */
function filesIn(directory: string): File[] {
  let names: string[];
  try {
    names = readdirSync(directory);
  } catch {
    return [];
  }
  return names.flatMap((name) => {
    const stat = statSync(join(directory, name), { throwIfNoEntry: false });
    if (!stat) return [];
    return [{ name, bytes: stat.blocks * BLOCK_BYTES, changedAt: stat.mtimeMs }];
  });
}

function sumMib(files: readonly File[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0) / MIB;
}

/** The time of all cores together, since the machine was started. */
export interface MachineTime {
  readonly atMs: number;
  /** All time that is neither idle nor waiting for a disk. It includes the time that a host gives to other machines. */
  readonly busySeconds: number;
}

/** Reads `/proc/stat`; see proc_stat(5). */
export function machineTime(): MachineTime {
  const [first = ''] = readFileSync('/proc/stat', 'utf8').split('\n');
  const [user = 0, nice = 0, system = 0, , , irq = 0, softirq = 0, steal = 0] = first
    .split(/\s+/)
    .slice(1)
    .map(Number);
  const ticks = user + nice + system + irq + softirq + steal;
  return { atMs: performance.now(), busySeconds: ticks / TICKS_PER_SECOND };
}
