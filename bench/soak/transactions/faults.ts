import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { SimRandom } from '../../../src/sim/random.ts';
import { Namespaces } from '../../../test/process/namespaces.ts';
import { IP } from '../../harness/needs.ts';
import { atEnd, launch, stop } from '../../harness/processes.ts';
import type { RunOf, Scenario } from '../../harness/scenario.ts';
import { PLACES } from '../options.ts';

const HOSTS = [1, 2, 3];
const CLIENTS = join(import.meta.dirname, 'clients.ts');
/** The length of a fault, and of the time between two, in milliseconds. */
const FAULT_MS = [500, 5_000] as const;
const CALM_MS = [2_000, 6_000] as const;

const DEFAULTS = { minutes: { decimal: 10 }, ...PLACES };

export const transactions: Scenario<typeof DEFAULTS> = {
  about:
    "The simulator's transactions run through the AWS SDK, while nodes are killed, paused and cut off, shards change and tables are deleted. The history must be strictly serializable, and every read of the bank must have all the money.",
  defaults: DEFAULTS,
  tiny: ['--minutes 0.01'],
  needs: ['root', IP],
  play,
};

async function play({
  options: { minutes, tree },
  directory,
  checks,
}: RunOf<typeof DEFAULTS>): Promise<void> {
  const network = new Namespaces(HOSTS.length);
  atEnd(() => network.destroy());
  const on = (host: number) => [...network.program(host).slice(1), process.execPath];
  const list = HOSTS.map((host) => `n${host}=${network.address(host)}:7000`).join();
  const start = (host: number) => {
    const address = network.address(host);
    const args = ['start', '--node', `n${host}`, '--data', join(directory, `n${host}`)];
    args.push('--http', `${address}:8000`, '--peer', `${address}:7000`, '--initial-cluster', list);
    // Builds that do not know the flag --insecure ignore the variable.
    const program = [
      ...network.program(host).slice(1),
      'env',
      'FLOTILLA_INSECURE=true',
      process.execPath,
    ];
    return launch(`n${host}`, 'ip', [...program, join(tree, 'dist/cli/main.js'), ...args]);
  };
  const nodes = HOSTS.map((host) => ({ host, child: start(host) }));
  const endpoints = HOSTS.map((host) => `http://${network.address(host)}:8000`);
  const clients = spawn('ip', [...on(0), CLIENTS, ...endpoints], {
    stdio: ['pipe', 'inherit', 'inherit'],
  });
  atEnd(() => clients.kill('SIGKILL'));
  const ended = once(clients, 'exit');

  const random = new SimRandom(process.pid, 'faults');
  const during = async (set: (isOn: boolean) => void) => {
    set(true);
    await pause(random.between(...FAULT_MS));
    set(false);
  };
  const kill = async (node: (typeof nodes)[number]) => {
    await stop(node.child, 'SIGKILL');
    await pause(random.between(...FAULT_MS));
    node.child = start(node.host);
  };
  const faults: Record<string, (node: (typeof nodes)[number]) => Promise<unknown>> = {
    'a node is killed': kill,
    'all nodes are killed': () => Promise.all(nodes.map(kill)),
    'a node is paused': ({ child }) => during((isOn) => child.kill(isOn ? 'SIGSTOP' : 'SIGCONT')),
    'a link is cut': ({ host }) => during((isOn) => network.cut(host, 1 + (host % 3), isOn)),
    'a node is cut off from the others': ({ host }) =>
      during((isOn) => {
        for (const other of HOSTS) if (other !== host) network.cut(host, other, isOn);
      }),
  };
  const counts: Record<string, number> = {};
  await pause(2 * CALM_MS[1]);
  for (
    const end = performance.now() + minutes * 60_000;
    performance.now() < end && clients.exitCode === null;
  ) {
    const [name, fault] = random.pick(Object.entries(faults));
    counts[name] = (counts[name] ?? 0) + 1;
    await fault(random.pick(nodes));
    await pause(random.between(...CALM_MS));
  }
  console.table(counts);
  await pause(CALM_MS[1]);
  clients.stdin.end();
  checks.equal(
    'exit code of the clients, which check the history',
    (await ended)[0] ?? Number.NaN,
    0,
  );
}
