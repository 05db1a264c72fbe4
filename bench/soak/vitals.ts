/** Measures what a node uses, from /proc and its data directory. Only Linux has /proc. */

import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { anonymousMib } from '../harness/proc.ts';

const MIB = 2 ** 20;
const BLOCK_BYTES = 512;

export interface Vitals {
  /** The memory of the process without mapped files and shared libraries, in MiB. */
  readonly anonymousMib: number;
  readonly descriptors: number;
  /** The disk space of the log and of the engine, in MiB. */
  readonly logMib: number;
  readonly engineMib: number;
}

export function vitalsAt(pid: number, directory: string): Vitals {
  return {
    anonymousMib: anonymousMib(pid),
    descriptors: readdirSync(`/proc/${pid}/fd`).length,
    logMib: allocatedMib(join(directory, 'log')),
    engineMib: allocatedMib(join(directory, 'engine')),
  };
}

/** The disk space of the files in a directory. A file may disappear in the meantime. */
function allocatedMib(directory: string): number {
  let names: string[];
  try {
    names = readdirSync(directory);
  } catch {
    return 0;
  }
  const blocksOf = (name: string) =>
    statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0;
  return (names.reduce((sum, name) => sum + blocksOf(name), 0) * BLOCK_BYTES) / MIB;
}
