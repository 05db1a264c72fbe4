import { OK } from '../../../load/client.ts';
import { keysIn } from '../../../load/keys.ts';
import { KB, NOISY, text } from '../requests.ts';
import type { Row } from '../scene.ts';

const PUTS = 300;
const FAILED = 'ConditionalCheckFailedException';
const RESUME_SECONDS = 2;

export const failedPuts: Row = {
  name: 'failed-puts',
  input: '300 failed conditional puts return an item of 390 KB through a node that then idles',
  async play(scene) {
    const { checks } = scene;
    await scene.createTable(NOISY);
    const { key, shard, group } = await scene.noisyKey();
    const pk = { S: key };
    await scene.must('PutItem', { TableName: NOISY, Item: { pk, v: text(390 * KB) } });
    const idle = scene.nodes.running.find(({ name }) => name !== group.leader);
    if (!idle) throw new Error('the group has no follower');
    const others = scene.cluster.ports.filter((port) => port !== idle.port);
    // Any write through the idle node would tell the group which responses have been delivered, and so hide the fault.
    console.log(`The quiet table only reads through ${idle.name}, which is to idle.`);
    await scene.startQuiet(others);

    const puts = scene.tally('conditional puts', FAILED);
    const put = {
      TableName: NOISY,
      Item: { pk },
      ConditionExpression: 'attribute_not_exists(pk)',
      ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
    };
    let returned = 0;
    await scene.clients(PUTS, async () => {
      const { kind, body } = await scene.send(puts, idle.port, 'PutItem', put);
      if (kind === FAILED && body.length > 390 * KB) returned++;
    });
    checks.atLeast('failed puts that returned the item', returned, 1);

    const writes = scene.tally('writes through other nodes');
    const small = { TableName: NOISY, Item: { pk: { S: keysIn(shard, 2)[1] } } };
    await scene.judgeTime('writes through the other nodes succeed', RESUME_SECONDS, async () => {
      const outcomes = await Promise.all(
        others.map((port) => scene.send(writes, port, 'PutItem', small)),
      );
      return outcomes.every(({ kind }) => kind === OK);
    });
  },
};
