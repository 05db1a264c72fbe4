import { chownSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type ClusterNode, ProcessCluster, until } from '../process/processes.ts';
import { canContain, inContainer, mountedBuild } from './container.ts';
import { auditDirectory } from './manual.ts';

const USER = 10_001;
/** With `ProtectSystem=strict`, a service can write only the directories that these settings make. */
const WRITABLE = { StateDirectory: '/var/lib', LogsDirectory: '/var/log' };

test.runIf(canContain)(
  'the unit lets a node write its data and the audit log of the manual',
  async () => {
    const cluster = await ProcessCluster.create(1);
    onTestFinished(() => cluster.stop());
    const [first] = cluster.nodes as [ClusterNode];
    const work = dirname(first.directory);
    const unit = readFileSync('deploy/systemd/flotilla.service', 'utf8');
    const writable = Object.entries(WRITABLE).flatMap(([setting, parent]) => {
      const names = new RegExp(`^${setting}=(.*)`, 'm').exec(unit)?.[1]?.split(' ') ?? [];
      return names.map((name) => join(parent, name));
    });
    for (const path of writable) {
      mkdirSync(work + path, { recursive: true, mode: 0o700 });
      chownSync(work + path, USER, USER);
    }
    const build = mountedBuild(work);
    const mounts = [...build.mounts, ...writable.map((path) => `${work}${path}:${path}:rw`)];
    const container = { root: join(work, 'root'), user: `${USER}:${USER}`, mounts };
    const toml = readFileSync('deploy/systemd/flotilla.toml', 'utf8');
    const node = { ...first, directory: /^data = "(.*)"/m.exec(toml)?.[1] ?? '' };

    cluster.nodeArguments = ['--audit-log', auditDirectory()];
    const started = cluster.startNode(node, undefined, inContainer(container, build.command));
    await until('it listens or exits', () => !started.isRunning || /API is/.test(started.stderr));
    expect(await started.end('SIGTERM')).toMatchObject({ code: 0 });
    expect(readdirSync(work + auditDirectory())).toContain('audit-0000000001.jsonl');
    expect(toml).toContain(`# audit-log = "${auditDirectory()}"`);
  },
);

test('[O3] the unit leaves a process that the kernel kills for lack of memory to its supervisor', () => {
  expect(readFileSync('deploy/systemd/flotilla.service', 'utf8')).toMatch(/^OOMPolicy=continue$/m);
});
