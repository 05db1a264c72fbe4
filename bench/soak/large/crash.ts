import { readBytes } from './device.ts';
import { print, type Row, restartCold } from './scene.ts';

const SECONDS_MAX = 5;

/** All nodes are killed with what the fill has left in their memtables, and start with an empty page cache. */
export const crash: Row = async (scene) => {
  const { cluster, verdicts } = scene.stage;
  const seconds = await restartCold(scene, 'SIGKILL');
  const read = cluster.nodes.map((node) => (readBytes(cluster.pidOf(node)) / 1e6).toFixed(0));
  print('MB read from the device until every shard serves', ...read);
  verdicts.atMost('all killed, cold cache: until every shard serves', seconds, SECONDS_MAX, 's', 1);
};
