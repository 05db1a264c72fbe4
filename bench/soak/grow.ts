import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { sleep } from '../harness/proc.ts';
import type { Scenario } from '../harness/scenario.ts';
import type { ClusterNode } from '../systems/cluster.ts';
import { STAGE } from './options.ts';
import { Play } from './play.ts';
import { onStage, progress, type Stage } from './stage.ts';

/** The cluster is at rest when nothing has moved for this long. The controller looks for the next step twice a second. */
const REST_MS = 3_000;
const GIVE_UP_MS = 240_000;
const POLL_MS = 100;
/** The longest time without a success: while nodes are added and removed, and when a node is killed. */
const PAUSE_MS_MAX = 1_000;
const FAILOVER_MS_MAX = 3_000;

export const grow: Scenario<typeof STAGE> = {
  about:
    'Under [load](#the-clients-of-applications), two nodes join, one is drained and removed, and one is killed and replaced. No client should wait for more than 1 s, or 3 s after the kill.',
  defaults: { ...STAGE, items: 100_000 },
  tiny: ['--items 200 --seconds 1 --connections 4 --share 0.2'],
  play: onStage(perform, () => ({ flags: ['--replace-after', '10s'] })),
};

async function perform(stage: Stage): Promise<void> {
  const { cluster } = stage;
  const play = await Play.begin(stage);
  const [n1, n2, n3] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const tool = (...args: readonly string[]) => cluster.runCommand(n2, ...args);

  await play.phase('calm', PAUSE_MS_MAX, () => play.calm());
  await play.phase('two nodes join', PAUSE_MS_MAX, async () => {
    cluster.join();
    cluster.join();
    await rest(stage, n2, 5);
  });
  await play.phase('one is drained and removed', PAUSE_MS_MAX, async () => {
    await tool('nodes', 'drain', n1.name);
    await rest(stage, n2, 4);
    cluster.mayEnd(n1);
    await tool('nodes', 'remove', n1.name);
    await cluster.terminate(n1);
  });
  await play.phase('one is killed and replaced', FAILOVER_MS_MAX, async () => {
    await cluster.kill(n3);
    cluster.join();
    await rest(stage, n2, 4);
  });
  await play.phase('calm again', PAUSE_MS_MAX, () => play.calm());
  await play.end();
}

/** Resolves when this many nodes hold everything, evenly spread, and nothing has moved for a while. Throws after four minutes. */
async function rest({ cluster }: Stage, through: ClusterNode, nodes: number): Promise<void> {
  const began = performance.now();
  let restingSince = began;
  let last = '';
  let isEven = false;
  while (!isEven || performance.now() - restingSince < REST_MS) {
    if (performance.now() - began > GIVE_UP_MS) throw new Error(`things still move: ${last}`);
    await sleep(POLL_MS);
    const status = await cluster.status('', through.port);
    const placement = placementOf(status);
    if (placement !== last) {
      progress(`${((performance.now() - began) / 1000).toFixed(1)} s: ${placement}`);
      restingSince = performance.now();
    }
    last = placement;
    isEven = isAtRest(status, nodes);
  }
  const seconds = (restingSince - began) / 1000;
  console.log(`nothing moves any more after ${seconds.toFixed(1)} s`);
}

/** Describes in one line where replicas and shards are. */
function placementOf({ groups, tables }: ClusterStatus): string {
  const shards = tables.flatMap((table) => table.shards);
  const lines = groups.map(({ id, leader, voters, learners }) => {
    const own = shards.filter(({ group }) => group === id).length;
    const coming = shards.filter(({ movingTo }) => movingTo !== 0 && movingTo === id).length;
    const members = [...voters, ...learners.map((name) => `+${name}`)].join(' ');
    return `${id}: ${members}, by ${leader || 'nobody'}, ${own}${coming > 0 ? `+${coming}` : ''} shards`;
  });
  return lines.join('; ');
}

/** Whether each of `count` nodes leads a data group and has its share of the replicas, and nothing is moving. */
function isAtRest({ groups, tables, nodes }: ClusterStatus, count: number): boolean {
  const takers = nodes.filter(({ state }) => state === 'up').map(({ name }) => name);
  const isSettled = groups.every(
    ({ leader, voters, learners, lag }) =>
      leader !== '' && learners.length === 0 && voters.length === Object.keys(lag).length,
  );
  const data = groups.filter(({ id }) => id !== 0);
  const shards = tables.flatMap((table) => table.shards);
  const isDone = shards.every(
    ({ movingTo, state, becomes }) => movingTo === 0 && state === 'serving' && becomes === '',
  );
  // At first, all groups get equally many shards. Later their loads decide, so that each only needs to have some.
  const isShared = data.every(({ id }) => shards.some(({ group }) => group === id));
  const replicas = takers.map((name) => groups.filter(({ lag }) => name in lag).length);
  const leads = takers.map((name) => data.filter(({ leader }) => leader === name).length);
  const isEven = [replicas, leads].every(
    (counts) => Math.max(...counts) - Math.min(...counts) <= 1,
  );
  const isWhole = groups.every(({ lag }) =>
    Object.keys(lag).every((name) => takers.includes(name)),
  );
  return takers.length === count && isSettled && isDone && isShared && isEven && isWhole;
}
