import { setTimeout } from 'node:timers/promises';
import { InvalidArgumentError } from 'commander';
import type { ClusterStatus } from '../../cluster/node/index.ts';
import type { ListedIndex, SliceOutcome } from '../../cluster/service/index.ts';
import {
  CHECKS,
  type CheckFinding,
  type CheckName,
  type CompareSlice,
  checkIndex,
  checkStatus,
  type Finding,
  isHealthy,
  noMapFinding,
  ok,
  problem,
  type Scan,
  type ScanPage,
  settledStatus,
  unknown,
  withKey,
} from '../../server/doctor/index.ts';
import type { AdminClient } from '../client/admin-client.ts';
import { type AdminFlags, addConnectionFlags } from '../client/connection-flags.ts';
import type { CommandWithExample } from '../options/help.ts';
import { fail } from '../output/fail.ts';
import { print, printError, printJson, styled } from '../output/print.ts';
import { writeBundle } from './bundle.ts';

interface DoctorOptions extends AdminFlags {
  readonly bundle?: string;
  readonly checks?: readonly CheckName[];
  readonly table?: string;
  readonly all?: boolean;
  readonly allItems?: boolean;
}

const INDEXES_PATH = '/_flotilla/indexes';
/** The number of items and entries that are compared for each index, which takes a few seconds. */
const ITEMS_COMPARED = 2_000;
const KEYS_NAMED = 10;

const COLOURS = {
  ok: 'green',
  skipped: 'dim',
  unknown: 'yellow',
  warning: 'yellow',
  problem: 'red',
} as const;
const STATE_WIDTH = 9;
const CHECK_WIDTH = 14;

export function addDoctor(program: CommandWithExample, version: string): void {
  addConnectionFlags(program.command('doctor'))
    .description(
      'check a cluster and say what to do; the exit code is 1 if there is a problem, or a check cannot be made',
    )
    .example('flotilla doctor --checks groups,disks')
    .option('--json', 'print JSON')
    .option(
      '--checks <list>',
      `only some of ${CHECKS.join(',')}; the exit code is then 1 unless all are ok`,
      checkNames,
    )
    .option('--all', 'list every finding instead of summaries, as --json does')
    .option('--table <name>', 'compare only the indexes of this table')
    .option('--all-items', `compare whole indexes, and not only ${ITEMS_COMPARED} items of each`)
    .option('--bundle <file>', 'also write what a bug report needs, without secrets or items')
    .action(async (options: DoctorOptions) => {
      if (
        (options.table !== undefined || options.allItems) &&
        options.checks?.includes('indexes') === false
      )
        fail(
          '--table and --all-items have no effect without the check indexes: add it to --checks',
        );
      if (options.bundle !== undefined) await writeBundle(options.bundle, options.admin, version);
      await doctor(options);
    });
}

async function doctor(options: DoctorOptions): Promise<void> {
  const findings: CheckFinding[] = [];
  for await (const result of examine(options)) {
    findings.push(result);
    if (!options.json) print(...render(result));
  }
  const healthy = isHealthy(findings, options.checks !== undefined);
  if (options.json) printJson({ healthy, findings });
  else if (!healthy && isHealthy(findings, false))
    printError(
      'flotilla: a check in --checks passes only if it is ok. To accept warnings, leave out --checks, or read the states with --json.',
    );
  if (!healthy) process.exitCode = 1;
}

async function* examine(options: DoctorOptions): AsyncIterable<CheckFinding> {
  const checks = options.checks ?? CHECKS;
  const holes = checks.includes('shards') || undefined;
  const fetch = () => options.admin.status({ limit: 0, holes });
  const status = await (checks.includes('backups') ? settledStatus(fetch, setTimeout) : fetch());
  if (status.configNumber === 0) return yield noMapFinding(status);
  const all = options.all === true || options.json === true;
  yield* checkStatus(await withKeys(status, options.admin), checks, { all });
  if (!checks.includes('indexes')) return;
  for await (const finding of checkIndexes(status, options)) yield { check: 'indexes', ...finding };
}

/** Adds the values of the largest partition keys, as far as the user may read them. */
async function withKeys(status: ClusterStatus, admin: AdminClient): Promise<ClusterStatus> {
  const scan: Scan = async (input) => {
    const answer = await admin.send('/', input, 'Scan').catch(() => undefined);
    return answer?.status === 200 ? (JSON.parse(answer.text) as ScanPage) : undefined;
  };
  const named = status.largePartitions?.map(async (one, i) =>
    i < KEYS_NAMED ? withKey(one, scan) : one,
  );
  return named ? { ...status, largePartitions: await Promise.all(named) } : status;
}

async function* checkIndexes(
  status: ClusterStatus,
  options: DoctorOptions,
): AsyncIterable<Finding> {
  const { admin, table, allItems } = options;
  const listed = await listIndexes(admin);
  if ('state' in listed) return yield listed;
  const indexes = listed.filter((index) => table === undefined || index.table === table);
  if (status.groups.some(({ leader }) => leader === '')) {
    return yield problem(
      'they cannot be read while a group has no leader',
      'Try again afterwards.',
    );
  }
  if (indexes.length === 0) {
    if (table === undefined) return yield ok('no table has an active index');
    return yield problem(`there is no table ${table} with an active index`, 'Check its name.');
  }
  const compare: CompareSlice = async (request) => {
    const { status: code, text } = await admin.ask(INDEXES_PATH, request);
    return code === 200
      ? (JSON.parse(text) as SliceOutcome)
      : { kind: 'unavailable', reason: text };
  };
  const limit = allItems ? Number.POSITIVE_INFINITY : ITEMS_COMPARED;
  for (const index of indexes) yield await checkIndex(index, compare, limit);
}

async function listIndexes(admin: AdminClient): Promise<readonly ListedIndex[] | Finding> {
  const { status, text } = await admin.ask(INDEXES_PATH);
  if (status === 200) return (JSON.parse(text) as { indexes: ListedIndex[] }).indexes;
  if (status === 403) {
    return {
      ...unknown('this key may not compare them'),
      advice: 'Allow flotilla:CheckIndexes in its policy, or choose other checks with --checks.',
    };
  }
  return problem(`${admin.endpoint} answers ${status}: ${text}`, 'Try again, or ask another node.');
}

function render({ check, state, message, advice }: CheckFinding): string[] {
  const line =
    styled(COLOURS[state], state.padEnd(STATE_WIDTH)) + check.padEnd(CHECK_WIDTH) + message;
  return advice ? [line, ' '.repeat(STATE_WIDTH + CHECK_WIDTH) + advice] : [line];
}

function checkNames(text: string): readonly CheckName[] {
  const names = new Set(text.split(','));
  const checks = CHECKS.filter((check) => names.has(check));
  if (checks.length === names.size) return checks;
  throw new InvalidArgumentError(`The checks are ${CHECKS.join(',')}.`);
}
