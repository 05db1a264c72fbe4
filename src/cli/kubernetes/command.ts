import { addConnectionFlags } from '../client/connection-flags.ts';
import type { ConfigurableCommand } from '../client/settings.ts';
import {
  durationOption,
  jsonObject,
  lazily,
  names,
  nodeName,
  wholeNumber,
} from '../options/arguments.ts';
import { SERVICE_ACCOUNT } from '../options/service-account.ts';
import type { Kubernetes } from './api.ts';
import type { Plan } from './plan.ts';

const SERVICE_ACCOUNT_FLAG = [
  '--service-account <dir>',
  'directory with the token, ca.crt and namespace for the Kubernetes API',
  SERVICE_ACCOUNT,
] as const;

/** The commands that the pods and jobs of deploy/helm run. */
export function addKubernetesCommands(
  program: ConfigurableCommand,
  start: ConfigurableCommand,
): void {
  const kubernetes = program
    .command('kubernetes')
    .description('what the Helm chart runs in its pods and jobs')
    .showHelpAfterError('The chart and the image must have the same version.');
  const job = (name: string, description: string) =>
    kubernetes
      .command(name)
      .description(description)
      .example(`flotilla kubernetes ${name} --plan '{}'`)
      .requiredOption('--plan <json>', 'what the values of the chart ask for', jsonObject)
      .option(...SERVICE_ACCOUNT_FLAG);
  job('prepare', 'before an install or upgrade: check the values, and make the secrets')
    .option('--settings <toml>', 'the configuration that the pods are about to get', '')
    .option('--takeover', 'give Helm the objects that kubectl has made')
    // A pod that refuses its configuration would stay down until the next upgrade.
    .hook('preAction', (command) =>
      start.checkSettings('the values of the chart', command.getOptionValue('settings')),
    )
    .action(withApi(async () => (await import('./prepare.ts')).prepare));
  job('reconcile', 'set the size, update the pods, and provide volumes, keys and backups').action(
    withApi(async () => (await import('./reconcile.ts')).reconcile),
  );
  job('await-plan', 'wait until reconcile has finished, or needs the operator')
    .addOption(durationOption('--timeout <duration>', 'how long one step may take', '4m'))
    .action(withApi(async () => (await import('./progress.ts')).awaitPlan));
  job('renew', 'renew the certificate when that is due, and publish its CA').action(
    withApi(async () => renew),
  );
  job('test', 'write and read an item').action(
    withApi(async () => (await import('./smoke-test.ts')).smokeTest),
  );
  kubernetes
    .command('configure')
    .description("copy a configuration file, and add the pod's addresses, memory and zone")
    .example('flotilla kubernetes configure in.toml out.toml --node flotilla-0 --data /data')
    .argument('<from>', 'the settings of the chart')
    .argument('<to>', 'the file for `start --config`')
    .requiredOption('--node <name>', 'name of the pod', nodeName)
    .requiredOption('--data <dir>', 'its data directory, whose zone stays if no label tells one')
    .option('--addresses <list>', 'its IP addresses', names)
    .option('--memory <MiB>', 'the memory limit of its container', wholeNumber(0, 2 ** 40))
    .option('--machine <name>', 'the Kubernetes node whose label has the zone')
    .option('--label <key>', 'the label with the zone', 'topology.kubernetes.io/zone')
    .option('--zone <zone>', 'instead of --machine: the value of that label on the pod')
    .option(...SERVICE_ACCOUNT_FLAG)
    .action(lazily(async () => (await import('./configure.ts')).configure));
  addConnectionFlags(kubernetes.command('await-turn'))
    .description('before a pod stops: wait while a group needs it for its majority')
    .example('flotilla kubernetes await-turn flotilla-2')
    .argument('<pod>', 'name of the pod', nodeName)
    .option('--ready-pods <host>', 'a name that DNS knows only while some pod is ready and stays')
    .addOption(durationOption('--timeout <duration>', 'how long to wait at most', '1h'))
    .action(lazily(async () => (await import('./turn.ts')).awaitTurn));
}

async function renew(api: Kubernetes, wanted: Plan): Promise<void> {
  await (await import('./secrets.ts')).ensureCertificate(api, wanted);
  await (await import('./trust.ts')).publishAuthority(api, wanted);
}

function withApi<Options>(
  load: () => Promise<(api: Kubernetes, plan: Plan, options: Options) => Promise<void>>,
) {
  return async (options: Options & { readonly plan: Plan; readonly serviceAccount: string }) => {
    const [{ Kubernetes }, run] = await Promise.all([import('./api.ts'), load()]);
    await run(new Kubernetes(options.serviceAccount), options.plan, options);
  };
}
