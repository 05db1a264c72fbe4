import { type Command, InvalidArgumentError, Option } from 'commander';
import type { ColumnType } from '../../tools/formats/index.ts';
import { SAFEGUARDS, type Safeguard } from '../../tools/transfer/portable.ts';
import { durationOption, endpoint, lazily, timeOr, wholeNumber } from '../options/arguments.ts';
import type { CommandWithExample } from '../options/help.ts';
import { valueList } from '../options/values.ts';
import { addApiFlags, addClusterOrAwsFlags } from './endpoint-flags.ts';
import { addFilterFlags } from './filter-flags.ts';
import type { KeyFlag } from './import.ts';
import type { GivenTime } from './undo.ts';

const COLUMN_TYPES: readonly ColumnType[] = [
  'S',
  'N',
  'B',
  'BOOL',
  'SS',
  'NS',
  'BS',
  'JSON',
  'DYNAMODB_JSON',
];

const A_TIME = '2026-01-31T12:00:00Z, or 10m for that long ago';

/** Adds `flotilla import`, `flotilla export`, `flotilla undo` and `flotilla migrate`. */
export function addTransferCommands(program: CommandWithExample): void {
  common(
    addClusterOrAwsFlags(program.command('import'))
      .description('check files of items and write them to a table; an interrupted import resumes')
      .example('flotilla import ships.csv --table ships --create id')
      .argument(
        '<files...>',
        'CSV, JSON or Ion, also in gzip or zstd; Parquet; the directory of an export; or -',
      )
      .requiredOption('--table <name>', 'name of the table')
      .option(
        '--create <key>',
        'create the table if it is missing: KEY[:TYPE][,SORT_KEY[:TYPE]] with S, N or B',
        key,
      )
      .addOption(
        new Option('--create-from <file>', 'the same from a file as for dev --tables').conflicts(
          'create',
        ),
      )
      .addOption(
        new Option('--format <name>', 'format of the files (default: detected)').choices([
          'csv',
          'json',
          'ion',
        ]),
      )
      .option(
        '--encoding <name>',
        'encoding of files that are not in Unicode, such as windows-1252',
        encoding,
      )
      .option('--delimiter <character>', 'delimiter of CSV, or tab (default: detected)', delimiter)
      .option(
        '--columns <list>',
        'names of the columns of CSV that has no header: NAME,NAME,…',
        list,
      )
      .option(
        '--types <list>',
        `types of columns: NAME=TYPE,… with ${COLUMN_TYPES.join(', ')}; may be repeated`,
        types,
      )
      .addOption(
        new Option('--decimal <mark>', 'decimal mark in CSV (default: detected)').choices([
          'point',
          'comma',
        ]),
      )
      .option('--verbatim', 'keep the apostrophes before text in CSV')
      .option(
        '--overwrite',
        'let the table have items; a row replaces the item with its key, and other items stay',
      )
      .option('--allow-partial', 'import the output of a Scan even if its last page is missing')
      .option(
        '--skip-bad-rows',
        'import the other rows; by default nothing is written if a row is bad',
      )
      .addOption(
        new Option(
          '--duplicates <row>',
          'the row to keep of those with the same key; by default nothing is written',
        ).choices(['first', 'last']),
      )
      .option(
        '--report <file>',
        'write all bad rows and duplicate keys to this file, as JSON lines',
      )
      .option('--dry-run', 'only check the files')
      .option('--state <file>', 'file of the progress (default: flotilla-import-TABLE.json)')
      .option(
        '--max-expansion <n>',
        'refuse files that decompress to more than this multiple of their size (default: 500)',
        wholeNumber(1, 1e9),
      ),
  ).action(lazily(async () => (await import('./import.ts')).importFiles));

  common(
    addFilterFlags(addClusterOrAwsFlags(program.command('export')))
      .description(
        'write a table, or its changes, to a file or a feed; with point-in-time recovery, as of one instant',
      )
      .example('flotilla export ships --output ships.json')
      .argument('<table>', 'name of the table')
      .option(
        '--output <file>',
        'file to write, in gzip if it ends with .gz (default: standard output)',
      )
      .addOption(
        new Option(
          '--format <name>',
          'format; aws is a directory with manifests (default: parquet, csv, jsonl or ion by the name of the file, if that keeps all types, or dynamodb-json)',
        ).choices(['dynamodb-json', 'ion', 'json', 'jsonl', 'csv', 'parquet', 'aws']),
      )
      .option('--columns <list>', 'attributes to write to CSV: NAME,NAME,… (default: all)', list)
      .option('--delimiter <character>', 'delimiter of CSV, or tab (default: a comma)', delimiter)
      .option(
        '--verbatim',
        'write CSV for programs: no byte order mark, and no apostrophes before text',
      )
      .addOption(
        new Option(
          '--feed <directory>',
          'add a file to this directory, by default in Parquet: all items at first, and later the changes since the last run',
        ).conflicts(['output', 'from', 'to', 'scan', 'eventual']),
      )
      .option(
        '--scan',
        'read the table itself instead of its archive; the export is then not of one instant',
      )
      .option('--eventual', 'scan with eventual consistency, which also works without a majority')
      .addOption(
        new Option('--from <time>', `write the changes since then, from the archive: ${A_TIME}`)
          .argParser(timeOr())
          .conflicts(['scan', 'eventual']),
      )
      .addOption(
        new Option(
          '--to <time>',
          'write the table as it was then, or with --from the changes before then (default: now)',
        )
          .argParser(timeOr('now'))
          .conflicts(['scan', 'eventual']),
      )
      .option(...SEGMENTS),
  ).action(lazily(async () => (await import('./export.ts')).exportTable));

  const undo = addApiFlags(program.command('undo'))
    .description(
      'put back the items that changed between two times, unless they have changed since; without --yes it only prints what it would do',
    )
    .example('flotilla undo orders --from 30m --to 10m')
    .argument('<table>', 'name of the table, which needs point-in-time recovery')
    .requiredOption('--from <time>', `the first change to undo: ${A_TIME}`, withText(timeOr()))
    .requiredOption('--to <time>', 'only changes before then; or now', withText(timeOr('now')))
    .option(
      '--yes',
      'write the items, for two exact times; the exit code is 1 if one cannot be put back',
    )
    .option('--statement <text>', 'only the changes of this UPDATE or DELETE of flotilla sql')
    .option('--parameters <json>', 'the --values of that statement', valueList)
    .option('--state <file>', 'file of the progress (default: flotilla-undo-TABLE.json)');
  common(addFilterFlags(undo)).action(lazily(async () => (await import('./undo.ts')).undoChanges));

  const migrate = program
    .command('migrate')
    .description(
      'copy tables between two DynamoDB endpoints, and follow their changes until Ctrl-C',
    )
    .example(
      'flotilla migrate --from http://127.0.0.1:8000 --to http://127.0.0.1:9000',
      '--tables orders --enable-stream',
    );
  for (const [side, role] of [
    ['from', 'source'],
    ['to', 'target'],
  ] as const) {
    const variables = `FLOTILLA_${side.toUpperCase()}_ACCESS_KEY_ID, _SECRET_ACCESS_KEY and _SESSION_TOKEN`;
    migrate
      .requiredOption(`--${side} <url>`, `endpoint of the ${role}`, endpoint)
      .option(`--${side}-region <name>`, `region of the ${role}`, 'local')
      .option(
        `--${side}-master-key <file>`,
        `sign as root of the ${role} (default: with the key in ${variables})`,
      )
      .option(`--${side}-tls-ca <file>`, `CA to trust for the ${role}`);
  }
  common(
    migrate
      .option(
        '--from-streams <url>',
        'endpoint of the Streams API of the source, if it has its own',
        endpoint,
      )
      .option('--tables <list>', 'tables to copy: NAME,NAME,… (default: all)', list)
      .option('--state <dir>', 'directory of the progress and the spool', 'flotilla-migration')
      .option('--enable-stream', 'enable the stream of each table of the source that has none')
      .option('--overwrite', 'let tables of the target have items, which are replaced or deleted')
      .option(
        '--finish',
        'after the writes have stopped: catch up, compare all items, copy the last settings, and exit',
      )
      .option(
        '--without <list>',
        `with --finish: switch although the target lacks these of the source: ${SAFEGUARDS.join(', ')}`,
        safeguards,
      )
      .option(
        '--max-read-units <n>',
        'read units a second for each table of the source, or unlimited (default: a quarter of its capacity, if that is enforced)',
        (text) => (text === 'unlimited' ? Number.POSITIVE_INFINITY : wholeNumber(1, 1e9)(text)),
      )
      .option(...SEGMENTS),
  ).action(lazily(async () => (await import('./migrate.ts')).migrate));
}

