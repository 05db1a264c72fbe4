/** The command line of `npm run bench` and `npm run soak`, and their descriptions. */
import { type Defaults, parseOptions, usageOf } from './options.ts';
import { refuse } from './processes.ts';
import { Run } from './run.ts';
import type { Scenario, Suite } from './scenario.ts';
import { table } from './tables.ts';

/** Plays the scenario that the arguments name, and ends the process. `more` is added to the help. */
export async function main(suite: Suite, more = ''): Promise<never> {
  const args = process.argv.slice(2);
  if (args[0] === '--help') return help(helpOf(suite) + more);
  const name = args[0]?.startsWith('-') === false ? args.shift() : suite.usual;
  const scenario =
    suite.scenarios[name ?? ''] ?? refuse(`name a scenario\n${helpOf(suite)}${more}`);
  const command = `npm run ${suite.script} -- ${name}`;
  if (args.includes('--help')) return help(helpOfOne(command, scenario));
  const run = new Run(command, args, optionsOf(scenario.defaults, args, command));
  run.need(...(scenario.needs ?? []));
  await run.play(() => scenario.play(run));
  return run.finish();
}

function optionsOf(defaults: Defaults, args: string[], command: string) {
  try {
    return parseOptions(defaults, args);
  } catch (error) {
    refuse(`${error instanceof Error ? error.message : error}\n${command}\n${usageOf(defaults)}`);
  }
}

function help(text: string): never {
  console.log(text.replace(/\[([^\]]+)\]\([^)]+\)/g, '$1').replaceAll('`', ''));
  process.exit();
}

function helpOf({ script, scenarios }: Suite): string {
  const lines = Object.entries(scenarios).map(
    ([name, { about }]) => `  ${name.padEnd(17)}${about.replace(/(?<=\.) .*/, '')}`,
  );
  return [`npm run ${script} -- NAME [options]; NAME --help says more`, ...lines].join('\n');
}

function helpOfOne(command: string, scenario: Scenario): string {
  const { about, defaults, tiny } = scenario;
  const needs = needsOf(scenario) && ` It needs ${needsOf(scenario)}.`;
  const short = tiny.map((args) => `  ${command} ${args}`);
  return [command, about + needs, usageOf(defaults), 'At a tiny size:', ...short].join('\n');
}

function needsOf({ needs = [] }: Scenario): string {
  return needs.map((need) => (need === 'root' ? need : `\`${need.command}\``)).join(', ');
}

/** The table of README.md. */
export function tableOfSuite({ scenarios }: Suite): string {
  const rows = Object.entries(scenarios).map(([name, one]) => [
    `\`${name}\``,
    one.about,
    needsOf(one),
  ]);
  return table(['name', 'what it does', 'needs'], [], rows);
}
