import { OK } from '../../../load/client.ts';
import { KB, NOISY, type Page, text } from '../requests.ts';
import type { Row, Scene } from '../scene.ts';
import type { Tally } from '../tally.ts';

const ITEMS = 2000;
const WRITERS = 4;
/** A page that occupies a node for longer would hold up the quiet table beyond its own target. */
const PAGE_MS = 500;
/** The first reads only what the index projects. The second needs an attribute that only the items have. */
const QUERIES = { keys: {}, 'other attribute': { ProjectionExpression: 'sk, n' } };

export const localIndex: Row = {
  name: 'local-index',
  input: 'Query of a KEYS_ONLY local index over 2 000 items of 36 KB, on four nodes',
  size: 4,
  async play(scene) {
    const { nodes, checks, targets } = scene;
    await scene.createTable(NOISY, { hasSortKey: true, local: ['a'], projection: 'KEYS_ONLY' });
    const { key, shard } = await scene.noisyKey();
    let made = 0;
    await scene.clients(WRITERS, async () => {
      while (made < ITEMS) {
        const n = `${made++}`;
        const Item = { pk: { S: key }, sk: { S: n }, a: { S: n }, n: { N: n }, v: text(36 * KB) };
        await scene.must('PutItem', { TableName: NOISY, Item });
      }
    });
    await scene.startQuiet();

    const { voters = [] } =
      (await scene.shardsOf(NOISY)).find((now) => now.shard.id === shard.id)?.group ?? {};
    for (const hasReplica of [true, false]) {
      const where = hasReplica ? 'with a replica' : 'without a replica';
      const node = nodes.running.find(({ name }) => voters.includes(name) === hasReplica);
      if (!node) throw new Error(`there is no node ${where}`);
      const pages = scene.tally(`pages, node ${where}`);
      for (const [what, projection] of Object.entries(QUERIES)) {
        const count = await queryAll(scene, pages, node.port, key, projection);
        checks.equal(`items found (${what}), node ${where}`, count, ITEMS);
      }
      targets.atMost(`slowest page, node ${where}`, pages.slowest(), PAGE_MS, 'ms');
    }
  },
};

/** Returns the number of items on all pages up to the first that fails. */
async function queryAll(
  scene: Scene,
  pages: Tally,
  port: number,
  key: string,
  projection: object,
): Promise<number> {
  let count = 0;
  let start: object | undefined;
  do {
    const { kind, body } = await scene.insist(pages, port, 'Query', {
      TableName: NOISY,
      IndexName: 'by-a',
      KeyConditionExpression: 'pk = :pk',
      ExpressionAttributeValues: { ':pk': { S: key } },
      ExclusiveStartKey: start,
      ...projection,
    });
    if (kind !== OK) break;
    const page = JSON.parse(body) as Page;
    count += page.Count;
    start = page.LastEvaluatedKey;
  } while (start && count <= ITEMS);
  return count;
}
