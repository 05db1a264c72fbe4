import { type Command, Option } from 'commander';
import { REPLICAS } from '../../state/controller/index.ts';
import {
  asking,
  duration,
  lazily,
  names,
  nodeName,
  replicationFactor,
  wholeNumber,
} from '../arguments.ts';
import { fail } from '../fail.ts';
import type { ConfigurableCommand } from '../settings.ts';
import type { SecretsOptions } from './secrets.ts';

const SERVICE_ACCOUNT = [
  '--service-account <dir>',
  'directory with the token, ca.crt and namespace for the Kubernetes API',
  '/var/run/secrets/kubernetes.io/serviceaccount',
] as const;

/** The commands that the pods and jobs of deploy/helm run. */
export function addKubernetesCommands(
  program: ConfigurableCommand,
  start: ConfigurableCommand,
): void {
  const kubernetes = program
    .command('kubernetes')
    .description('what the Helm chart runs in its pods and jobs');
  withSecrets(asking(kubernetes.command('prepare')))
    .description(
      'before an install or upgrade: make the secrets, and take surplus pods out of the cluster',
    )
    .example('flotilla kubernetes prepare flotilla --size 3')
    .argument('<name>', 'name of the StatefulSet', nodeName)
    .requiredOption(
      '--size <n>',
      'the number of pods that it is about to get',
      wholeNumber(1, 10_000),
    )
    .option(
      '--assumed',
      'the size is a default, which must not shrink a cluster that Helm does not own',
    )
    .option('--replicas <n>', 'replicas of each group, 3 or 5', replicationFactor, REPLICAS)
    .addOption(timeout('how long the drains may take', '4m'))
    .option('--settings <toml>', 'the configuration that the pods are about to get')
    // A pod that refuses its configuration would stay down until the next upgrade.
    .hook('preAction', (command) =>
      start.checkSettings('the values of the chart', command.getOptionValue('settings') ?? ''),
    )
    .action(failing(async () => (await import('./prepare.ts')).prepare));
  withSecrets(kubernetes.command('secrets'))
    .description('make the secrets that are missing, and renew the certificate when that is due')
    .example('flotilla kubernetes secrets --tls-secret flotilla-tls --ca-secret flotilla-ca')
    .action(failing(async () => secrets));
  kubernetes
    .command('zone')
    .description("copy a configuration file, and add the zone of the pod's machine")
    .example(
      'flotilla kubernetes zone in.toml out.toml --machine m1 --node flotilla-0 --data /data',
    )
    .argument('<from>', 'the file without a zone')
    .argument('<to>', 'the file for `start --config`')
    .requiredOption('--machine <name>', 'name of the Kubernetes node')
    .requiredOption('--node <name>', 'name of the pod', nodeName)
    .requiredOption(
      '--data <dir>',
      'its data directory, whose zone stays if the machine tells none',
    )
    .option('--label <key>', 'the label with the zone', 'topology.kubernetes.io/zone')
    .option(...SERVICE_ACCOUNT)
    .action(failing(async () => (await import('./zone.ts')).writeZone));
  asking(kubernetes.command('await-turn'))
    .description('before a pod stops: wait while a group needs it for its majority')
    .example('flotilla kubernetes await-turn flotilla-2')
    .argument('<pod>', 'name of the pod', nodeName)
    .addOption(timeout('how long to wait at most', '60s'))
    .action(failing(async () => (await import('./turn.ts')).awaitTurn));
}

function withSecrets<C extends Command>(command: C): C {
  return command
    .option('--master-key-secret <name>', 'secret for the master key')
    .option('--tls-secret <name>', 'secret for the certificate of the nodes')
    .option('--ca-secret <name>', 'secret for the CA that signs it')
    .option('--hosts <list>', 'the names that the certificate needs: HOST,…', names)
    .option('--cluster <name>', 'name of the cluster in a new CA', nodeName, 'flotilla')
    .option(...SERVICE_ACCOUNT);
}

function timeout(description: string, usual: string): Option {
  return new Option('--timeout <duration>', description)
    .argParser(duration)
    .default(duration(usual), usual);
}

async function secrets(options: SecretsOptions & { readonly serviceAccount: string }) {
  const { Kubernetes } = await import('./api.ts');
  const { ensureSecrets } = await import('./secrets.ts');
  await ensureSecrets(new Kubernetes(options.serviceAccount), options);
}

/** Like `lazily`, and a rejection ends the process with one line. */
function failing<A extends unknown[]>(load: () => Promise<(...args: A) => Promise<void>>) {
  return (...args: A) => lazily(load)(...args).catch((error: Error) => fail(error.message));
}
