import { sleep } from '../../../harness/proc.ts';
import { OK, THROTTLED } from '../../../load/client.ts';
import { increment, KB, NOISY, text } from '../requests.ts';
import { type Row, within } from '../scene.ts';

const ATTEMPTS = 2500;
/** Enough clients that the attempts end soon although each pauses when it is throttled. */
const CLIENTS = 16;
const LOAD_MS = 300_000;
const GAUGE = 'flotilla_stored_response_bytes';
const MIB = 2 ** 20;
const STORED_MIB = 200;
const EXPIRY_SECONDS = 200;
const SAMPLE_MS = 500;

export const storedResponses: Row = {
  name: 'stored-responses',
  input: '2 500 updates of one item of 100 KB that return ALL_NEW; then no traffic',
  async play(scene) {
    const { nodes, targets } = scene;
    await scene.createTable(NOISY);
    const { key } = await scene.noisyKey();
    await scene.must('PutItem', { TableName: NOISY, Item: { pk: { S: key }, v: text(100 * KB) } });
    await scene.startQuiet();

    const updates = scene.tally('updates');
    const update = { ...increment(key), ReturnValues: 'ALL_NEW' };
    const hasTime = within(LOAD_MS);
    const goesOn = () => hasTime() && updates.count(OK, THROTTLED) < ATTEMPTS;
    let peak = 0;
    const sample = async () => {
      const bytes = await nodes.highest(GAUGE);
      peak = Math.max(peak, bytes);
    };
    const watch = async () => {
      for (; goesOn(); await sleep(SAMPLE_MS)) await sample();
    };
    await Promise.all([
      watch(),
      scene.clients(CLIENTS, async (port) => {
        while (goesOn()) await scene.insist(updates, port, 'UpdateItem', update, goesOn);
      }),
    ]);
    await sample();
    targets.atLeast(
      'attempts that succeeded or were throttled',
      updates.count(OK, THROTTLED),
      ATTEMPTS,
    );
    await scene.judgeCounter(key, updates);
    await scene.stopQuiet();

    targets.atMost(`peak of ${GAUGE}`, peak / MIB, STORED_MIB, 'MiB');
    const expiry = Number.isNaN(peak)
      ? Number.NaN
      : await scene.secondsUntil(EXPIRY_SECONDS, async () => (await nodes.highest(GAUGE)) < MIB);
    targets.atMost('without traffic it is below 1 MiB after', expiry, EXPIRY_SECONDS, 's');
  },
};
