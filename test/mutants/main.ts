/**
 * `npm run sim:mutants`: switches on known mistakes, one at a time, and looks for a seed with which the simulator finds each.
 * Each is a copy of the source with one place changed, and built. With `--write`, the seeds that found them are kept in seeds.json.
 */

import { spawn } from 'node:child_process';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { buildSync, transformSync } from 'esbuild';
import { SIMULATION_FLAGS } from '../simulation-flags.ts';
import { BACKUP_MUTANTS } from './backups.ts';
import { failureOf } from './directed.ts';
import { EXPIRY_MUTANTS } from './expiry.ts';
import type { Mutant } from './mutant.ts';
import { MUTANTS } from './mutants.ts';
import { NEIGHBOUR_MUTANTS } from './neighbours.ts';
import { OUTSIDE_MUTANTS } from './outside.ts';
import { STREAM_LOSS_MUTANTS, STREAM_MUTANTS } from './streams.ts';
import { TRANSACTION_MUTANTS } from './transactions.ts';
import type { WorldKind } from './worlds.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1000' },
    only: { type: 'string', multiple: true, default: [''] },
    jobs: { type: 'string', default: String(availableParallelism()) },
    write: { type: 'boolean', default: false },
  },
});

const ROOT = join(import.meta.dirname, '../..');
const CACHE = join(ROOT, 'node_modules/.cache/mutants');
const HUNT = join(CACHE, 'hunt.mjs');
const SEEDS = join(import.meta.dirname, 'seeds.json');
const NODES = 3;

export interface Found {
  readonly mutant: Mutant;
  /** Undefined if no seed found it. */
  readonly seed: number | undefined;
  readonly what: string;
}

// Each world has a process of its own, which loads a bundle faster than the source.
buildSync({
  entryPoints: [join(import.meta.dirname, 'hunt.ts')],
  outfile: HUNT,
  bundle: true,
  platform: 'node',
  format: 'esm',
  packages: 'external',
});

const knownSeeds: Record<string, number> = JSON.parse(readFileSync(SEEDS, 'utf8'));
const chosen = MUTANTS.filter(({ name }) => values.only.some((text) => name.includes(text)));
const found: Found[] = [];
/** The fault that each world reports without a mutant, or undefined if it is clean. */
const baselines = new Map<string, Promise<string | undefined>>();
// The last mutants have the newest features, so that a mistake in one of them shows early in a long run.
const waiting = [...chosen.entries()].reverse();
await Promise.all(
  Array.from({ length: Number(values.jobs) }, async () => {
    for (let next = waiting.shift(); next; next = waiting.shift()) {
      const [number, mutant] = next;
      const start = performance.now();
      const result = await hunt(mutant, number);
      const elapsed = `${Math.round((performance.now() - start) / 1000)} s`.padStart(6);
      found.push(result);
      const count = `${found.length}/${chosen.length}`;
      const seed = result.seed === undefined ? 'NOT FOUND' : `seed ${result.seed}`;
      console.log(
        `${count.padStart(7)} ${elapsed}  ${seed.padEnd(10)} ${mutant.name}: ${result.what}`,
      );
    }
  }),
);
const missed = found.filter(({ seed }) => seed === undefined);
console.log(`${found.length - missed.length} of ${found.length} mutants were found`);
if (values.write) writeSeeds();
process.exitCode = missed.length > 0 ? 1 : 0;

