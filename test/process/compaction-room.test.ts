import { closeSync, cpSync, openSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { itemsOf } from '../fixtures/kept.ts';
import { makeSmallFileSystem, type SmallFileSystem } from '../platform/lmdb/small-file-system.ts';
import { compactAt, filesWithSecret, SECRET, untilSpread } from './compaction.ts';
import { type ClusterNode, call, ProcessCluster, until } from './processes.ts';

const MIB = 1024 * 1024;

/** Starts a single node. `place` may change its directory before. */
async function withNode(
  fileSystem: SmallFileSystem,
  place: (node: ClusterNode) => ClusterNode,
  ...more: string[]
) {
  const cluster = await ProcessCluster.create(1);
  onTestFinished(async () => {
    await cluster.stop();
    fileSystem.destroy();
  });
  const node = place(cluster.nodes[0] as ClusterNode);
  cluster.startWith(cluster.nodes[0] as ClusterNode, [...cluster.argumentsOf(node), ...more]);
  await cluster.ready();
  await cluster.createTable('kept');
  const put = async (TableName: string, pk: string, v = '') =>
    (await call(node.httpPort, 'PutItem', { TableName, Item: { pk: { S: pk }, v: { S: v } } }))
      .status;
  return { cluster, node, put };
}

const within =
  ({ directory }: SmallFileSystem) =>
  (node: ClusterNode) => ({ ...node, directory: join(directory, 'data') });

// With the default size of segments, the smaller volume has just enough room for the one that is being made.
// On the larger one, the log needs the space of the old file. An open descriptor delays that, as XFS and Btrfs do.
test.for([
  { mib: 280, segment: '32', leftMib: 40 },
  { mib: 260, segment: '64', leftMib: undefined },
])(
  '[E16] [L4] a table is deleted on a full disk of $mib MiB, and the compaction gives its space back',
  async ({ mib, segment, leftMib }, { skip }) => {
    const fileSystem = makeSmallFileSystem(`compaction-full-${mib}`, mib) ?? skip();
    const { cluster, node, put } = await withNode(
      fileSystem,
      within(fileSystem),
      '--log-segment',
      segment,
    );
    await cluster.createTable('doomed');
    expect(await put('kept', 'one')).toBe(200);
    const value = SECRET.repeat(10_000);
    let items = 0;
    await until('the disk is full', async () => {
      while ((await put('doomed', `${items}`, value)) === 200) items++;
      return (await cluster.status()).nodes.every(({ diskFull }) => diskFull);
    });
    await call(node.httpPort, 'DeleteTable', { TableName: 'doomed' });
    await until('its pages are free', async () =>
      (await cluster.status()).nodes.every(
        ({ vitals, recordsToDelete }) =>
          !recordsToDelete && (vitals?.engine?.usedBytes ?? 0) < 8 * MIB,
      ),
    );
    if (leftMib) fileSystem.fill(leftMib * MIB);
    const held = leftMib && openSync(join(node.directory, 'engine', 'data.mdb'), 'r');
    const { finished } = compactAt(node.httpPort);
    if (held) {
      await until('the compaction waits for the space', async () =>
        (await cluster.status()).nodes.some(({ compaction }) =>
          compaction?.reason?.includes('has yet to free'),
        ),
      ).finally(() => closeSync(held));
    }
    const { code, stderr } = await finished;
    expect(code, stderr).toBe(0);
    expect(filesWithSecret(node.directory)).toEqual([]);
    expect(await put('kept', 'two')).toBe(200);
    expect(await itemsOf(node, 'kept')).toHaveLength(2);
  },
);

test.for([
  ['engine', 70, /needs 7\d MiB of free space on the file system of its engine/],
  ['log', 30, /needs \d+ MiB of free space on the file system of its log, and has (29|30) MiB/],
] as const)(
  '[E16] [L4] the plan looks at the file system to which the directory %s is linked',
  async ([name, freeMib, refusal], { skip }) => {
    const fileSystem = makeSmallFileSystem(`compaction-${name}`, 160) ?? skip();
    const more = ['--log-segment', '16'];
    const { cluster, node } = await withNode(fileSystem, (one) => one, ...more);
    await cluster.process(node).end('SIGTERM');
    const [link, moved] = [join(node.directory, name), join(fileSystem.directory, name)];
    cpSync(link, moved, { recursive: true });
    rmSync(link, { recursive: true });
    symlinkSync(moved, link);
    cluster.startWith(node, [...cluster.argumentsOf(node), ...more]);
    await cluster.ready();
    expect((await compactAt(node.httpPort).finished).code).toBe(0);
    fileSystem.fill(freeMib * MIB);
    const { code, stderr } = await compactAt(node.httpPort).finished;
    expect(stderr).toMatch(refusal);
    expect(code).toBe(1);
  },
);

test('[E16] [L4] the plan leaves each process of a host its reserve', async ({ skip }) => {
  const fileSystem = makeSmallFileSystem('compaction-host', 700) ?? skip();
  const more = ['--processes', '4', '--log-segment', '16'];
  const { cluster, node, put } = await withNode(fileSystem, within(fileSystem), ...more);
  await untilSpread(cluster, 4);
  fileSystem.fill(305 * MIB);
  const { code, stderr } = await compactAt(node.httpPort).finished;
  expect(stderr).toMatch(/needs 320 MiB of free space/);
  expect(code).toBe(1);
  expect(await put('kept', 'one')).toBe(200);
});
