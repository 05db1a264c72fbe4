import type { Command } from 'commander';
import type { RecordedRequest } from '../../public-types.ts';
import type { CommandAnswer } from '../../server/http/index.ts';
import type { TestReport } from '../../server/testing/index.ts';
import { discardedText } from '../../server/testing/portable.ts';
import { tryParseJson } from '../../tools/client/portable.ts';
import { type AdminFlags, addConnectionFlags } from '../client/connection-flags.ts';
import { wholeNumber } from '../options/arguments.ts';
import type { CommandWithExample } from '../options/help.ts';
import { fail } from '../output/fail.ts';
import { print, printError, printJson } from '../output/print.ts';

interface TestFlags extends AdminFlags {
  readonly key?: string;
  readonly region?: string;
}

function run({ admin, key, region }: TestFlags, command?: object) {
  if (region !== undefined && key === undefined) fail('--region needs --key');
  const given = Object.entries({ last: command && '0', key, region });
  const query = given.flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${encodeURIComponent(value)}`,
  );
  return admin.answerTo<CommandAnswer & TestReport>(
    `/_flotilla/test${query.length > 0 ? '?' : ''}${query.join('&')}`,
    command,
    // Every failure of these commands has the outcome `malformed`, even that of a trigger.
    { namesOutcome: false },
  );
}

/** Adds the options of a command that can apply to one key of `--separate-keys`. */
function ofKey<C extends Command>(command: C): C {
  return addConnectionFlags(command)
    .option('--key <id>', 'with dev --separate-keys: the access key whose cluster is meant')
    .option('--region <name>', "the region of that key (default: the key's only one)");
}

export function addTestCommands(program: CommandWithExample): void {
  const test = program
    .command('test')
    .description('faults, the clock and the requests of flotilla dev (docs/test-failures.md)');
  ofKey(test.command('add-fault'))
    .description('add a rule, and print its number')
    .example(`flotilla test add-fault '{"fault": "throttle", "times": 2}'`)
    .argument('<rule>', 'JSON, such as {"fault": "throttle", "times": 2}')
    .action(async (text: string, options: TestFlags) => {
      const rule = tryParseJson(text) ?? fail('the rule is not JSON');
      print(`${(await run(options, { kind: 'add-fault', rule })).id}`);
    });
  ofKey(test.command('remove-fault'))
    .description('remove a rule')
    .example('flotilla test remove-fault 1')
    .argument('<id>', 'number of the rule', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .action((id: number, options: TestFlags) => run(options, { kind: 'remove-fault', id }).then());
  ofKey(test.command('advance-time'))
    .description('move the clock, and wait until what is due has been deleted')
    .example('flotilla test advance-time 31d')
    .argument('<duration>', 'such as 90s, 24h or 31d')
    .action((by: string, options: TestFlags) => run(options, { kind: 'advance-time', by }).then());
  ofKey(test.command('record-requests'))
    .description('forget the recorded requests, and record all further ones')
    .example('flotilla test record-requests')
    .action((options: TestFlags) => run(options, { kind: 'record-requests' }).then());
  addConnectionFlags(test.command('pause-replication'))
    .description('cut a region of --regions off from the others')
    .example('flotilla test pause-replication eu-west-1')
    .argument('[region]', 'by default, all from each other')
    .action((region: string | undefined, options: TestFlags) =>
      run(options, { kind: 'pause-replication', region }).then(),
    );
  addConnectionFlags(test.command('resume-replication'))
    .description('end the pause of a region')
    .example('flotilla test resume-replication eu-west-1')
    .argument('[region]', 'by default, of all')
    .action((region: string | undefined, options: TestFlags) =>
      run(options, { kind: 'resume-replication', region }).then(),
    );
  addConnectionFlags(test.command('delay-replication'))
    .description('set the time that each message between regions takes')
    .example('flotilla test delay-replication 500')
    .argument('<ms>', 'milliseconds', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .action((ms: number, options: TestFlags) =>
      run(options, { kind: 'delay-replication', ms }).then(),
    );
  addConnectionFlags(test.command('await-replication'))
    .description('wait until every region has all earlier writes')
    .example('flotilla test await-replication')
    .action((options: TestFlags) => run(options, { kind: 'await-replication' }).then());
  addConnectionFlags(test.command('await-triggers'))
    .description('wait until the triggers have all earlier changes')
    .example('flotilla test await-triggers')
    .option(
      '--fail-if-discarded',
      'fail if a trigger has given up a record since the last call',
      true,
    )
    .option('--no-fail-if-discarded', 'only warn of that')
    .action(async (options: TestFlags & { readonly failIfDiscarded?: boolean }) => {
      const { failIfDiscarded } = options;
      const { discarded = [] } = await run(options, { kind: 'await-triggers', failIfDiscarded });
      for (const one of discarded) printError(`flotilla: warning: ${discardedText(one)}`);
    });
  ofKey(test.command('reset'))
    .description('bring --memory back to its first state')
    .example('flotilla test reset')
    .action((options: TestFlags) => run(options, { kind: 'reset' }).then());
  ofKey(test.command('clear'))
    .description('remove all rules, end the recording and pauses, and set the clock back')
    .example('flotilla test clear')
    .action((options: TestFlags) => run(options, { kind: 'clear' }).then());
  ofKey(test.command('show'))
    .description('list the rules with their hits, and the recorded requests')
    .example('flotilla test show')
    .option('--json', 'print JSON')
    .action(show);
}

async function show(options: TestFlags): Promise<void> {
  const { faults, aheadMs, requests, droppedRequests } = await run(options);
  if (options.json) return printJson({ faults, aheadMs, requests, droppedRequests });
  if (faults.length === 0) print('there are no faults');
  for (const { id, rule, hits } of faults)
    print(`fault ${id}, ${hits} ${hits === 1 ? 'hit' : 'hits'}: ${JSON.stringify(rule)}`);
  if (aheadMs > 0) print(`the clock is ahead by ${aheadMs / 1000} s`);
  if (!requests) print('requests are not recorded');
  if (droppedRequests > 0) print(`${droppedRequests} earlier requests are left out`);
  for (const request of requests ?? []) print(formatRequest(request));
}

/** One line for a person. */
export function formatRequest(request: RecordedRequest): string {
  const { operation, tables, index, keys, error, count, scannedCount, capacityUnits, faults } =
    request;
  const [key] = keys;
  const values = Object.entries(key ?? {}).map(
    ([name, value]) => `${name}=${JSON.stringify(Object.values(value ?? {})[0])?.slice(0, 60)}`,
  );
  const subject = [
    operation,
    tables.join(','),
    index,
    keys.length > 1 ? `${keys.length} keys` : values.join(' '),
  ];
  const outcome = [
    error ?? 'OK',
    scannedCount > 0 && `${count} of ${scannedCount} items`,
    capacityUnits > 0 && `${capacityUnits} units`,
    faults.length > 0 && `faults: ${faults.join(' ')}`,
  ];
  return `${subject.filter(Boolean).join(' ')}: ${outcome.filter(Boolean).join(', ')}`;
}
