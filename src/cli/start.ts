import { availableResources, prepareRuntime, tuneRuntime } from '../platform/system/index.ts';
import { isLoopback } from '../server/http/index.ts';
import {
  furtherProcessesIn,
  readProcessDirectories,
  StartError,
  startServer,
} from '../server/startup/index.ts';
import { tablesOfParent } from './dev/child.ts';
import { fail } from './fail.ts';
import { type NodeLog, openLog } from './node-log.ts';
import { planProcesses } from './processes/plan.ts';
import { handleSignals } from './signals.ts';
import { announce, type NodeSettings, type StartOptions, settingsOf } from './start-options.ts';

/** `flotilla start`: runs a node, or one for each of `--processes`, until a signal comes or they cannot go on. */
export async function start(options: StartOptions): Promise<void> {
  if (process.send) {
    // `flotilla dev` has started this node. It may be gone already, and nothing is served yet.
    if (!process.connected) return;
    process.once('disconnect', endOrphan);
  }
  const log = openLog({ node: options.node });
  if (!options.auth && !isLoopback(options.http)) {
    log.warn(
      `the API on ${options.http} is open to everybody who reaches it: there is no authentication without --auth`,
    );
  }
  const settings = settingsOf(options);
  if (options.auth && settings.tls?.mode !== 'require' && !isLoopback(options.peer)) {
    log.warn(`everybody who reaches ${options.peer} can act as a node, until TLS is required`);
  }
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
  const { notice, warn, fatal } = log;
  const notReady = tablesOfParent();
  prepareRuntime();
  const server = await startServer({ ...settings, notReady, notice, warn, refuse: fail, fatal });
  tuneRuntime(server.node);
  const stop = handleSignals(log, {
    stop: () => void server.stop().then(() => process.exit(0), fatal),
    reloadTls: settings.tls && (() => void server.reloadTls()),
  });
  announce(settings, log);
  if (!process.send) return;
  // When that process is gone, however it ended, the node stops, too.
  process.off('disconnect', endOrphan);
  if (process.connected) process.on('disconnect', () => stop('the parent is gone'));
  else stop('the parent is gone');
}

function endOrphan(): never {
  process.exit(1);
}
