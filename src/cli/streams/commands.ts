import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  duration,
  lazily,
  names,
  pause,
  repeated,
  timeOr,
  wholeNumber,
} from '../options/arguments.ts';
import type { CommandWithExample } from '../options/help.ts';
import { addSessionFlags, FUNCTION_URLS, PARAMETERS, STACK } from '../tables/commands.ts';
import { addApiFlags } from '../transfer/endpoint-flags.ts';

const CHECKPOINT_TABLE = [
  '--checkpoint-table <name>',
  'table for the checkpoints',
  'flotilla-triggers',
] as const;

const SET_BY_TEMPLATE = [
  ...['handler', 'export', 'url', 'region', 'from', 'filter', 'filterFile', 'batchSize'],
  ...['batchWindow', 'timeout', 'concurrency', 'maxRetries', 'maxRecordAge', 'bisect'],
];

/** Adds `flotilla streams`. */
export function addStreamsCommands(program: CommandWithExample): void {
  const streams = program.command('streams').description('changes of tables');
  addReaderFlags(streams.command('tail'), 'latest, or oldest with --no-follow')
    .argument('<table>', 'name of the table')
    .description('print the changes of a table as JSON lines, until interrupted')
    .example('flotilla streams tail orders --no-follow')
    .option('--no-follow', 'print the changes that the stream has up to now, and exit')
    .action(lazily(async () => (await import('./streams.ts')).tail));
  addReaderFlags(streams.command('trigger'), 'oldest')
    .description("deliver the changes of a table to a handler, as AWS Lambda's events")
    .example('flotilla streams trigger orders --handler mail.mjs --name mail')
    .argument('[table]', 'name of the table, unless there is a template')
    .addOption(
      new Option(
        '--template <file>',
        'run the triggers of this template, with its settings',
      ).conflicts(SET_BY_TEMPLATE),
    )
    .option(...STACK)
    .option(...PARAMETERS)
    .option('--functions <list>', 'run only these functions of the template', names)
    .option(...FUNCTION_URLS)
    .addOption(new Option('--handler <file>', 'module with the handler').conflicts('url'))
    .addOption(
      new Option('--export <name>', 'name of the handler in the module')
        .default('handler')
        .conflicts('url'),
    )
    .option('--url <url>', 'post the events to this URL instead', webAddress)
    .option(
      '--name <name>',
      'required: name of the checkpoints, which no other consumer of the table may have',
    )
    .option(...CHECKPOINT_TABLE)
    .option('--batch-size <n>', 'most records in an event (default: 100)', wholeNumber(1, 10_000))
    .option(
      '--batch-window <time>',
      'collect records for so long, up to 5m (default: 0s)',
      withMaximum(300_000, '5m', pause),
    )
    .option(
      '--timeout <time>',
      'time after which a call fails (default: 1m)',
      withMaximum(86_400_000, '24h', duration),
    )
    .option(
      '--concurrency <n>',
      "most calls at once (default: one for each shard, or 1 for Lambda's emulator)",
      wholeNumber(1, 10_000),
    )
    .option(
      '--max-retries <n>',
      'give up failing records after this many retries (default: never)',
      wholeNumber(0, 10_000),
    )
    .option(
      '--max-record-age <time>',
      'give up older records (default: none)',
      withMaximum(7 * 86_400_000, '168h', duration),
    )
    .option('--bisect', 'halve a failing batch until the failing records are alone')
    .option('--on-failure <file or url>', 'append or post the records that are given up')
    .action(lazily(async () => (await import('./streams.ts')).trigger));
  addSessionFlags(streams.command('status'))
    .description('show the state, lag, holder and last error of each trigger')
    .example('flotilla streams status')
    .argument('[table]', 'only the triggers of this table')
    .option(...CHECKPOINT_TABLE)
    .option('--json', 'print JSON')
    .action(lazily(async () => (await import('./trigger-status.ts')).showTriggers));
  addSessionFlags(streams.command('forget'))
    .description('delete the checkpoints of a trigger that is not running')
    .example('flotilla streams forget orders mail')
    .argument('<table>', 'name of the table')
    .argument('<name>', 'name of the trigger')
    .option(...CHECKPOINT_TABLE)
    .action(lazily(async () => (await import('./trigger-status.ts')).forget));
}

function addReaderFlags<C extends Command>(command: C, from: string): C {
  return addApiFlags(command)
    .option('--region <name>', 'with dev --separate-keys: the region of the table')
    .option(
      '--from <start>',
      `oldest, latest, a time such as 2026-01-31T12:00:00Z, or 10m for that long ago (default: ${from})`,
      parseStart,
    )
    .option(
      '--filter <json>',
      "only records that match this pattern of Lambda's; may be repeated",
      repeated(String),
    )
    .option(
      '--filter-file <file>',
      'the same from a file with patterns or FilterCriteria in JSON',
      repeated(String),
    );
}

function parseStart(text: string): string | Date {
  const time = timeOr('oldest', 'latest')(text);
  return typeof time === 'number' ? new Date(time) : time;
}

function webAddress(text: string): URL {
  if (/^https?:\/\//.test(text) && URL.canParse(text)) return new URL(text);
  throw new InvalidArgumentError('It must begin with http:// or https://.');
}

function withMaximum(
  maxMs: number,
  maxText: string,
  parse: (text: string) => number,
): (text: string) => number {
  return (text) => {
    const ms = parse(text);
    if (ms > maxMs) throw new InvalidArgumentError(`It must be at most ${maxText}.`);
    return ms;
  };
}
