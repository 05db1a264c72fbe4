import { sleep } from '../../../harness/proc.ts';
import { OK } from '../../../load/client.ts';
import { keysIn } from '../../../load/keys.ts';
import type { ClusterNode } from '../../../systems/cluster.ts';
import { KB, NOISY, text } from '../requests.ts';
import type { Row, Scene } from '../scene.ts';
import type { Tally } from '../tally.ts';

const SECONDS = 20;
const LOST_PER_SECOND = 20;
const HEALTHY_PER_SECOND = 2;
const OTHER = 'other';

export const noMajority: Row = {
  name: 'no-majority',
  input:
    '20 puts of 300 KB a second go through one node to a group without a majority, on five nodes',
  size: 5,
  async play(scene) {
    const { nodes, checks, targets } = scene;
    await scene.createTable(NOISY);
    await scene.createTable(OTHER);
    await nodes.atRest();
    await nodes.kill(...(await victimsOf(scene)));
    console.log(
      'The keys of the quiet table and of its index lie only in the groups that have a majority.',
    );
    await scene.startQuiet();

    const lost = scene.tally('puts to the lost group', 'InternalServerError');
    const same = scene.tally('puts to healthy groups, same table');
    const other = scene.tally('puts to healthy groups, other table');
    await Promise.all([
      putEvenly(scene, lost, NOISY, false, LOST_PER_SECOND),
      putEvenly(scene, same, NOISY, true, HEALTHY_PER_SECOND),
      putEvenly(scene, other, OTHER, true, HEALTHY_PER_SECOND),
    ]);
    checks.atMost('puts that succeeded without a majority', lost.count(OK), 0);
    for (const [tally, table] of [
      [same, 'same'],
      [other, 'other'],
    ] as const)
      targets.equal(
        `large puts served by healthy groups, ${table} table`,
        tally.count(OK),
        SECONDS * HEALTHY_PER_SECOND,
      );
  },
};

/** Two nodes whose loss takes the majority from as few data groups as possible, but from one at least, and not from the controller. */
async function victimsOf({ nodes }: Scene): Promise<ClusterNode[]> {
  const { groups } = await nodes.status();
  const [best] = nodes.running
    .flatMap((a, i) => nodes.running.slice(0, i).map((b) => [a, b]))
    .map((pair) => ({
      pair,
      lost: groups.filter(({ voters }) => pair.every(({ name }) => voters.includes(name))),
    }))
    .filter(({ lost }) => lost.length > 0 && lost.every(({ joined }) => joined))
    .sort((a, b) => a.lost.length - b.lost.length);
  if (!best) throw new Error('no two nodes hold the majority of a data group only');
  return best.pair;
}

/** An open loop. All puts go through the same node, so that they compete for its budgets. */
async function putEvenly(
  scene: Scene,
  tally: Tally,
  table: string,
  isHealthy: boolean,
  perSecond: number,
): Promise<void> {
  const keys = (await scene.shardsOf(table))
    .filter(({ group }) => scene.nodes.hasMajority(group) === isHealthy)
    .flatMap(({ shard }) => keysIn(shard, 4));
  const port = scene.nodes.portOf(0);
  const v = text(300 * KB);
  await Promise.all(
    Array.from({ length: SECONDS * perSecond }, async (_, i) => {
      await sleep((1000 * i) / perSecond);
      await scene.send(tally, port, 'PutItem', {
        TableName: table,
        Item: { pk: { S: keys[i % keys.length] }, v },
      });
    }),
  );
}