const SEGMENTS = [
  '--segments <n>',
  'number of parallel scans of a table',
  wholeNumber(1, 64),
  4,
] as const;

function common(command: Command): Command {
  return command.addOption(patienceOption()).option('--json', 'print the result as JSON');
}

export function patienceOption(): Option {
  return durationOption(
    '--patience <duration>',
    'how long a request is repeated while an endpoint is away or throttles it',
    '5m',
  );
}

function withText<Time>(parse: (text: string) => Time): (text: string) => GivenTime<Time> {
  return (text) => ({ text, time: parse(text) });
}

function key(text: string): KeyFlag[] {
  const keys = list(text).map((part) => {
    const [, name = part, type = 'S'] = /^(.+):([SNB])$/i.exec(part) ?? [];
    return { name, type: type.toUpperCase() };
  });
  if (keys.length <= 2) return keys;
  throw new InvalidArgumentError('It must be like id or customer:S,time:N.');
}

function list(text: string): string[] {
  const names = text.split(',').map((name) => name.trim());
  if (!names.includes('') && new Set(names).size === names.length) return names;
  throw new InvalidArgumentError('It must be different names with commas between them.');
}

function safeguards(text: string): Safeguard[] {
  return list(text).map((name) => {
    const found = SAFEGUARDS.find((one) => one === name);
    if (found) return found;
    throw new InvalidArgumentError(`It must be a list of ${SAFEGUARDS.join(', ')}.`);
  });
}

function types(text: string, before?: ReadonlyMap<string, ColumnType>): Map<string, ColumnType> {
  const all = new Map(before);
  // The name of a column may have a comma.
  for (const part of text.split(/(?<==\w+\s*),/)) {
    const [, name, written] = /^(.+)=(\w+)$/.exec(part.trim()) ?? [];
    const type = COLUMN_TYPES.find((one) => one === written?.toUpperCase());
    if (name === undefined || !type)
      throw new InvalidArgumentError(`It must be NAME=TYPE,… with ${COLUMN_TYPES.join(', ')}.`);
    all.set(name, type);
  }
  return all;
}

function delimiter(text: string): string {
  if (text === 'tab' || text === '\\t') return '\t';
  if (/^[^"\r\n]$/.test(text)) return text;
  throw new InvalidArgumentError('It must be one character other than a quote, or tab.');
}

function encoding(text: string): string {
  try {
    return new TextDecoder(text.replace(/^latin-/i, 'latin')).encoding;
  } catch {
    throw new InvalidArgumentError('It must be like windows-1252, latin1, utf-16le or shift_jis.');
  }
}
