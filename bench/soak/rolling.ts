import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sleep } from '../harness/proc.ts';
import { giveUp, launch, requireTools } from '../harness/processes.ts';
import { until } from '../systems/system.ts';
import { ask } from './client.ts';
import type { SoakNode } from './cluster.ts';
import { summaryOf } from './load/summary.ts';
import { printPhase, printPhaseHeader, progress, type Stage } from './stage.ts';

const MANUAL = join(import.meta.dirname, '..', '..', 'docs', 'operating.md');
const PER_SECOND = 1000;
/** Each waits for its response. There are so many that slow answers do not lower the load. */
const CONNECTIONS = 400;
/** Under load a replica is always some entries behind. */
const LAG_MAX = 20;
/** The balancer takes a node back after two checks, which are a second apart. */
const RISE_MS = 2_500;

/** All nodes are restarted one after the other behind HAProxy. Neither it nor the clients send anything a second time. */
export async function rolling(stage: Stage): Promise<void> {
  const { cluster, options, settings, verdicts } = stage;
  requireTools([{ command: 'haproxy', install: 'haproxy' }]);
  const count = await stage.fill(0, options.items);
  const file = join(settings.directory, 'haproxy.cfg');
  writeFileSync(file, configuration(options.port, cluster.ports));
  launch('haproxy', 'haproxy', ['-db', '-f', file]);
  await until('HAProxy answers', async () => {
    return (await ask(options.port, 'ListTables', {})).status === 200;
  });

  const keys = { order: 'random', first: 0, count } as const;
  const pace = { kind: 'paced', perSecond: PER_SECOND } as const;
  const load = stage.load('mix', keys, pace, CONNECTIONS, [options.port]);
  const run = await stage.play('load', load, options.seconds);
  for (const node of cluster.nodes) {
    const other = cluster.nodes.find((one) => one !== node) as SoakNode;
    progress(`${node.name} is restarted`);
    await cluster.terminate(node);
    cluster.startNode(node);
    await until(`${node.name} is back`, async () => (await cluster.lagOf(node, other)) <= LAG_MAX);
    await sleep(RISE_MS);
  }
  await run.stop();

  const { seconds } = run;
  const during = summaryOf(seconds.slice(options.seconds), seconds[options.seconds - 1]?.atMs);
  printPhaseHeader();
  printPhase('before', summaryOf(seconds.slice(0, options.seconds)));
  printPhase('three restarts', during);
  const failed = Object.values(summaryOf(seconds).failures).reduce((sum, n) => sum + n, 0);
  verdicts.atMost('failed requests and broken connections', failed, 0, '');
  verdicts.atLeast('requests a second', Math.round(during.perSecond), 0.95 * PER_SECOND, '');
}

/** The configuration in the manual, with the addresses of this run, and without TLS and repeated attempts to connect. */
function configuration(port: number, nodePorts: readonly number[]): string {
  const text = /```\n(defaults\n[^`]*)```/.exec(readFileSync(MANUAL, 'utf8'))?.[1];
  if (text === undefined) giveUp(`${MANUAL} has no configuration of HAProxy`);
  const local = text
    .replace('defaults\n', 'defaults\n  retries 0\n')
    .replace(/^.*check-ssl.*\n/m, '')
    .replace(/bind \S+/, `bind 127.0.0.1:${port}`);
  let node = 0;
  return local.replace(/^( +server \w+) \S+/gm, (_, name) => {
    return `${name} 127.0.0.1:${nodePorts[node++]}`;
  });
}
