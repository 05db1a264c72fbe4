import { readdirSync } from 'node:fs';

/** The projects of vitest.config.ts, which say how a file is run. */
export type Project = 'unit' | 'mit' | 'sim' | 'process' | 'alone';
/**
 * Each tier includes those before it. `npm test` runs `quick`, which needs nothing but Node.js. `.ci/run` runs `all`, which checks
 * every feature and opens the data of every release. `.ci/release` runs `release`, which adds the long tests and further variants, and asserts
 * real durations.
 */
export type Tier = (typeof ORDER)[number];
const ORDER = ['quick', 'all', 'release', 'on-request'] as const;
/** `npm test` names a tier. Vitest alone finds every file. */
export const TIER: Tier = ORDER.find((tier) => tier === process.env['TESTS']) ?? 'on-request';
/** Whether the machine is idle, so that real durations can be asserted (support/timely.ts). */
export const IS_RELEASE = TIER === 'release';
type Row = readonly [pattern: RegExp, project: Project, tier: Tier];

/** Unit tests that take many seconds for large inputs or long random histories. */
const LONG_UNIT_TESTS = [
  'api/dynamodb/large-requests',
  'api/dynamodb/random-statements',
  'cluster/backups/merge',
  'cluster/group/membership',
  'cluster/jobs/index-feeder',
  'inputs/inputs',
  'platform/lmdb/fragments',
  'platform/lmdb/lmdb',
  'server/audit/requests',
  'server/http/admission',
  'server/http/differential',
  'state/controller/hosts',
  'state/controller/map-changes',
  'state/controller/spread',
  'state/item/compact',
  'state/item/work',
  'state/store/compact-items',
  'state/store/moves',
  'state/store/vectors',
  'state/transcripts',
  'storage/engine/range-tombstones',
  'tools/failover/race',
  'tools/formats/documents',
];

/** CI has no time for these. Shorter tests of the same features stay in the tier `all`. */
const LONG_SIMULATIONS = [
  'cluster/jobs/busy-shards.sim',
  'sim/command.sim',
  'worlds/bursts',
  'worlds/neighbours',
  'worlds/wide-table',
];
const LONG_PROCESS_TESTS = [
  'conformance/resharding.process',
  'console/cluster.process',
  'console/large-cluster.process',
  'console/requests.process',
  'process/archive',
  'process/kills',
  'process/network',
  'process/package',
  'server/library/programs.process',
  'tools/stack/dev.process',
  'tools/transfer/migrate-command.process',
  'tools/triggers/commands.process',
];

function rowsOf(names: readonly string[], project: Project, tier: Tier): Row[] {
  return names.map((name) => [new RegExp(`^${name}$`), project, tier]);
}

/** The first row that matches decides. A pattern sees the path below test/, without `.test.ts`. */
export const TIERS: readonly Row[] = [
  [/^process\/(endurance|faults|overload|slow-neighbours)\.alone$/, 'alone', 'release'],
  [/\.alone$/, 'alone', 'all'],
  // These run the recipes of the manual with other programs. They check no data, and need many tools.
  [/^deploy\/[^.]+\.process$|^process\/tutorial$/, 'process', 'release'],
  [/^tools\/transfer\/warehouse\.process$/, 'process', 'release'],
  [/^server\/library\/runners\.process$/, 'process', 'release'],
  // These build the releases before the last one, or are variants of process/way-back.
  [/^worlds\/released\.sim$/, 'sim', 'release'],
  [/^process\/upgrade$/, 'process', 'release'],
  [/^process\/compaction-kills$/, 'process', 'release'],
  ...rowsOf(LONG_PROCESS_TESTS, 'process', 'release'),
  ...rowsOf(LONG_SIMULATIONS, 'sim', 'release'),
  [/^mit\/sharded\/library$/, 'mit', 'release'],
  // Like the other sessions of OpenTofu (test/clients), it takes minutes and needs the provider for AWS.
  [/^process\/region-opentofu$/, 'process', 'on-request'],

  [/^process\/everyday$/, 'process', 'quick'],
  [/^process\/readme$/, 'process', 'quick'],
  [/^conformance\/conformance\.process$/, 'process', 'quick'],
  [/^process\/[^.]+$|\.process$/, 'process', 'all'],

  [/^worlds\/everyday$/, 'sim', 'quick'],
  [/^worlds\/resharding$/, 'sim', 'quick'],
  [/^worlds\/failover$/, 'sim', 'quick'],
  [/^worlds\/[^.]+$|\.sim$/, 'sim', 'all'],

  [/^mit\/sharded\/[^.]+$/, 'mit', 'all'],
  [/^mit\/kv\/versioned-single$/, 'mit', 'all'],
  [/^mit\/[^.]+$/, 'mit', 'quick'],

  ...rowsOf(LONG_UNIT_TESTS, 'unit', 'all'),
  [/^[^.]+$/, 'unit', 'quick'],
];

/** Returns the paths of all test files, from the root of the repository. */
export function testFiles(folder = 'test'): string[] {
  const entries = readdirSync(new URL(`../${folder}`, import.meta.url), { withFileTypes: true });
  return entries.flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : testFiles(path);
    return path.endsWith('.test.ts') ? [path] : [];
  });
}

export function rowOf(file: string): Row {
  const name = file.slice('test/'.length, -'.test.ts'.length);
  const row = TIERS.find(([pattern]) => pattern.test(name));
  if (row) return row;
  throw new Error(
    `${file} has no tier in test/tiers.ts: the suffixes are .sim, .process and .alone, and test/process/ needs none`,
  );
}

/** Whether this run includes a tier, for the parts of a file that belong to a later tier than the file. */
export function includesTier(tier: Tier, run = TIER): boolean {
  return ORDER.indexOf(tier) <= ORDER.indexOf(run);
}

/** Returns the cases of a test: those for every tier, and in the tier `release` also the further ones. */
export function cases<Case>(usual: readonly Case[], further: readonly Case[]): readonly Case[] {
  return includesTier('release') ? [...usual, ...further] : usual;
}

export function filesOf(project: Project, tier: Tier): string[] {
  return testFiles().filter((file) => {
    const [, itsProject, itsTier] = rowOf(file);
    return itsProject === project && includesTier(itsTier, tier);
  });
}
