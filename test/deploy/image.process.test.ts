import { chmodSync, chownSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeSmallFileSystem } from '../platform/lmdb/small-file-system.ts';
import { type ClusterNode, call, ProcessCluster, until } from '../process/processes.ts';
import { blockWith } from '../support/manual.ts';
import { canContain, inContainer, initOf } from './container.ts';
import { buildImage, imageNodeVersion, mountsOf } from './dockerfile.ts';
import { auditDirectory } from './manual.ts';
import { run } from './programs.ts';

const ITEMS = 100;

test.runIf(canContain)(
  "[SEC-P2] the image, with the manual's command on a fresh volume, keeps its items through a kill and a stop",
  async () => {
    expect(process.version).toMatch(`v${imageNodeVersion()}.`);
    const work = mkdtempSync(join(tmpdir(), 'flotilla-image-'));
    const volume = makeSmallFileSystem('image-volume', 400);
    const cluster = await ProcessCluster.create(1);
    onTestFinished(async () => {
      await cluster.stop();
      volume?.destroy();
      rmSync(work, { recursive: true });
    });
    if (!volume) throw new Error('no file system can be mounted');
    const [node] = cluster.nodes as [ClusterNode];
    const image = buildImage(work, process.execPath);

    const [, data = '', command = ''] =
      /--volume flotilla:(\S+) .* flotilla:\S+ +(.*)/.exec(
        blockWith('installing.md', 'docker run').replaceAll('\\\n', ''),
      ) ?? [];
    expect(image.volumes).toEqual([data]);
    // `dev` writes below the working directory.
    expect(image.workdir).toBe(data);
    // An engine gives a new volume the owner and the mode of the image's directory.
    const { uid, gid, mode } = statSync(image.files + data);
    chownSync(volume.directory, uid, gid);
    chmodSync(volume.directory, mode);
    const audit = auditDirectory();
    const mounts = [
      ...mountsOf(image, process.execPath, 'ro'),
      `${volume.directory}:${data}:rw`,
      `${image.files}${audit}:${audit}:rw`,
    ];
    const { user, variables } = image;
    const program = inContainer(
      { root: join(work, 'root'), user, mounts, variables, isInit: true },
      image.entrypoint,
    );
    const args = command
      .replace('0.0.0.0:8000', `127.0.0.1:${node.httpPort}`)
      .replaceAll(':7000', `:${node.peerPort}`)
      .split(' ');

    const start = async () => {
      const started = cluster.startWith(node, [...args, '--audit-log', audit], program);
      await until('it listens or exits', () => !started.isRunning || /API is/.test(started.stderr));
      expect(started.isRunning, started.stderr).toBe(true);
      await cluster.ready();
      return started;
    };
    const written = new Map<string, string>();
    const write = async () => {
      for (let i = 0; i < ITEMS; i++) {
        const [pk, v] = [`item ${written.size}`, `value ${i}`];
        const request = { TableName: 'ships', Item: { pk: { S: pk }, v: { S: v } } };
        expect((await call(node.httpPort, 'PutItem', request)).status).toBe(200);
        written.set(pk, v);
      }
    };

    let running = await start();
    expect(readFileSync(`/proc/${initOf(running.child)}/status`, 'utf8')).toMatch(
      /^Uid:\t10001\t.*^NSpid:\t[\d\t]+\t1$.*^CapEff:\t0+$/ms,
    );
    expect(run('readlink', `/proc/${initOf(running.child)}/exe`)).toMatch(/\/node\/bin\/node\n$/);
    await cluster.createTable('ships');
    for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
      await write();
      process.kill(initOf(running.child), signal);
      const { code } = await running.finished;
      expect(code === 0).toBe(signal === 'SIGTERM');
      running = await start();
      expect(await cluster.lost(node, 'ships', written)).toEqual([]);
    }
  },
);
