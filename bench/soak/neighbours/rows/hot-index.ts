import { OK } from '../../../load/client.ts';
import { attributes, increment, KB, NOISY, type Page, text } from '../requests.ts';
import type { Row } from '../scene.ts';

const UPDATES = 300;
const CLIENTS = 16;
const INDEXED = ['a', 'b', 'c'];
const CATCH_UP_SECONDS = 5;
const QUIET_LAG_MS = 2000;

export const hotIndex: Row = {
  name: 'hot-index',
  input: '300 updates of one item of 300 KB with 3 ALL indexes',
  async play(scene) {
    const { checks, targets } = scene;
    await scene.createTable(NOISY, { global: INDEXED });
    const { key } = await scene.noisyKey();
    const Item = { pk: { S: key }, ...attributes(INDEXED, key), v: text(300 * KB) };
    await scene.must('PutItem', { TableName: NOISY, Item });
    await scene.startQuiet();

    const updates = scene.tally('updates');
    let begun = 0;
    await scene.clients(CLIENTS, async (port) => {
      while (begun++ < UPDATES) await scene.insist(updates, port, 'UpdateItem', increment(key));
    });
    await scene.judgeTime('the indexes have caught up', CATCH_UP_SECONDS, async () => {
      for (const name of INDEXED) {
        const { Items } = await scene.must<Page>('Query', {
          TableName: NOISY,
          IndexName: `by-${name}`,
          KeyConditionExpression: `${name} = :key`,
          ExpressionAttributeValues: { ':key': { S: key } },
          ProjectionExpression: 'n',
        });
        if (Number(Items?.[0]?.n?.N ?? 0) < updates.count(OK)) return false;
      }
      // The entries can be current while older changes of the item still wait to be sent.
      return (await scene.nodes.highest('flotilla_index_lag_seconds')) < 1;
    });
    checks.equal('updates that succeeded', updates.count(OK), UPDATES);
    await scene.judgeCounter(key, updates);
    await scene.stopQuiet();
    targets.atMost(
      "longest lag of the quiet table's index",
      scene.quiet.indexLagMs,
      QUIET_LAG_MS,
      'ms',
    );
  },
};
