import { type Command, Option } from 'commander';
import { missingHashText, type Verification, verifyAuditLog } from '../../server/audit/index.ts';
import type { AuditScope } from '../../server/http/index.ts';
import type { ServerOptions } from '../../server/startup/index.ts';
import { wholeNumber } from '../options/arguments.ts';
import type { CommandWithExample } from '../options/help.ts';
import { fail } from '../output/fail.ts';
import { print, printError, printJson } from '../output/print.ts';

const MIB = 1024 * 1024;

export interface AuditFlags {
  readonly auditLog?: string;
  readonly auditSize?: number;
  readonly auditScope?: AuditScope;
  readonly auditStrict?: boolean;
  readonly auditKeys?: boolean;
}

export function addAuditFlags(start: Command): void {
  start
    .option('--audit-log <dir>', 'directory for a record of who did what (docs/audit.md)')
    .option(
      '--audit-size <MiB>',
      'size at which the oldest files of the audit log are deleted (default: 1024)',
      wholeNumber(1, MIB),
    )
    .addOption(
      new Option(
        '--audit-scope <scope>',
        'control leaves out writes of items, and all adds reads (default: writes)',
      ).choices(['control', 'writes', 'all']),
    )
    .option('--audit-keys', 'also record the keys of items')
    .option('--audit-strict', 'refuse operations while their records cannot be written');
}

/** Returns undefined if the node has no audit log. */
export function auditOf({
  auditLog,
  auditSize,
  auditScope,
  auditStrict = false,
  auditKeys,
}: AuditFlags): ServerOptions['audit'] {
  if (auditLog !== undefined) {
    return {
      directory: auditLog,
      budgetBytes: (auditSize ?? 1024) * MIB,
      scope: auditScope ?? 'writes',
      isStrict: auditStrict,
      hasKeys: auditKeys,
    };
  }
  if (auditSize || auditScope || auditStrict || auditKeys)
    fail('--audit-keys, --audit-size, --audit-scope and --audit-strict need --audit-log');
  return undefined;
}

export function addAuditCommand(program: CommandWithExample): void {
  program
    .command('audit')
    .description('the audit log of a node')
    .command('verify')
    .description('check that no record was changed, removed or added')
    .example('flotilla audit verify /var/log/flotilla-audit')
    .argument('<dir>', 'directory of the audit log')
    .option('--expect <hash>', 'a hash that was noted earlier, which some record must have')
    .option('--json', 'print JSON')
    .action(verify);
}

/** The directory has the log of a host's first process, and a folder for each further one. Each log is a chain of its own. */
async function verify(
  directory: string,
  { expect, json }: { expect?: string; json?: boolean },
): Promise<void> {
  const { directoryOfProcess, furtherProcessesIn } = await import('../../server/startup/index.ts');
  const numbers = [1, ...furtherProcessesIn(directory)];
  const logs = await Promise.all(
    numbers.map(async (number) => {
      const path = directoryOfProcess(directory, number);
      const found = await verifyAuditLog(path, expect).catch((error: Error) =>
        fail(`the audit log cannot be read: ${error.message}`),
      );
      return { number, path, found };
    }),
  );
  // The expected hash is of one process, so that the others lack it.
  const lacking = missingHashText(expect);
  const isLacked = logs.every(({ found }) => found.faults.includes(lacking));
  const [first, ...further] = logs.map((log) => {
    const faults = log.found.faults.filter((fault) => isLacked || fault !== lacking);
    if (faults.length > 0) process.exitCode = 1;
    if (!json) printVerdict({ ...log.found, faults }, logs.length > 1 ? `${log.path}: ` : '');
    return { ...(log.number > 1 && { process: log.number }), ...log.found, faults };
  });
  if (json) printJson({ ...first, ...(further.length > 0 && { further }) });
}

function printVerdict({ faults, first, last, lost, crashes }: Verification, prefix: string): void {
  for (const fault of faults) printError(`flotilla: ${prefix}${fault}`);
  if (faults.length > 0) return;
  const say = (text: string) => print(prefix + text);
  say(`Records ${first} to ${last?.seq} are intact. The last hash is ${last?.hash}`);
  if (lost > 0) say(`Records that the node could not write: ${lost}`);
  if (crashes > 0) say(`Crashes, before which records may be missing: ${crashes}`);
}
