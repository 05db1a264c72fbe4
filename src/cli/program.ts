import { readFileSync } from 'node:fs';
import { addAuditCommand } from './access/audit.ts';
import { addKeysCommands } from './access/keys-commands.ts';
import { addBackupCommands } from './backups/commands.ts';
import { addCertsCommand } from './certs/command.ts';
import { ConfigurableCommand } from './client/settings.ts';
import { addClusterCommands } from './cluster/commands.ts';
import { addDevCommand } from './dev/command.ts';
import { addKubernetesCommands } from './kubernetes/command.ts';
import { printError } from './output/print.ts';
import { addStartCommand } from './start/command.ts';
import { addStatusCommands } from './status/commands.ts';
import { addStreamsCommands } from './streams/commands.ts';
import { addTableCommands } from './tables/commands.ts';
import { addSimCommand } from './testing/sim-command.ts';
import { addTestCommands } from './testing/test-commands.ts';
import { addTransferCommands } from './transfer/commands.ts';

const { version } = JSON.parse(
  readFileSync(new URL('../../package.json', import.meta.url), 'utf8'),
) as { version: string };

/** All commands with their options. `main.ts` parses the command line with it, and a test generates docs/configuration.md from it. */
export const program = new ConfigurableCommand('flotilla')
  .description('A distributed, persistent, fault-tolerant NoSQL database with the DynamoDB API')
  .example('flotilla dev')
  .version(version)
  // The process exits by itself, when its output is written. All commands below inherit this.
  .exitOverride()
  .configureOutput({ outputError: (text) => printError(...text.trimEnd().split('\n')) });

program.commandsGroup('Running:');
addDevCommand(program);
const start = addStartCommand(program);

program.commandsGroup('Monitoring:');
addStatusCommands(program, version);

program.commandsGroup('Cluster:');
addClusterCommands(program);
addKubernetesCommands(program, start);

program.commandsGroup('Security:');
addKeysCommands(program);
addCertsCommand(program);
addAuditCommand(program);

program.commandsGroup('Backups:');
addBackupCommands(program);

program.commandsGroup('Data:');
addTableCommands(program);
addTransferCommands(program);
addStreamsCommands(program);

program.commandsGroup('Tests:');
addTestCommands(program);
addSimCommand(program);

program.commandsGroup('Help:').helpCommand(true);
