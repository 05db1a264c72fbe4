import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { program } from '../../src/cli/program.ts';

const COMMANDS = withSubcommands(program);
const RUNNABLE = COMMANDS.filter((command) => command.commands.length === 0);

test.each(RUNNABLE.map((command) => [pathOf(command), command] as const))(
  'the example of %s is a valid call of that command',
  (_, command) => {
    const examples = examplesOf(command);
    expect(examples).toHaveLength(1);
    const [name, ...words] = wordsOf(examples[0] ?? '');
    const called: string[] = [];
    for (const one of RUNNABLE) one.action(() => void called.push(pathOf(one)));
    program.parse(words, { from: 'user' });
    expect([name, ...called]).toEqual(['flotilla', pathOf(command)]);
  },
);

test('a command with subcommands shows their examples', () => {
  const parents = program.commands.filter((command) => command.commands.length > 0);
  expect(parents.length).toBeGreaterThan(0);
  for (const parent of parents)
    expect(examplesOf(parent)).toEqual(parent.commands.flatMap(examplesOf));
});

test.each([
  ['flotilla start', 'Node Cluster Security Backups Limits Repair Options'],
  ['flotilla dev', 'Cluster Tables Tests Security Options'],
  ['flotilla', 'Options Running Monitoring Cluster Security Backups Data Tests Help'],
])('the help of %s has an example, and then its groups', (path, groups) => {
  const help = COMMANDS.find((command) => pathOf(command) === path)?.helpInformation();
  expect(help?.match(/^\w+(?=:$)/gm)).toEqual(['Example', ...groups.split(' ')]);
});

function withSubcommands(command: Command): Command[] {
  return [command, ...command.commands.flatMap(withSubcommands)];
}

function pathOf(command: Command): string {
  return command.parent ? `${pathOf(command.parent)} ${command.name()}` : command.name();
}

/** Returns the examples that the help prints, each on one line. */
function examplesOf(command: Command): string[] {
  const [, block = ''] = /^Examples?:\n(.*?)\n\n/ms.exec(command.helpInformation()) ?? [];
  return block.replaceAll('\\\n', '').match(/\S.*/g) ?? [];
}

/** Splits a line as a shell does. The examples use only single quotes. */
function wordsOf(line: string): string[] {
  return Array.from(line.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word);
}
