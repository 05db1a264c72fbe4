import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import { compareReplicas } from '../../../src/tools/transfer/index.ts';
import { until } from '../../systems/system.ts';
import { SoakCluster, type SoakNode } from '../cluster.ts';
import { Play } from '../play.ts';
import type { Stage } from '../stage.ts';
import { MIXED, PAUSE_MS_MAX, replace } from '../upgrade.ts';
import { addReplicas, apiAt, regionArguments } from './replicas.ts';

/** The ports of the second region are so much higher than those of the first. */
const WEST_PORTS = 10;
const TIMEOUT_MS = 60_000;

/** Upgrades a cluster of a released build under load. One of its tables then gets a replica in a new cluster, while the load goes on. */
export async function upgradeReplica(stage: Stage): Promise<void> {
  const { cluster: east, options, settings, verdicts } = stage;
  const { directory, table } = settings;
  const west = new SoakCluster(settings, options.tree, options.port + WEST_PORTS, []);
  const endpointsOf = ({ ports }: SoakCluster) => ports.map((port) => `http://127.0.0.1:${port}`);
  const apis = new Map(
    Object.entries({ east, west }).map(([name, cluster]) => [
      name,
      apiAt(endpointsOf(cluster)[0] as string),
    ]),
  );
  const isUpgraded = (cluster: SoakCluster) => async () =>
    (await cluster.statusBy(cluster.nodes[0] as SoakNode)).level === NEWEST_LEVEL;
  west.nodeArguments = regionArguments(directory, 'west', 'east', endpointsOf(east));
  for (const node of west.nodes) west.startNode(node);
  await until('the second region has formed', isUpgraded(west));

  const play = await Play.begin(stage);
  await play.phase(`calm, on ${options.release}`, PAUSE_MS_MAX, () => play.calm());
  await play.phase('to the present build', MIXED, async () => {
    east.tree = options.tree;
    east.nodeArguments = regionArguments(directory, 'east', 'west', endpointsOf(west));
    for (const node of east.nodes) await replace(stage, node);
  });
  await play.phase('the level rises', PAUSE_MS_MAX, () =>
    until('the level has risen', isUpgraded(east)),
  );
  await play.phase('the replica is added', PAUSE_MS_MAX, () => addReplicas(table, apis));
  await play.phase('calm, with the replica', PAUSE_MS_MAX, () => play.calm());
  await play.end();
  const { items, different } = await compareReplicas(table, apis, TIMEOUT_MS);
  verdicts.atLeast('items in the replica', items['west'] ?? 0, 1, '');
  verdicts.equal('items in which the replicas differ', different, 0);
}
