import { REQUEST_TIMEOUT_MS } from '../../../../src/base/timing/index.ts';
import { OK, THROTTLED } from '../../../load/client.ts';
import { increment, KB, NOISY, nestedMaps } from '../requests.ts';
import type { Row } from '../scene.ts';

const CLIENTS = 500;
/** A write waits for room at its leader, and is throttled before it would time out. */
const THROTTLED_WITHIN_MS = REQUEST_TIMEOUT_MS;

export const hotCounter: Row = {
  name: 'hot-counter',
  input: 'one burst of 500 concurrent ADD n 1 on an item with 300 KB of nested maps',
  async play(scene) {
    await scene.createTable(NOISY);
    const { key } = await scene.noisyKey();
    await scene.must('PutItem', {
      TableName: NOISY,
      Item: { pk: { S: key }, maps: nestedMaps(300 * KB) },
    });
    await scene.startQuiet();
    const updates = scene.tally('updates');
    await scene.clients(CLIENTS, (port) => scene.send(updates, port, 'UpdateItem', increment(key)));
    scene.checks.atLeast('updates that succeeded', updates.count(OK), 1);
    scene.targets.atMost(
      'slowest ThrottlingException',
      updates.slowest(THROTTLED),
      THROTTLED_WITHIN_MS,
      'ms',
    );
    await scene.judgeCounter(key, updates);
  },
};
