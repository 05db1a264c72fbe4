import { OK } from '../../../load/client.ts';
import type { ClusterNode } from '../../../systems/cluster.ts';
import { progress } from '../../stage.ts';
import { attributes, KB, NOISY, type Page, text } from '../requests.ts';
import { backOff, type Row, type Scene, within } from '../scene.ts';

const ITEMS = 60_000;
const BATCH_ITEMS = 25;
const CLIENTS = 32;
const INDEXED = ['a', 'b', 'c', 'd', 'e'];
const LOAD_MS = 900_000;
const RESTART_SECONDS = 30;
const CATCH_UP_SECONDS = 120;

export const bulkLoad: Row = {
  name: 'bulk-load',
  input: '60 000 items with keys of 1 KB, 5 global indexes, a heap of 1 GiB; then a node is killed',
  nodeOptions: ['--max-old-space-size=1024'],
  async play(scene) {
    const { nodes, checks } = scene;
    await scene.createTable(NOISY, { global: INDEXED, projection: 'KEYS_ONLY' });
    await scene.startQuiet();
    checks.atLeast('items written', await load(scene), ITEMS);
    await scene.stopQuiet();

    const node = nodes.running.at(-1) as ClusterNode;
    await nodes.kill(node);
    nodes.start(node);
    await scene.judgeTime('a killed node answers again', RESTART_SECONDS, () =>
      scene.cluster.ready(node).then(() => true),
    );
    await scene.judgeTime('all indexes have all items', CATCH_UP_SECONDS, async () => {
      const isLed = (await nodes.highest('flotilla_groups_leaderless')) === 0;
      if (!isLed || (await nodes.highest('flotilla_index_changes_pending')) !== 0) return false;
      for (const name of INDEXED)
        if ((await entriesOf(scene, `by-${name}`)) !== ITEMS) return false;
      return true;
    });
  },
};

/** Returns the number of items that were acknowledged. */
async function load(scene: Scene): Promise<number> {
  const batches = scene.tally('batches of 25');
  const goesOn = within(LOAD_MS);
  let [made, written] = [0, 0];
  const reporter = setInterval(() => progress(`bulk-load: ${written} of ${ITEMS} items`), 5000);
  const putOf = () => ({
    PutRequest: { Item: { pk: text(KB), ...attributes(INDEXED, `value-${made++}`) } },
  });
  await scene
    .clients(CLIENTS, async (port) => {
      while (made < ITEMS && goesOn()) {
        let left: readonly object[] = Array.from({ length: BATCH_ITEMS }, putOf);
        for (let refusals = 0; left.length > 0 && goesOn(); refusals++) {
          const { kind, body } = await scene.send(batches, port, 'BatchWriteItem', {
            RequestItems: { [NOISY]: left },
          });
          const rest = kind === OK ? unprocessedIn(body) : left;
          written += left.length - rest.length;
          left = rest;
          if (left.length > 0) await backOff(refusals);
        }
      }
    })
    .finally(() => {
      clearInterval(reporter);
      console.log(`${written} items were written`);
    });
  return written;
}

function unprocessedIn(body: string): readonly object[] {
  return (
    (JSON.parse(body) as { UnprocessedItems?: Record<string, object[]> }).UnprocessedItems?.[
      NOISY
    ] ?? []
  );
}

async function entriesOf(scene: Scene, index: string): Promise<number> {
  let count = 0;
  let start: object | undefined;
  do {
    const page: Page = await scene.must('Scan', {
      TableName: NOISY,
      IndexName: index,
      Select: 'COUNT',
      ExclusiveStartKey: start,
    });
    count += page.Count;
    start = page.LastEvaluatedKey;
  } while (start);
  return count;
}
