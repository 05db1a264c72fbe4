import { EVENTS_LIMIT_MAX } from '../../base/monitor/index.ts';
import { addConnectionFlags } from '../client/connection-flags.ts';
import { duration, names, wholeNumber } from '../options/arguments.ts';
import type { CommandWithExample } from '../options/help.ts';
import { addDoctor } from './doctor.ts';
import { events } from './events.ts';
import { addRequests } from './requests.ts';
import { status } from './status.ts';
import { addUsage } from './usage.ts';

const ID_MAX = 0xffff_ffff;

export function addStatusCommands(program: CommandWithExample, version: string): void {
  addConnectionFlags(program.command('status'))
    .description('show the nodes, groups, tables and shards of a cluster')
    .example('flotilla status --endpoint http://10.0.0.1:8000')
    .option('--json', 'print JSON')
    .option('--watch', 'repeat every second until Ctrl-C')
    .option(
      '--limit <number>',
      'list at most this many tables; by default 20, with --json all',
      wholeNumber(0, ID_MAX),
    )
    .option('--after <name>', 'list the tables whose names come after this one')
    .option('--all', 'in a large cluster, list every node, group and shard instead of summaries')
    .action(status);

  addConnectionFlags(program.command('events'))
    .description('show what has happened to the nodes of a cluster, in one order')
    .example('flotilla events --since 10m --warnings')
    .option('--json', 'print JSON; with --follow, one event on each line')
    .option('-f, --follow', 'keep printing new events until Ctrl-C')
    .option('--since <duration>', 'only the events of the last 90s, 5m or 1h', duration)
    .option('--node <list>', 'only the events that these nodes have logged', names)
    .option('--event <list>', 'only these kinds, such as peer-lost,leader-changed', names)
    .option('--warnings', 'only warnings')
    .option(
      '--limit <number>',
      'at most this many of the newest events',
      wholeNumber(0, EVENTS_LIMIT_MAX),
      200,
    )
    .action(events);

  addRequests(program);
  addUsage(program);
  addDoctor(program, version);
}
