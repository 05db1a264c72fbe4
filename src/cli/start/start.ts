import type { Command } from 'commander';
import { availableResources, prepareRuntime, tuneRuntime } from '../../platform/system/index.ts';
import {
  furtherProcessesIn,
  readProcessDirectories,
  StartError,
  startServer,
} from '../../server/startup/index.ts';
import { exitCodeOf, fail } from '../output/fail.ts';
import { type NodeLog, openLog } from './node-log.ts';
import { portObstacle } from './ports.ts';
import { planProcesses } from './processes/plan.ts';
import { handleSignals } from './signals.ts';
import { idleFlagOf } from './start-conflicts.ts';
import { exposuresOf, refusalOf } from './start-exposure.ts';
import {
  announce,
  type NodeSettings,
  peersReaderOf,
  type StartOptions,
  settingsOf,
} from './start-options.ts';

/** `flotilla start`: runs a node, or one for each of `--processes`, until a signal comes or they cannot continue. */
export async function start(options: StartOptions, command: Command): Promise<void> {
  const log = openLog({ node: options.node });
  const settings = settingsOf(options);
  const exposures = exposuresOf(settings);
  const refusal =
    idleFlagOf(options, (name) => command.getOptionValueSource(name) !== 'default') ??
    (options.insecure ? undefined : refusalOf(exposures));
  if (refusal !== undefined) fail(refusal);
  for (const { risk } of exposures) log.warn(`with --insecure, ${risk}`);
  try {
    const isAlone = options.processes === 1 && furtherProcessesIn(options.data).length === 0;
    await (isAlone ? runNode(settings, log) : runProcesses(options.processes, settings, log));
  } catch (error) {
    if (error instanceof StartError) fail(error.message);
    log.fatal(error);
  }
}

async function runProcesses(
  wanted: StartOptions['processes'],
  settings: NodeSettings,
  log: NodeLog,
): Promise<void> {
  const directories = await readProcessDirectories(settings.directory);
  const plan = planProcesses(wanted, settings, directories, availableResources());
  const { count, memoryLimit } = plan;
  log.notice(
    `processes on this host: ${count}, with ${Math.floor(memoryLimit / 2 ** 20)} MiB each`,
  );
  if (count === 1) return runNode(wanted === 1 ? settings : { ...settings, memoryLimit }, log);
  const { supervise } = await import('./processes/supervisor.ts');
  await supervise(settings, plan, directories, log);
}

async function runNode(settings: NodeSettings, log: NodeLog): Promise<void> {
  const { notice, warn, logEvent, fatal, watchdog } = log;
  const obstacle = portObstacle(settings, 1);
  if (obstacle !== undefined) throw new StartError(obstacle);
  prepareRuntime();
  const server = await startServer({
    ...settings,
    readPeers: peersReaderOf(settings),
    notice,
    warn,
    logEvent,
    refuse: fail,
    fatal,
    watchdog,
  });
  tuneRuntime();
  handleSignals(log, {
    stop: () => void server.stop().then(() => process.exit(exitCodeOf(server)), fatal),
    reloadTls: (settings.tls ?? settings.peers) && (() => void server.reloadTls()),
  });
  announce(settings, log);
}
