import { type Command, InvalidArgumentError, Option } from 'commander';
import { assignments, lazily, wholeNumber } from '../options/arguments.ts';
import type { CommandWithExample } from '../options/help.ts';
import { valueList } from '../options/values.ts';
import { patienceOption } from '../transfer/commands.ts';
import { addApiFlags, addClusterOrAwsFlags } from '../transfer/endpoint-flags.ts';

/** The parts of a template that `apply` can do without. */
const OPTIONAL: readonly string[] = [
  'policy',
  'tags',
  'recovery',
  'encryption',
  'replicas',
  'unreadable',
];

/** For `apply` and `dev`. */
export const ALLOW_DELETE = [
  '--allow-delete <list>',
  'let the template delete these: TABLE, TABLE/INDEX, or TABLE: with stream, recovery, policy, ttl, protection or encryption',
  (text: string, before: readonly string[] = []) => {
    const names = text.split(',');
    if (
      names.every((name) =>
        /^[\w.-]+(\/[\w.-]+|:(stream|recovery|policy|ttl|protection|encryption))?$/.test(name),
      )
    )
      return [...before, ...names];
    throw new InvalidArgumentError('It must be like orders/byState,orders:stream.');
  },
] as const;

export const STACK = [
  '--stack <name>',
  'name of this deployment of the template, which owns its tables (default: that of a serverless.yml)',
  (text: string) => {
    if (/^[a-z][a-z\d-]{0,127}$/i.test(text)) return text;
    throw new InvalidArgumentError(
      'It must be a letter, and up to 127 letters, digits and hyphens.',
    );
  },
] as const;

export const PARAMETERS = [
  '--parameters <pairs...>',
  'parameters of the template: NAME=VALUE …',
  assignments,
] as const;

export const FUNCTION_URLS = [
  '--function-urls <pairs...>',
  "post the events of the template's functions to servers of your own: NAME=URL …",
  assignments,
] as const;

/** Adds `flotilla apply`, `flotilla tables` and `flotilla sql`. */
export function addTableCommands(program: CommandWithExample): void {
  addSessionFlags(program.command('apply'))
    .description('create and change tables until they are as a template declares them')
    .example('flotilla apply template.yaml --stack shop-prod --parameters Stage=prod')
    .argument('<template>', 'a file as for dev --template or dev --tables')
    .option(...STACK)
    .option(...PARAMETERS)
    .option('--dry-run', 'only print the plan')
    .option('--adopt', "take those of the template's tables that exist and belong to no stack")
    .option(
      '--overwrite <list>',
      'undo what others have set: TABLE:SETTING or TABLE/INDEX',
      appendList,
    )
    .option(
      '--keep <list>',
      'leave what others have set, although the template changes it',
      appendList,
    )
    .option(...ALLOW_DELETE)
    .option('--without <list>', `leave these out: ${OPTIONAL.join(',')}`, optional)
    .option('--json', 'print the plan as JSON')
    .action(lazily(async () => (await import('./apply.ts')).apply));
  addSessionFlags(program.command('tables'))
    .description('list the tables with their keys, sizes, indexes and settings')
    .example('flotilla tables')
    .option('--json', 'print JSON')
    .action(lazily(async () => (await import('./tables.ts')).listTables));
  addClusterOrAwsFlags(program.command('sql'))
    .addOption(patienceOption())
    .description('run a statement of PartiQL, which may update or delete many items')
    .example(`flotilla sql 'SELECT * FROM orders'`)
    .argument('<statement>', 'SELECT, INSERT, UPDATE or DELETE; - reads it from standard input')
    .option(
      '--values <json>',
      'values for each ?: ["closed", 7] or [{"S": "closed"}, {"N": "7"}]',
      valueList,
    )
    .option('--limit <n>', 'print at most this many items', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option('--consistent', 'read consistently')
    .option('--yes', 'run an UPDATE or DELETE without the whole key, instead of a preview')
    .option('--allow-absent', 'let its condition name attributes that no item has')
    .option(
      '--max-units <n>',
      'the capacity units that it may use each second',
      wholeNumber(1, 1e9),
    )
    .option('--state <file>', 'file of its progress (default: flotilla-sql-TABLE-HASH.json)')
    .addOption(
      new Option('--format <name>', 'a grid, or JSON lines with plain or typed values')
        .choices(['grid', 'jsonl', 'dynamodb-json'])
        .default('grid'),
    )
    .addOption(new Option('--json', 'the same as --format jsonl').conflicts('format'))
    .action(lazily(async () => (await import('./sql.ts')).sql));
}

/** Adds the options of a command that calls the API through a `Session`. */
export function addSessionFlags<C extends Command>(command: C): C {
  return addApiFlags(command).addOption(patienceOption());
}

function appendList(text: string, before: readonly string[] = []): string[] {
  return [...before, ...text.split(',')];
}

function optional(text: string, before: readonly string[] = []): string[] {
  const names = text.split(',');
  if (names.every((name) => OPTIONAL.includes(name))) return [...before, ...names];
  throw new InvalidArgumentError(`It must be a list of ${OPTIONAL.join(',')}.`);
}
