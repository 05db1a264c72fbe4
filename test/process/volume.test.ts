import { chmodSync, chownSync, mkdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { canContain, inContainer, mountedBuild } from '../deploy/container.ts';
import { makeSmallFileSystem, type SmallFileSystem } from '../platform/lmdb/small-file-system.ts';
import { type ClusterNode, call, ProcessCluster, until } from './processes.ts';

const NOBODY = 65_534;
const probe = makeSmallFileSystem('probe', 4);
probe?.destroy();

describe.runIf(probe && canContain)('an unprivileged node on a fresh ext4 volume', () => {
  let volume: SmallFileSystem;
  let cluster: ProcessCluster;
  let node: ClusterNode;
  let program: readonly string[];

  beforeEach(async () => {
    volume = makeSmallFileSystem('volume', 400) as SmallFileSystem;
    cluster = await ProcessCluster.create(1);
    const [first] = cluster.nodes as [ClusterNode];
    node = { ...first, directory: volume.directory };
    const work = dirname(first.directory);
    const build = mountedBuild(work);
    const mounts = [...build.mounts, `${volume.directory}:${volume.directory}:rw`];
    const container = { root: join(work, 'root'), user: `${NOBODY}:${NOBODY}`, mounts };
    program = inContainer(container, build.command);
  });

  afterEach(async () => {
    await cluster.stop();
    volume.destroy();
  });

  async function start(): Promise<void> {
    const started = cluster.startNode(node, undefined, program);
    await until('it listens or exits', () => !started.isRunning || /API is/.test(started.stderr));
    expect(started.isRunning, started.stderr).toBe(true);
    await cluster.ready();
  }

  async function refusal(): Promise<string> {
    const { code, stderr } = await cluster.startNode(node, undefined, program).finished;
    expect(code).toBe(1);
    return stderr;
  }

  const denied = (path: string) =>
    `flotilla: cannot use the data directory ${node.directory}: ${path} belongs to the user 0, and the user ${NOBODY} may not read and write it\n`;

  test("starts and restarts beside root's lost+found", async () => {
    chownSync(volume.directory, NOBODY, NOBODY);
    expect(statSync(join(volume.directory, 'lost+found'))).toMatchObject({ uid: 0, mode: 0o40700 });
    await start();
    await cluster.createTable('ships');
    await call(node.httpPort, 'PutItem', { TableName: 'ships', Item: { pk: { S: 'a' } } });
    await cluster.process(node).end('SIGKILL');
    await start();
    expect([...(await cluster.scan(node, 'ships')).keys()]).toEqual(['a']);
  });

  test.each(['755', '700'])('names a volume of root with the mode %s', async (mode) => {
    chmodSync(volume.directory, mode);
    expect(await refusal()).toBe(denied(volume.directory));
  });

  test('names the directory in which it may not create its own', async () => {
    node = { ...node, directory: join(volume.directory, 'flotilla/a') };
    expect(await refusal()).toContain(`: permission denied for ${volume.directory}/flotilla\n`);
  });

  test('names each file and directory of its own that root has taken', async () => {
    chownSync(volume.directory, NOBODY, NOBODY);
    await start();
    await cluster.process(node).end('SIGTERM');
    mkdirSync(join(volume.directory, 'log/lost+found'), { mode: 0o700 });
    expect(await refusal()).toBe(denied(join(volume.directory, 'log/lost+found')));
    chownSync(join(volume.directory, 'log/lost+found'), NOBODY, NOBODY);
    for (const name of ['identity', 'cluster', 'engine', 'engine/data.mdb']) {
      const path = join(volume.directory, name);
      chownSync(path, 0, 0);
      chmodSync(path, 0o700);
      expect(await refusal()).toBe(denied(path));
      chownSync(path, NOBODY, NOBODY);
    }
  });
});
