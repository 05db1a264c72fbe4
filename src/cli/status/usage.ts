import type { ClusterProfiles } from '../../cluster/node/index.ts';
import { ABSENCES } from '../../server/doctor/portable.ts';
import { addConnectionFlags, type ConnectionFlags } from '../client/connection-flags.ts';
import type { CommandWithExample } from '../options/help.ts';
import { fail, notice } from '../output/fail.ts';
import { print, printJson, printPage } from '../output/print.ts';
import { table } from '../output/table.ts';

/** Neither the name of a key nor a tag has a character that the format of metrics escapes. */
const SAMPLE =
  /^flotilla_caller_\w+\{caller="([^"]*)",tags="([^"]*)"(?:,use="(read|write)")?\} (\S+)$/;
const HEAD = ['caller', 'tags', 'read units/s', 'write units/s', 'throttled/s'];

interface Usage {
  readonly caller: string;
  readonly tags: string;
  read: number;
  write: number;
  throttled: number;
}

export function addUsage(program: CommandWithExample): void {
  addConnectionFlags(program.command('usage'))
    .description('list the keys, roles and tenants that have used most capacity in the last 10 s')
    .example('flotilla usage')
    .option('--json', 'print JSON')
    .action(usage);
}

/** `flotilla usage`: sums up the metrics of all nodes. The exit code is 1 if those of a node are missing. */
async function usage({ admin, json }: ConnectionFlags): Promise<void> {
  const { status, text } = await admin.ask('/_flotilla/profiles');
  if (status !== 200) fail(`${admin.endpoint} answers ${status}: ${text.trim()}`);
  const { nodes }: ClusterProfiles = JSON.parse(text);
  const sums = new Map<string, Usage>();
  for (const line of nodes.flatMap((node) => (node.state === 'up' ? node.metrics : []))) {
    const [, caller, tags = '', use = 'throttled', value] = SAMPLE.exec(line) ?? [];
    if (caller === undefined) continue;
    const sum = sums.getOrInsert(`${caller} ${tags}`, {
      caller,
      tags,
      read: 0,
      write: 0,
      throttled: 0,
    });
    sum[use as 'read' | 'write' | 'throttled'] += Number(value);
  }
  const callers = [...sums.values()].sort((a, b) => b.read + b.write - a.read - a.write);
  const rows = callers.map(({ caller, tags, read, write, throttled }) => [
    caller,
    tags,
    ...[read, write, throttled].map((rate) => rate.toFixed(1)),
  ]);
  if (json) printJson(callers);
  else if (rows.length > 0) printPage(table(HEAD, rows));
  else print('no key or role has used any capacity in the last 10 s');
  for (const { name, state } of nodes) {
    if (state === 'up') continue;
    notice(`the usage of ${name} is missing: it ${ABSENCES[state]}`);
    process.exitCode = 1;
  }
}
