import { readFileSync, writeFileSync } from 'node:fs';
import type { Command, Option } from 'commander';
import { expect, test } from 'vitest';
import { program } from '../../src/cli/program.ts';
import { DEFAULT_LIMITS, type HttpLimits } from '../../src/server/http/index.ts';

const DOCUMENT = 'docs/configuration.md';

/** What each limit is for, and what happens beyond it. */
const LIMITS: Readonly<Record<keyof HttpLimits, readonly [what: string, beyond: string]>> = {
  bodyBytes: ['request body, as sent and after gzip', '`RequestEntityTooLargeException` (413)'],
  headerBytes: ['request line and headers', '`MalformedHttpRequestException` (400)'],
  inFlightBytes: [
    'memory for all requests and responses of a node',
    '`ThrottlingException`; nothing was done',
  ],
  pipelineRequests: [
    'unanswered requests on one connection',
    'the node reads no further request until some are answered',
  ],
  pipelineBytes: ['bytes of these requests and responses', 'likewise'],
  connections: ['client connections of a node', 'further ones are closed at once'],
  connectionsPerAddress: [
    'connections of one IP address, with `--connections-per-address`',
    'likewise',
  ],
  headersTimeoutMs: [
    'time until the headers of a request are complete',
    '`RequestTimeoutException` (408)',
  ],
  requestTimeoutMs: ['time until headers and body are complete', '`RequestTimeoutException` (408)'],
  keepAliveTimeoutMs: [
    'time that a connection may be idle between requests',
    'the connection is closed',
  ],
  stallTimeoutMs: [
    'time in which a client reads nothing of its response',
    'the connection is closed',
  ],
  tightStallTimeoutMs: [
    'the same, while more than half of the memory for requests is in use',
    'the connection is closed',
  ],
  drainTimeoutMs: [
    'time that a refused client may go on sending',
    'the connection is closed, perhaps before the client has read the error',
  ],
  closeIdleMs: [
    'time that a stopping node gives to idle connections for one more request',
    'they are closed',
  ],
  closeTimeoutMs: [
    'time that a stopping node gives to requests in flight',
    'writes that still wait are throttled after 2 s, and the rest gets an `InternalServerError` after 4 s',
  ],
};

test('docs/configuration.md has the options and the limits of the code', () => {
  const text = readFileSync(DOCUMENT, 'utf8');
  let generated = text;
  for (const [name, content] of Object.entries({
    dev: optionsTables('dev'),
    start: optionsTables('start'),
    commands: commandsTable(),
    limits: limitsTable(),
  })) {
    const section = new RegExp(`(<!-- ${name}: generated.*-->\n)[^]*?(<!-- /${name} -->)`);
    expect(text).toMatch(section);
    generated = generated.replace(section, (_, begin, end) => `${begin}\n${content}\n${end}`);
  }
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync(DOCUMENT, generated);
  else expect(text).toBe(generated);
});

test('docs/test-failures.md names each command of flotilla test', () => {
  const page = readFileSync('docs/test-failures.md', 'utf8');
  const commands = program.commands.find((one) => one.name() === 'test')?.commands ?? [];
  expect(commands.length).toBeGreaterThan(0);
  for (const one of commands)
    expect(page).toMatch(new RegExp(`\`(flotilla test )?${one.name()}\``));
});

/** Makes a table for each group of the command's help, under the heading of that group. */
function optionsTables(name: string): string {
  const options = program.commands.find((one) => one.name() === name)?.options ?? [];
  const visible = options.filter(({ hidden }) => !hidden);
  const tables = grouped(visible, (option) => option.helpGroupHeading).map(([heading, group]) => {
    const rows = group.map((option) => {
      const { meaning, usual } = described(option);
      return [`\`${option.flags}\``, option.mandatory ? 'required' : usual, meaning];
    });
    return `### ${heading}\n\n${table(['option', 'default', 'meaning'], rows)}`;
  });
  return tables.join('\n');
}

/** Only the names: `--help` and the page of each command explain them. */
function commandsTable(): string {
  const rows = grouped(program.commands, (one) => one.helpGroup()).map(([heading, group]) => [
    heading,
    group.map(namesOf).join('; '),
  ]);
  return table(['group', 'commands'], rows);
}

function namesOf(command: Command): string {
  const subcommands = command.commands.map((one) => one.name()).join(', ');
  return `\`${command.name()}\`${subcommands && ` (${subcommands})`}`;
}

/** Returns the headings of the help without their colons, each with its items. */
function grouped<T>(
  items: readonly T[],
  headingOf: (item: T) => string | undefined,
): (readonly [string, T[]])[] {
  return Array.from(new Set(items.map(headingOf)), (heading) => [
    heading?.replace(/:$/, '') ?? '',
    items.filter((item) => headingOf(item) === heading),
  ]);
}

/** Where the program chooses a default by itself, it is said in the description. */
function described(option: Option): { readonly meaning: string; readonly usual: string } {
  const { description, defaultValue, defaultValueDescription } = option;
  const [, meaning = '', chosen = ''] = /^(.*?)(?: \(default: (.*)\))?$/.exec(description) ?? [];
  const value = defaultValueDescription ?? defaultValue;
  return { meaning, usual: value === undefined ? chosen : `\`${value}\`` };
}

function limitsTable(): string {
  const rows = Object.entries(LIMITS).map(([name, [what, beyond]]) => {
    const value = DEFAULT_LIMITS[name as keyof HttpLimits];
    return [what, value === undefined ? 'none' : withUnit(name, value), beyond];
  });
  return table(['limit', 'value', 'beyond it'], rows);
}

function withUnit(name: string, value: number): string {
  if (name.endsWith('Ms')) return `${value / 1000} s`;
  if (!name.endsWith('Bytes')) return `${value}`;
  return value < 1024 ** 2 ? `${value / 1024} KiB` : `${value / 1024 ** 2} MiB`;
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [head, head.map(() => '---'), ...rows];
  return lines.map((cells) => `| ${cells.join(' | ')} |\n`).join('');
}
