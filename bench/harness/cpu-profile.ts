/** Reads CPU profiles in the format of the DevTools protocol, as `node --cpu-prof` writes them. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

interface CallFrame {
  readonly functionName: string;
  readonly url: string;
  /** The line on which the function begins, counted from 0. */
  readonly lineNumber: number;
}

interface ProfileNode {
  readonly id: number;
  readonly callFrame: CallFrame;
  readonly children?: readonly number[];
}

export interface Profile {
  readonly nodes: readonly ProfileNode[];
  /** Microseconds of the monotonic clock. */
  readonly startTime: number;
  readonly samples: readonly number[];
  /** Microseconds between a sample and the one before it. */
  readonly timeDeltas: readonly number[];
}

/** A span of time, in microseconds of the monotonic clock. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** File names have the form `CPU.DATE.TIME.PID.THREAD.SEQUENCE.cpuprofile`. Thread 0 is the main thread. */
const MAIN_THREAD = /^CPU\.\d+\.\d+\.\d+\.0\.\d+\.cpuprofile$/;

/** Reads the profiles of the main threads from a directory. */
export function readProfiles(directory: string): readonly Profile[] {
  return readdirSync(directory)
    .filter((name) => MAIN_THREAD.test(name))
    .map((name) => JSON.parse(readFileSync(join(directory, name), 'utf8')) as Profile);
}

/** Whether time is attributed to folders and packages, or to single functions. */
export type Grouping = 'part' | 'function';

/**
 * Divides the time within the span that was not idle among the parts of the program. The shares add up to 1. Throws if there is no sample
 * in the span.
 */
export function sharesOf(
  profiles: readonly Profile[],
  span: Span = { from: -Infinity, to: Infinity },
  by: Grouping = 'part',
): ReadonlyMap<string, number> {
  const times = new Map<string, number>();
  let busy = 0;
  for (const profile of profiles) {
    const parts = partsOf(profile.nodes, by);
    for (const [id, time] of selfTimesOf(profile, span)) {
      const part = parts.get(id);
      if (part === undefined) continue;
      times.set(part, (times.get(part) ?? 0) + time);
      busy += time;
    }
  }
  if (busy === 0) throw new Error(`no sample between ${span.from} and ${span.to} us`);
  return new Map([...times].map(([part, time]) => [part, time / busy]));
}

/** The time within the span that each node of the call tree has taken without its callees, by its id. */
export function selfTimesOf(
  { startTime, samples, timeDeltas }: Profile,
  span: Span,
): ReadonlyMap<number, number> {
  const times = new Map<number, number>();
  let now = startTime;
  for (const [i, id] of samples.entries()) {
    const delta = timeDeltas[i] ?? 0;
    now += delta;
    if (now >= span.from && now <= span.to) times.set(id, (times.get(id) ?? 0) + delta);
  }
  return times;
}

export function functionOf(frame: CallFrame): string {
  const module = moduleOf(frame).replace(/^.*\/(dist|node_modules)\//, '');
  return `${frame.functionName || `line ${frame.lineNumber + 1}`} ${module}`.trim();
}

/** The part that each node of the call tree belongs to. Idle time and the profiler's own functions have none. */
function partsOf(nodes: readonly ProfileNode[], by: Grouping): ReadonlyMap<number, string> {
  const parents = new Map(nodes.flatMap((node) => (node.children ?? []).map((id) => [id, node])));
  const parts = new Map<number, string>();
  const nameOf = (frame: CallFrame) =>
    by === 'part' ? partOf(moduleOf(frame)) : functionOf(frame);
  for (const node of nodes) {
    const { functionName, url } = node.callFrame;
    // Starting the profiler takes some time, which is also in the profile.
    if (functionName === '(idle)' || url === 'node:inspector') continue;
    if (functionName === '(garbage collector)') parts.set(node.id, 'garbage collector');
    else if (functionName.startsWith('(')) parts.set(node.id, 'event loop and kernel');
    else if (url) parts.set(node.id, nameOf(node.callFrame));
    else {
      // A native function belongs to the script that calls it.
      let caller: ProfileNode | undefined = node;
      while (caller && !caller.callFrame.url) caller = parents.get(caller.id);
      const native = by === 'part' ? 'native' : functionName;
      parts.set(node.id, caller ? `${native}, by ${nameOf(caller.callFrame)}` : native);
    }
  }
  return parts;
}

/** The module of each line of the bundles that were read. */
const bundles = new Map<string, readonly string[]>();

/** The path of the module that a function is from. In a bundle, esbuild begins each module with a comment that has this path. */
function moduleOf({ url, lineNumber }: CallFrame): string {
  if (!/^file:.*\/dist\/cli\//.test(url)) return url;
  let modules = bundles.get(url);
  if (!modules) {
    let module = url;
    modules = readFileSync(fileURLToPath(url), 'utf8')
      .split('\n')
      .map((line) => {
        const path = /^\/\/ (?:src|dist)\/(\S+)\.[jt]s$/.exec(line)?.[1];
        if (path) module = `/dist/${path}.js`;
        return module;
      });
    bundles.set(url, modules);
  }
  return modules[lineNumber] ?? url;
}

/** The name of a folder of src/, a part of Node.js, or a package. */
function partOf(url: string): string {
  const installed = /\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url);
  if (installed) return `package ${installed[1]}`;
  const room = /\/dist\/([^/]+?)(?:\.js)?(?:\/|$)/.exec(url);
  if (room) return `src/${room[1]}`;
  if (/^node:(_http|internal\/http)/.test(url)) return 'node:http';
  if (/^node:(net|events|_?stream|internal\/(net|streams?|stream_base_commons))/.test(url))
    return 'node:net, streams';
  return 'other of Node.js';
}
