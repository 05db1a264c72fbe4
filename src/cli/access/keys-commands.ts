import { addConnectionFlags } from '../client/connection-flags.ts';
import { duration, durationOption, lazily, pause, wholeNumber } from '../options/arguments.ts';
import type { CommandWithExample } from '../options/help.ts';

const keys = () => import('./keys.ts');

const NAME = ['<name>', 'name of the key, which policies know as aws:username'] as const;
const POLICY = [
  '--policy <policy>',
  'admin, read-write, read-only, monitor, replicate, or a file with JSON in the language of IAM',
] as const;
const SAME_AS = [
  '--same-as <file>',
  'take the id and secret that --json has printed in another region',
] as const;
const AS_JSON = ['--json', 'print JSON'] as const;

/** Adds the options that `keys create` and `keys update` share. */
function withSettings(command: CommandWithExample): CommandWithExample {
  const count = wholeNumber(0, 1_000_000_000);
  return command
    .option(
      '--trust <file>',
      'trust policy of a role, which says who may assume it (docs/tenants.md)',
    )
    .option('--rate <n>', 'requests a second on each node; 0 is no limit', count)
    .option('--read-units <n>', 'read units a second in the whole cluster; 0 is no limit', count)
    .option('--write-units <n>', 'write units a second in the whole cluster; 0 is no limit', count)
    .option('--units-per-tag <key>', 'give these units to each value of this session tag of a role')
    .option(
      '--max-session <duration>',
      'longest session (default: 36h, and 1h for a role)',
      duration,
    )
    .option('--lifetime <duration>', 'how long each secret is valid; 0s is no limit', pause);
}

/** Adds `flotilla keys`. */
export function addKeysCommands(program: CommandWithExample): void {
  const command = program
    .command('keys')
    .description('access keys, with which clients sign requests');
  command
    .command('master')
    .description('write a new master key to a file, for all nodes of a cluster')
    .example('flotilla keys master master.key')
    .argument('<file>', 'a file outside the data directory')
    .option('--add', 'add a key to an existing file, to rotate the master key')
    .action(lazily(async () => (await keys()).writeMasterKey));
  withSettings(addConnectionFlags(command.command('create')))
    .description('create a role, or a key whose secret is printed this one time')
    .example('flotilla keys create shop --policy read-write')
    .argument(...NAME)
    .requiredOption(...POLICY)
    .option(...SAME_AS)
    .option(...AS_JSON)
    .action(lazily(async () => (await keys()).createKey));
  addConnectionFlags(command.command('list'))
    .description('list the keys without their secrets')
    .example('flotilla keys list')
    .option(...AS_JSON)
    .action(lazily(async () => (await keys()).listKeys));
  withSettings(addConnectionFlags(command.command('update')))
    .description('change the policy or the limits of a key or role')
    .example('flotilla keys update shop --rate 500')
    .argument(...NAME)
    .option(...POLICY)
    .action(lazily(async () => (await keys()).updateKey));
  addConnectionFlags(command.command('rotate'))
    .description('give a key a new id and secret')
    .example('flotilla keys rotate shop --grace 1h')
    .argument(...NAME)
    .requiredOption(
      '--grace <duration>',
      'how long the old secret stays valid: 30m, 48h, or 0s if it has leaked',
      pause,
    )
    .option(...SAME_AS)
    .option(...AS_JSON)
    .action(lazily(async () => (await keys()).rotateKey));
  addConnectionFlags(command.command('revoke'))
    .description('delete a key and end its sessions; the exit code is 1 while a node may accept it')
    .example('flotilla keys revoke shop')
    .argument(...NAME)
    .action(lazily(async () => (await keys()).revokeKey));
  addConnectionFlags(command.command('allow-unsigned'))
    .description('let the cluster serve everybody again, once no node runs with --auth')
    .example('flotilla keys allow-unsigned --master-key master.key')
    .action(lazily(async () => (await keys()).allowUnsigned));
  addConnectionFlags(command.command('reseal'))
    .description('encrypt all secrets with the newest master key')
    .example('flotilla keys reseal --master-key master.key')
    .action(lazily(async () => (await keys()).resealKeys));
  addConnectionFlags(command.command('retire'))
    .description('reseal, and then mark the older keys in the file of --master-key as retired')
    .example('flotilla keys retire --master-key master.key')
    .action(lazily(async () => (await keys()).retireMasterKeys));
  command
    .command('session')
    .description(
      'print temporary credentials for the key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    )
    .example('flotilla keys session --duration 15m --policy read-only')
    .addOption(durationOption('--duration <duration>', 'how long they are valid', '1h'))
    .option(...POLICY)
    .option('--name <name>', 'name of the session in the audit log')
    .option('--json', 'print JSON, as for a credential_process')
    .action(lazily(async () => (await keys()).printSession));
}
