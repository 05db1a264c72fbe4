import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { LAST_RELEASED, RELEASED, releasedTree } from '../../test/support/released.ts';
import { makeSecrets } from '../../test/support/secrets.ts';
import type { Options } from '../harness/options.ts';
import { sleep } from '../harness/proc.ts';
import type { Scenario } from '../harness/scenario.ts';
import { Access, ANY_KEY } from '../load/access.ts';
import { Client } from '../load/client.ts';
import type { ClusterNode } from '../systems/cluster.ts';
import { PLAIN_STAGE } from './options.ts';
import { Play } from './play.ts';
import { onStage, progress, type Stage } from './stage.ts';

/** The longest time without a success while nodes are stopped and replaced one by one. */
export const PAUSE_MS_MAX = 1_000;
/**
 * In releases up to level 5, consistent reads wait for a lost leader for about 1.1 seconds. Clients notice this while some of the nodes run
 * that build.
 */
export const MIXED = { ofAllMax: PAUSE_MS_MAX, ofOneClientMax: 2_000 };
/** A node has caught up if it is at most this many entries behind. */
const LAG_MAX = 50;
const POLL_MS = 100;

const DEFAULTS = { ...PLAIN_STAGE, items: 100_000, release: RELEASED[LAST_RELEASED] };

export const upgrade: Scenario<typeof DEFAULTS> = {
  about:
    'Under [load](#the-clients-of-applications), three nodes of the last release are replaced one by one by the present build, put back, and replaced for good. Then authentication and TLS are switched on node by node. The level must rise, and no second should be without a success.',
  defaults: DEFAULTS,
  tiny: ['--items 200 --seconds 2 --connections 4 --share 0.2'],
  play: onStage(perform, ({ options }) => ({ tree: releasedTree(options.release) })),
};

async function perform(stage: Stage<Options<typeof DEFAULTS>>): Promise<void> {
  const { cluster, options, checks } = stage;
  const old = releasedTree(options.release);
  const replaceAll = async (tree: string, nodeArguments: readonly string[]) => {
    cluster.tree = tree;
    cluster.nodeArguments = nodeArguments;
    for (const node of cluster.nodes) await replace(stage, node);
  };
  const play = await Play.begin(stage);
  await play.phase(`calm, on ${options.release}`, PAUSE_MS_MAX, () => play.calm());
  const { level: oldLevel = 1 } = await cluster.status();
  const kept = ['--max-level', `${oldLevel}`];
  await play.phase('to the present build', MIXED, () => replaceAll(options.tree, kept));
  await play.phase('calm, on the present build', PAUSE_MS_MAX, () => play.calm());
  await play.phase('back', MIXED, () => replaceAll(old, []));
  await play.phase('for good', MIXED, () => replaceAll(options.tree, []));
  await play.phase('the level rises', PAUSE_MS_MAX, () => play.calm());
  await protect(stage, (name, flags) =>
    play.phase(name, PAUSE_MS_MAX, () => replaceAll(options.tree, flags)),
  );
  const levels = await Promise.all(cluster.nodes.map((node) => cluster.status('', node.port)));
  checks.atLeast(
    'level of the cluster',
    Math.min(...levels.map(({ level }) => level)),
    NEWEST_LEVEL,
  );
  await play.end();
}

/** Follows the steps of docs/security.md, and then tries to get in without TLS and without the key. */
async function protect(
  { cluster, directory, checks }: Stage,
  restart: (phase: string, flags: readonly string[]) => Promise<void>,
): Promise<void> {
  const { access, ports } = cluster;
  const secrets = await makeSecrets(directory);
  const flags = [...secrets.masterFlags, ...secrets.tlsFlags];
  await restart('TLS is accepted', [...flags, '--tls-mode', 'accept']);
  access.credentials = await secrets.createKey(`https://127.0.0.1:${ports[0]}`, 'admin');
  access.ca = secrets.ca;
  await restart('keys are required', [...flags, '--auth', '--tls-mode', 'prefer']);
  await restart('TLS is required', [...flags, '--auth']);
  const withoutTls = Object.assign(new Access(), { credentials: access.credentials });
  const withoutKey = Object.assign(new Access(), { credentials: ANY_KEY, ca: access.ca });
  const isRefused = (how: Access, port: number) =>
    new Client([port], how).ask('ListTables', {}).then(
      () => false,
      (error: Error) => error.message.startsWith('ListTables: 400 '),
    );
  const refused = await Promise.all(
    ports.flatMap((port) => [isRefused(withoutTls, port), isRefused(withoutKey, port)]),
  );
  checks.equal(
    'requests without TLS or a key that were refused',
    refused.filter(Boolean).length,
    refused.length,
  );
}

export async function replace({ cluster }: Stage, node: ClusterNode): Promise<void> {
  await cluster.terminate(node);
  cluster.startNode(node);
  await cluster.ready(node);
  while ((await cluster.lagOf(node, node)) > LAG_MAX) await sleep(POLL_MS);
  progress(`${node.name} is replaced`);
}