async function hunt(mutant: Mutant, number: number): Promise<Found> {
  const directory = join(CACHE, String(number));
  rmSync(directory, { recursive: true, force: true });
  const text = readFileSync(join(ROOT, 'src', mutant.file), 'utf8');
  if (text.split(mutant.from).length !== 2) {
    throw new Error(`${mutant.name}: its place in ${mutant.file} is not there exactly once`);
  }
  build(
    directory,
    mutant.file,
    text.replace(mutant.from, () => mutant.to),
  );
  const { nodes = NODES, test } = mutant;
  if (test) {
    const what = await failureOf(test, join(directory, 'dist'));
    rmSync(directory, { recursive: true, force: true });
    if (what === undefined) return { mutant, seed: undefined, what: 'its test passes' };
    const isClean = (await failureOf(test, join(ROOT, 'dist'))) === undefined;
    return isClean
      ? { mutant, seed: 1, what }
      : { mutant, seed: undefined, what: 'its test fails without any mistake' };
  }
  const kind = kindFor(mutant);
  const output = await search(mutant, join(directory, 'dist'), kind, nodes);
  rmSync(directory, { recursive: true, force: true });
  const line = foundIn(output);
  if (line === undefined) return { mutant, seed: undefined, what: output.slice(-200).trim() };
  const [, seed = '', ...what] = line.split(' ');
  const world = `${seed} of ${nodes} nodes (${kind})`;
  const baseline = baselines.get(world) ?? foundWithout(kind, nodes, seed);
  baselines.set(world, baseline);
  const fault = await baseline;
  if (fault !== undefined)
    return { mutant, seed: undefined, what: `without any mistake, world ${world} ${fault}` };
  return { mutant, seed: Number(seed), what: what.join(' ') };
}

/** Tries the seed that has found the mutant before, and then all seeds in their order. Resolves with the output of the last hunt. */
async function search(mutant: Mutant, built: string, kind: string, nodes: number): Promise<string> {
  const known = knownSeeds[mutant.name] ?? 1;
  const output = known > 1 ? await run(built, kind, nodes, '1', String(known)) : '';
  return foundIn(output) === undefined ? run(built, kind, nodes, values.seeds) : output;
}

/** The kind of the worlds in which a mutant is tried. */
function kindFor(mutant: Mutant): WorldKind {
  if (mutant.worlds) return mutant.worlds;
  if (NEIGHBOUR_MUTANTS.includes(mutant)) return 'large';
  if (EXPIRY_MUTANTS.includes(mutant)) return 'expiry';
  if (STREAM_MUTANTS.includes(mutant)) return 'streams';
  if (OUTSIDE_MUTANTS.includes(mutant)) return 'outside';
  if (STREAM_LOSS_MUTANTS.includes(mutant)) return 'stream-losses';
  if (BACKUP_MUTANTS.includes(mutant)) return 'backups';
  return TRANSACTION_MUTANTS.includes(mutant) ? 'transactions' : 'any';
}

/** Copies the build, and compiles the one file anew. Types are not checked: what a mistake leaves over may be unused. */
function build(directory: string, file: string, text: string): void {
  cpSync(join(ROOT, 'dist'), join(directory, 'dist'), {
    recursive: true,
    filter: (path) => !/\.(map|d\.ts)$/.test(path),
  });
  // A directory in node_modules belongs to no package, so it has to say what its files are.
  writeFileSync(join(directory, 'package.json'), '{ "type": "module" }');
  const { code } = transformSync(text.replaceAll(".ts';", ".js';"), { loader: 'ts' });
  writeFileSync(join(directory, 'dist', file.replace(/ts$/, 'js')), code);
}

/** A world that finds what nobody switched on would find every mutant. */
async function foundWithout(
  kind: string,
  nodes: number,
  seed: string,
): Promise<string | undefined> {
  return foundIn(await run(join(ROOT, 'dist'), kind, nodes, '1', seed));
}

function foundIn(output: string): string | undefined {
  return output.split('\n').find((each) => each.startsWith('found '));
}

function run(
  built: string,
  kind: string,
  nodes: number,
  seeds: string,
  from = '1',
): Promise<string> {
  return new Promise((resolve) => {
    const child = spawn(
      process.execPath,
      [...SIMULATION_FLAGS, HUNT, built, String(nodes), seeds, from, kind],
      {
        cwd: ROOT,
        stdio: ['ignore', 'pipe', 'pipe'],
      },
    );
    let output = '';
    child.stdout.on('data', (chunk: Buffer) => {
      output += chunk;
    });
    child.stderr.on('data', (chunk: Buffer) => {
      output += chunk;
    });
    child.on('close', () => resolve(output));
  });
}

/** In the order of the list, so that a change shows. A mutant that was not found keeps its seed. */
function writeSeeds(): void {
  const entries = MUTANTS.map((mutant) => {
    const seed = found.find((one) => one.mutant === mutant)?.seed;
    return [mutant.name, seed ?? knownSeeds[mutant.name] ?? 1] as const;
  }).filter(([, seed]) => seed > 1);
  writeFileSync(SEEDS, `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`);
}
