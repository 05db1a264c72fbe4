import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FlotillaProcess, freePorts, PROGRAM, until } from '../process/processes.ts';
import { inContainer, mountedBuild } from './container.ts';
import { auditDirectory } from './manual.ts';
import { run } from './programs.ts';

const PODS = ['flotilla-0', 'flotilla-1', 'flotilla-2'];
const PYTHON = '/usr/bin/python3';
const canRun = spawnSync('unshare', ['--mount', PYTHON, '-c', 'import yaml']).status === 0;

interface Container {
  readonly args: readonly string[];
  /** A variable without a value is the name of the pod. */
  readonly env: readonly { readonly name: string; readonly value?: string }[];
  readonly volumeMounts: readonly { name: string; mountPath: string; readOnly?: boolean }[];
  readonly securityContext: object;
}

function readManifests() {
  const script =
    'import json, sys, yaml; print(json.dumps({d["kind"]: d for d in yaml.safe_load_all(open(sys.argv[1]))}))';
  const { ConfigMap, StatefulSet } = JSON.parse(
    run(PYTHON, '-c', script, 'deploy/kubernetes/flotilla.yaml'),
  );
  const { containers, securityContext } = StatefulSet.spec.template.spec;
  return {
    toml: ConfigMap.data['flotilla.toml'] as string,
    container: containers[0] as Container,
    user: `${securityContext.runAsUser}:${securityContext.runAsGroup}`,
    domain: `${StatefulSet.spec.serviceName}.${StatefulSet.metadata.namespace}.svc.cluster.local`,
  };
}

test.skipIf(!canRun)(
  '[SEC-P2] the pods form a cluster without root and on a read-only root file system',
  async () => {
    const { toml, container, user, domain } = readManifests();
    const dockerfile = readFileSync('deploy/Dockerfile', 'utf8');
    expect(dockerfile).toContain(`\nUSER ${user}\n`);
    expect(container.securityContext).toMatchObject({ readOnlyRootFilesystem: true });

    const work = mkdtempSync(join(tmpdir(), 'flotilla-pods-'));
    const pods: FlotillaProcess[] = [];
    onTestFinished(async () => {
      await Promise.all(pods.map((pod) => pod.end('SIGKILL')));
      rmSync(work, { recursive: true });
    });
    // The pods share this machine's network. Each has a loopback address, and all have the same two free ports.
    const [http, peer] = await freePorts(2);
    const host = (pod: string) => `127.0.0.${1 + PODS.indexOf(pod)}`;
    const withPorts = (text: string) =>
      text.replaceAll(':8000', `:${http}`).replaceAll(':7000', `:${peer}`);
    const writable = container.volumeMounts.filter(({ readOnly }) => !readOnly);
    const volumes = PODS.flatMap((pod) => writable.map(({ name }) => `${pod}-${name}`));
    for (const name of ['config', 'master-key', ...volumes]) mkdirSync(join(work, name));
    const audited = toml.replace('# audit-log = ', 'audit-log = ');
    writeFileSync(join(work, 'config/flotilla.toml'), withPorts(audited));
    writeFileSync(
      join(work, 'hosts'),
      PODS.map((pod) => `${host(pod)} ${pod}.${domain}\n`).join(''),
    );
    const build = mountedBuild(work);
    writeFileSync(join(work, 'nsswitch.conf'), 'hosts: files\n');
    run(process.execPath, PROGRAM, 'keys', 'master', join(work, 'master-key/master.key'));
    run(process.execPath, PROGRAM, 'certs', 'create', '--dir', join(work, 'tls'), 'tls');
    // This is what `fsGroup` does to volumes.
    run('chgrp', '-R', user.replace(/.*:/, ''), work);
    run('chmod', '-R', 'g+rwX', work);

    const inPod = (pod: string, args: readonly string[]) => {
      const mounts = [
        ...build.mounts,
        ...['hosts', 'nsswitch.conf'].map((name) => `${work}/${name}:/etc/${name}:ro`),
        ...container.volumeMounts.map(({ name, mountPath, readOnly }) =>
          readOnly ? `${work}/${name}:${mountPath}:ro` : `${work}/${pod}-${name}:${mountPath}:rw`,
        ),
      ];
      const variables = [
        ...(dockerfile.match(/(?<=^ENV ).*/gm) ?? []),
        ...container.env.map(
          ({ name, value = pod }) => `${name}=${withPorts(value).replace('$(FLOTILLA_NODE)', pod)}`,
        ),
        `FLOTILLA_HTTP=${host(pod)}:${http}`,
      ];
      const root = join(work, 'root');
      return new FlotillaProcess(
        args,
        inContainer({ root, user, mounts, variables }, build.command),
      );
    };
    pods.push(...PODS.map((pod) => inPod(pod, container.args)));
    const isHealthy = async () => {
      for (const pod of pods) expect(pod.isRunning, pod.stderr).toBe(true);
      const { code, stdout } = await inPod('flotilla-0', [
        'doctor',
        '--checks',
        'groups,levels,certificates',
      ]).finished;
      // Keys are refused until the level has risen.
      return code === 0 && /^ok +groups +all 4 .*\nok +levels.*\nok +certificates/.test(stdout);
    };
    await until('the doctor finds the cluster healthy', isHealthy);
    expect(
      await inPod('flotilla-0', ['keys', 'create', 'app', '--policy', 'read-write']).finished,
    ).toMatchObject({ code: 0 });
    expect((await inPod('flotilla-0', ['keys', 'master', '/file']).finished).stderr).toContain(
      'EROFS',
    );
    for (const { child } of pods) {
      expect(readFileSync(`/proc/${child.pid}/status`, 'utf8')).toMatch(
        /^Uid:\t10001\t.*^CapEff:\t0+$/ms,
      );
    }
    const ends = await Promise.all(pods.map((pod) => pod.end('SIGTERM')));
    expect(ends.map(({ code }) => code)).toEqual([0, 0, 0]);
    expect(await inPod('flotilla-0', ['audit', 'verify', auditDirectory()]).finished).toMatchObject(
      { code: 0 },
    );
  },
);
