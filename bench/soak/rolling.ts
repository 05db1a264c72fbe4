import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { HAPROXY } from '../harness/needs.ts';
import type { Options } from '../harness/options.ts';
import { sleep } from '../harness/proc.ts';
import { giveUp, launch } from '../harness/processes.ts';
import type { Scenario } from '../harness/scenario.ts';
import { OK } from '../load/client.ts';
import type { ClusterNode } from '../systems/cluster.ts';
import { until } from '../systems/system.ts';
import { between, countOf } from './load/summary.ts';
import { PLAIN_STAGE } from './options.ts';
import { onStage, printPhase, printPhaseHeader, progress, type Stage } from './stage.ts';

const MANUAL = join(import.meta.dirname, '..', '..', 'docs', 'operating.md');
/** Each waits for its response. There are so many that slow answers do not lower the load. */
const CONNECTIONS = 400;
/** Under load a replica is always some entries behind. */
const LAG_MAX = 20;
/** The balancer takes a node back after two checks, which are a second apart. */
const RISE_MS = 2_500;

/** Without a `rate`, the load is `share` of the capacity. Two builds are compared at the same rate. */
const DEFAULTS = { ...PLAIN_STAGE, seconds: 3, rate: 0, 'warm-up': 20 };

export const rolling: Scenario<typeof DEFAULTS> = {
  about:
    'All nodes are [restarted in turn](#a-rolling-restart) under a steady load, behind HAProxy with the configuration of the manual. Nobody repeats a request, and none may fail.',
  defaults: DEFAULTS,
  tiny: ['--items 200 --seconds 1 --rate 1000 --warm-up 1'],
  needs: [HAPROXY],
  play: onStage(perform),
};

async function perform(stage: Stage<Options<typeof DEFAULTS>>): Promise<void> {
  const { cluster, options, directory, checks, targets } = stage;
  const count = await stage.fill(0, options.items);
  const file = join(directory, 'haproxy.cfg');
  writeFileSync(file, configuration(options.port, cluster.ports));
  launch('haproxy', 'haproxy', ['-db', '-f', file]);
  await until('HAProxy answers', async () => {
    return (await cluster.client.attempt(options.port, 'ListTables', {})).kind === OK;
  });

  const keys = { order: 'random', first: 0, count } as const;
  const full = stage.load('mix', keys, { kind: 'full' });
  await (await stage.play('warm-up', full, options['warm-up'])).stop();
  const perSecond = options.rate || options.share * (await stage.capacityOf(full));
  const pace = { kind: 'paced', perSecond } as const;
  const load = stage.load('mix', keys, pace, CONNECTIONS, [options.port]);
  const run = await stage.play('load', load, options.seconds);
  for (const node of cluster.nodes) {
    const other = cluster.nodes.find((one) => one !== node) as ClusterNode;
    progress(`${node.name} is restarted`);
    await cluster.terminate(node);
    cluster.startNode(node);
    await until(`${node.name} is back`, async () => (await cluster.lagOf(node, other)) <= LAG_MAX);
    await sleep(RISE_MS);
  }
  await run.stop();

  const during = between(run, options.seconds);
  printPhaseHeader();
  printPhase('before', between(run, 0, options.seconds));
  printPhase('three restarts', during);
  const failed = countOf(between(run, 0).failures);
  checks.atMost('failed requests and broken connections', failed, 0);
  targets.atLeast('requests a second', Math.round(during.perSecond), Math.floor(0.95 * perSecond));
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
