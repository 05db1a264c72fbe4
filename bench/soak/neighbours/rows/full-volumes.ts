import { sleep } from '../../../harness/proc.ts';
import { OK } from '../../../load/client.ts';
import { attributes, KB, NOISY, text } from '../requests.ts';
import { type Row, type Scene, within } from '../scene.ts';

const WRITERS = 64;
const INDEXED = ['a', 'b', 'c', 'd', 'e'];
/** A backlog of the indexes throttles the writers only for moments. The volumes count as full when no put has succeeded for this long. */
const REFUSED_MS = 5000;
const FILL_MS = 180_000;
const BACKLOG_SECONDS = 30;
const DELETES = 50;
const DELETES_MS = 15_000;
const RESUME_SECONDS = 60;
const LATER = 'later';
const LATER_PUTS = 200;
const LATER_MS = 15_000;
const AFTERMATH_MS = 3000;

export const fullVolumes: Row = {
  name: 'full-volumes',
  input: '64 writers put 20 KB with 5 ALL indexes on volumes of 400 MB until they are refused',
  volumeMegabytes: 400,
  async play(scene) {
    const { nodes, quiet, checks } = scene;
    await scene.createTable(NOISY, { global: INDEXED });
    await scene.createTable(LATER);
    console.log(
      'While the disks are full, only reads and deletes are expected of the quiet table.',
    );
    quiet.mayDisksBeFull = true;
    await scene.startQuiet();
    const keys = await fill(scene);
    await indexesAtRest(scene);

    const deletes = scene.tally('DeleteItem');
    await Promise.all(
      keys.slice(0, DELETES).map((key, i) => {
        const parameters = { TableName: NOISY, Key: { pk: { S: key } } };
        return scene.insist(deletes, nodes.portOf(i), 'DeleteItem', parameters, within(DELETES_MS));
      }),
    );
    checks.atLeast('items deleted on the full volumes', deletes.count(OK), DELETES);

    await scene.insist(
      scene.tally('DeleteTable'),
      nodes.portOf(0),
      'DeleteTable',
      { TableName: NOISY },
      within(DELETES_MS),
    );
    const later = scene.tally('puts to another table afterwards');
    const putOf = (i: number) => ({
      TableName: LATER,
      Item: { pk: { S: `key-${i}` }, v: text(20 * KB) },
    });
    const hasResumed = await scene.judgeTime(
      'the table is gone and writes resume',
      RESUME_SECONDS,
      async () => {
        const status = await nodes.status();
        if (status.tables.some(({ name }) => name.startsWith(NOISY))) return false;
        if (status.nodes.some(({ diskFull }) => diskFull)) return false;
        return (await scene.send(later, nodes.portOf(0), 'PutItem', putOf(0))).kind === OK;
      },
    );
    if (!hasResumed) return;

    const mayPut = within(LATER_MS);
    for (let i = 1; i < LATER_PUTS && mayPut(); i++)
      await scene.insist(later, nodes.portOf(i), 'PutItem', putOf(i), mayPut);
    checks.atLeast('puts of 20 KB that succeed afterwards', later.count(OK), LATER_PUTS);
    quiet.mayDisksBeFull = false;
    await sleep(AFTERMATH_MS);
  },
};

/** Returns the keys of the items that were written. */
async function fill(scene: Scene): Promise<string[]> {
  const puts = scene.tally('puts of 20 KB');
  const keys: string[] = [];
  const hasTime = within(FILL_MS);
  let isAdmitted = within(REFUSED_MS);
  const goesOn = () => hasTime() && isAdmitted();
  let made = 0;
  await scene.clients(WRITERS, async (port) => {
    while (goesOn()) {
      const key = `key-${made++}`;
      const Item = { pk: { S: key }, ...attributes(INDEXED, key), v: text(20 * KB) };
      const { kind } = await scene.insist(
        puts,
        port,
        'PutItem',
        { TableName: NOISY, Item },
        goesOn,
      );
      if (kind !== OK) continue;
      keys.push(key);
      isAdmitted = within(REFUSED_MS);
    }
  });
  if (!hasTime()) throw new Error(`the volumes were not full after ${FILL_MS / 1000} s`);
  const full = (await scene.nodes.status()).nodes.filter(({ diskFull }) => diskFull);
  console.log(`refused after ${keys.length} items; ${full.length} nodes call their disks full`);
  return keys;
}

/** Gives the backlog of the indexes time to take the space that it can get. It may stay, because the disks are full. */
async function indexesAtRest(scene: Scene): Promise<void> {
  let before = Number.NaN;
  await scene.secondsUntil(BACKLOG_SECONDS, async () => {
    const pending = await scene.nodes.highest('flotilla_index_changes_pending');
    if (pending === 0 || pending >= before) return true;
    before = pending;
    await sleep(REFUSED_MS);
    return false;
  });
}
