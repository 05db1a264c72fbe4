import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { releasedTree } from '../../test/support/released.ts';
import { makeSecrets } from '../../test/support/secrets.ts';
import { sleep } from '../harness/proc.ts';
import { Access } from './clients/access.ts';
import type { SoakNode } from './cluster.ts';
import { Play } from './play.ts';
import { progress, type Stage } from './stage.ts';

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

/**
 * Upgrades a cluster of an earlier release as docs/upgrading.md describes it, while clients send requests as applications do. The nodes
 * change to the present build one by one, then back, and then for good. At the end, authentication and TLS are switched on node by node.
 */
export async function upgrade(stage: Stage): Promise<void> {
  const { cluster, options, verdicts } = stage;
  const old = releasedTree(options.release);
  const replaceAll = async (tree: string, nodeArguments: readonly string[]) => {
    cluster.tree = tree;
    cluster.nodeArguments = nodeArguments;
    for (const node of cluster.nodes) await replace(stage, node);
  };
  const play = await Play.begin(stage);
  await play.phase(`calm, on ${options.release}`, PAUSE_MS_MAX, () => play.calm());
  const { level: oldLevel = 1 } = await cluster.statusBy(cluster.nodes[0] as SoakNode);
  const kept = ['--max-level', `${oldLevel}`];
  await play.phase('to the present build', MIXED, () => replaceAll(options.tree, kept));
  await play.phase('calm, on the present build', PAUSE_MS_MAX, () => play.calm());
  await play.phase('back', MIXED, () => replaceAll(old, []));
  await play.phase('for good', MIXED, () => replaceAll(options.tree, []));
  await play.phase('the level rises', PAUSE_MS_MAX, () => play.calm());
  await protect(stage, (name, flags) =>
    play.phase(name, PAUSE_MS_MAX, () => replaceAll(options.tree, flags)),
  );
  const levels = await Promise.all(cluster.nodes.map((node) => cluster.statusBy(node)));
  verdicts.atLeast(
    'level of the cluster',
    Math.min(...levels.map(({ level }) => level)),
    NEWEST_LEVEL,
    '',
  );
  await play.end();
}

/** Follows the steps of docs/security.md, and then tries to get in without TLS and without the key. */
async function protect(
  { cluster, settings, verdicts }: Stage,
  restart: (phase: string, flags: readonly string[]) => Promise<void>,
): Promise<void> {
  const { access, ports } = cluster;
  const secrets = await makeSecrets(settings.directory);
  const flags = [...secrets.masterFlags, ...secrets.tlsFlags];
  await restart('TLS is accepted', [...flags, '--tls-mode', 'accept']);
  access.credentials = await secrets.createKey(`https://127.0.0.1:${ports[0]}`, 'admin');
  access.ca = secrets.ca;
  await restart('keys are required', [...flags, '--auth', '--tls-mode', 'prefer']);
  await restart('TLS is required', [...flags, '--auth']);
  const stranger = new Access();
  const replies = await Promise.all(
    ports.flatMap((port) => [
      stranger.send(port, access.call('ListTables', {}, 'none')),
      access.send(port, stranger.call('ListTables', {}, 'none')),
    ]),
  );
  verdicts.atMost(
    'served without TLS or a key',
    replies.filter(({ status }) => status !== 400).length,
    0,
    '',
  );
}

export async function replace({ cluster }: Stage, node: SoakNode): Promise<void> {
  await cluster.terminate(node);
  cluster.startNode(node);
  await cluster.ready(node);
  while ((await cluster.lagOf(node, node)) > LAG_MAX) await sleep(POLL_MS);
  progress(`${node.name} is replaced`);
}
