import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { threadId } from 'node:worker_threads';
import type { Node } from '../../src/node/index.ts';
import type { Buggify, Clock, Random } from '../../src/ports/index.ts';
import type { Router } from '../../src/router/index.ts';
import type { Service, ServiceOptions, ServicePorts } from '../../src/service/index.ts';
import type { Software } from '../../src/sim/index.ts';

const REPOSITORY = join(import.meta.dirname, '../..');
const CACHE = join(REPOSITORY, 'node_modules/.cache/released');

/** The released builds, by the highest level that they know. New builds must open their data, and nodes of both must work together. */
export const RELEASED = { 1: '85d7bc4', 3: '07e9028' } as const;

/**
 * Builds a released version from the history of this repository, with the packages that are installed here. Returns the directory. The
 * first call takes some seconds.
 */
export function releasedTree(commit: string = RELEASED[1]): string {
  const tree = join(CACHE, commit);
  if (existsSync(join(tree, 'dist/index.js'))) return tree;
  // Each thread builds in a directory of its own, so that two can do it at the same time.
  const made = `${tree}.${process.pid}.${threadId}`;
  rmSync(made, { recursive: true, force: true });
  mkdirSync(made, { recursive: true });
  const archive = spawnSync(
    'git',
    [
      '-C',
      REPOSITORY,
      'archive',
      commit,
      'src',
      'scripts',
      'types',
      'package.json',
      'tsconfig.json',
      'tsconfig.build.json',
    ],
    { maxBuffer: 1 << 28 },
  );
  if (archive.status !== 0) {
    throw new Error(
      `the released build ${commit} is not in the history of this clone (git fetch --unshallow): ${archive.stderr}`,
    );
  }
  execFileSync('tar', ['-x', '-C', made], { input: archive.stdout });
  const PATH = `${join(REPOSITORY, 'node_modules/.bin')}:${process.env['PATH']}`;
  execFileSync(process.execPath, ['scripts/build.mjs'], {
    cwd: made,
    env: { ...process.env, PATH },
    stdio: 'inherit',
  });
  try {
    renameSync(made, tree);
  } catch {
    rmSync(made, { recursive: true, force: true });
  }
  return tree;
}

/** These modules are shared with the simulator, because errors are recognized by their classes. */
const SHARED = ['ports/index.js', 'engine/engine.js'];

type ClientOf<T> = new (node: Node, clock: Clock, random: Random, buggify?: Buggify) => T;

/** The parts of the first released build that make a node. It has no function that puts them together. */
interface ReleasedParts extends Pick<Software, 'StartError' | 'handle'> {
  readonly Node: { start(options: object): Promise<Node> };
  readonly openIdentity: (disk: object, random: Random, name: string) => Promise<object>;
  readonly Router: ClientOf<Router>;
  readonly ControllerClient: ClientOf<object>;
  readonly LeaderClient: ClientOf<object>;
  readonly startJobs: (node: Node, options: object) => void;
}

/** Does with these parts what `openService` does with those of the present build, except for administration. */
async function openReleased(
  parts: ReleasedParts,
  { openEngine, ...ports }: ServicePorts,
  { name, resharding, ...options }: ServiceOptions,
): Promise<Pick<Service, 'node' | 'router'>> {
  const { clock, random, disk, buggify } = ports;
  const identity = await parts.openIdentity(disk, random, name);
  const engine = await openEngine();
  const node = await parts.Node.start({ ...options, ...ports, identity, engine });
  const router = new parts.Router(node, clock, random, buggify);
  parts.startJobs(node, {
    ...options,
    controller: new parts.ControllerClient(node, clock, random, buggify),
    leaders: new parts.LeaderClient(node, clock, random, buggify),
    clock,
    buggify,
    resharding,
  });
  return { node, router };
}

/** Loads a released build for a machine of the simulator. `dist` is the directory where the simulator itself is built. */
export async function releasedSoftware(
  commit: string = RELEASED[1],
  dist = join(REPOSITORY, 'dist'),
): Promise<Software> {
  const tree = releasedTree(commit);
  const simulated = join(tree, `simulated.${process.pid}`);
  cpSync(join(tree, 'dist'), simulated, { recursive: true });
  for (const module of SHARED) {
    const url = pathToFileURL(join(dist, module)).href;
    writeFileSync(join(simulated, module), `export * from ${JSON.stringify(url)};\n`);
  }
  const load = (room: string) => import(pathToFileURL(join(simulated, room, 'index.js')).href);
  const rooms = await Promise.all(['node', 'router', 'jobs', 'dynamodb'].map(load));
  rmSync(simulated, { recursive: true });
  const parts = Object.assign({}, ...rooms) as ReleasedParts;
  const { StartError, handle } = parts;
  return { openService: (...given) => openReleased(parts, ...given), StartError, handle };
}
