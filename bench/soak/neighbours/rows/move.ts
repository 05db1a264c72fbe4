import { join } from 'node:path';
import { sleep } from '../../../harness/proc.ts';
import { run } from '../../../harness/processes.ts';
import { OK } from '../../../load/client.ts';
import { increment, KB, NOISY, text } from '../requests.ts';
import type { Row } from '../scene.ts';

const CLIENTS = 16;
/** How long the clients run before the move begins, and after it has ended. */
const MARGIN_MS = 2000;
const MOVE_SECONDS = 30;

export const move: Row = {
  name: 'move',
  input: 'a shard moves while 16 clients update one of its items of 150 KB',
  async play(scene) {
    const { nodes, checks } = scene;
    await scene.createTable(NOISY);
    const { key, shard } = await scene.noisyKey();
    const to = (await nodes.status()).groups.find(({ id, joined }) => joined && id !== shard.group);
    if (!to) throw new Error('there is no other group');
    await scene.must('PutItem', { TableName: NOISY, Item: { pk: { S: key }, v: text(150 * KB) } });
    await scene.startQuiet();

    const updates = scene.tally('updates');
    let isOver = false;
    const goesOn = () => !isOver;
    const moveShard = async () => {
      await sleep(MARGIN_MS);
      const tool = join(scene.cluster.tree, 'dist/cli/main.js');
      const endpoint = `http://127.0.0.1:${nodes.portOf(0)}`;
      await run(process.execPath, [
        tool,
        'shards',
        'move',
        `${shard.id}`,
        '--to',
        `${to.id}`,
        '--endpoint',
        endpoint,
      ]);
      await scene.judgeTime('the move ends under the load', MOVE_SECONDS, async () =>
        (await scene.shardsOf(NOISY)).some(
          (now) => now.shard.id === shard.id && now.group.id === to.id,
        ),
      );
      const before = updates.count(OK);
      await sleep(MARGIN_MS);
      checks.atLeast('updates that succeeded afterwards', updates.count(OK) - before, 1);
    };
    await Promise.all([
      moveShard().finally(() => {
        isOver = true;
      }),
      scene.clients(CLIENTS, async (port) => {
        while (goesOn()) await scene.insist(updates, port, 'UpdateItem', increment(key), goesOn);
      }),
    ]);
    await scene.judgeCounter(key, updates);
  },
};
