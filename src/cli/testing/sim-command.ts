import { lazily, minutes, names, wholeNumber } from '../options/arguments.ts';
import type { CommandWithExample } from '../options/help.ts';

export function addSimCommand(program: CommandWithExample): void {
  program
    .command('sim')
    .description('simulate a cluster under faults; a seed replays the run')
    .example('flotilla sim --seed 7 --nodes 3 --minutes 0.5')
    .option('--seed <n>', 'seed of the run (default: random)', wholeNumber(0, 2 ** 53 - 1))
    .option('--nodes <n>', 'number of nodes', wholeNumber(1, 9), 5)
    .option('--minutes <m>', 'simulated minutes with clients and faults', minutes, 1)
    .option('--faults <list>', 'only these faults, or none; a wrong name lists all names', names)
    .option('--outside', 'let clocks, the backup store and copies of directories be wrong instead')
    .option('--trace <file>', 'write every event to this file, as JSON lines')
    .action(lazily(async () => (await import('./sim.ts')).sim));
}
