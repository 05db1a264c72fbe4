import { X509Certificate } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkServerIdentity } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { AccessKeys } from '../../src/cli/kubernetes/access-keys.ts';
import type { DeclaredKey, Plan } from '../../src/cli/kubernetes/plan.ts';
import { Reconciler } from '../../src/cli/kubernetes/reconcile.ts';
import { smokeTest } from '../../src/cli/kubernetes/smoke-test.ts';
import { rootClient } from '../../src/cli/kubernetes/trust.ts';
import type { KeyAnswer } from '../../src/server/auth/index.ts';
import { MockKubernetes } from '../cli/mock-kubernetes.ts';
import { FlotillaProcess, freePorts, until } from '../process/processes.ts';
import { type Container, objectOf, objectsIn, podOf, settingsOf } from './chart.ts';
import { canContain, inContainer, mountedBuild } from './container.ts';
import { auditDirectory } from './manual.ts';
import { run } from './programs.ts';

const PODS = ['flotilla-0', 'flotilla-1', 'flotilla-2'];
const DOMAIN = 'flotilla-peers.flotilla.svc.cluster.local';

const manifest = objectsIn(readFileSync('deploy/kubernetes/flotilla.yaml', 'utf8'));

const plan: Plan = JSON.parse(`${podOf(objectOf(manifest, 'Job')).containers[0].args.at(-1)}`);

/** Lets the job of the manifest begin, and returns the API server that then has the secrets and the ConfigMap. */
async function withSecrets(): Promise<MockKubernetes> {
  const kubernetes = await MockKubernetes.start();
  const { metadata, spec } = objectOf(manifest, 'StatefulSet');
  kubernetes.put('statefulsets', { metadata, spec: { ...spec, replicas: 1 } });
  await new Reconciler(kubernetes.connect(), plan).round();
  return kubernetes;
}

test('the certificate for Kubernetes has the names of the service and of every pod', async () => {
  const { 'tls.crt': text = '' } = (await withSecrets()).filesOf('flotilla-tls');
  const certificate = new X509Certificate(text);
  const domains = ['.flotilla', '.flotilla.svc', '.flotilla.svc.cluster.local'];
  const hosts = ['flotilla', 'flotilla-0.flotilla-peers', 'flotilla-11.flotilla-peers'];
  const names = ['flotilla', ...hosts.flatMap((host) => domains.map((domain) => host + domain))];
  // OpenSSL and Node.js each have their own rules for wildcards.
  const isValidFor = (name: string) =>
    certificate.checkHost(name) && !checkServerIdentity(name, certificate.toLegacyObject());
  expect(names.filter((name) => !isValidFor(name))).toEqual([]);
});

/** The values declare a key, change it and revoke it. */
async function checkDeclarations(kubernetes: MockKubernetes, endpoint: string): Promise<void> {
  const api = kubernetes.connect();
  const admin = rootClient(api, { ...plan, endpoint });
  const declare = (key: Partial<DeclaredKey>) => {
    const keys = [{ name: 'app', secret: 'app', policy: 'read-write', ...key }];
    return new AccessKeys(api, { ...plan, endpoint, keys }, admin).reconcile();
  };
  const listed = async () => (await admin.answerTo<KeyAnswer>('/_flotilla/keys')).keys;
  await smokeTest(api, { ...plan, endpoint });
  expect(await declare({})).toBeUndefined();
  const first = kubernetes.filesOf('app');
  const policy = {
    Version: '2012-10-17',
    Statement: [{ Effect: 'Allow', Action: 'dynamodb:Scan', Resource: '*' }],
  };
  expect(await declare({ policy, rate: 5 })).toBeUndefined();
  expect(kubernetes.filesOf('app')).toEqual(first);
  expect(await listed()).toMatchObject([
    { policy: JSON.stringify(policy), rate: 5, ids: [{ accessKeyId: first['AWS_ACCESS_KEY_ID'] }] },
  ]);
  expect(await declare({ secret: 'other' })).toMatchObject({ needsOperator: true });
  // A secret that has leaked does not come back.
  await admin.answerTo('/_flotilla/keys', { kind: 'revoke', name: 'app' });
  await declare({});
  expect(kubernetes.filesOf('app')['AWS_SECRET_ACCESS_KEY']).not.toBe(
    first['AWS_SECRET_ACCESS_KEY'],
  );
  expect(await declare({ revoked: true })).toBeUndefined();
  expect([await listed(), kubernetes.get('secrets', 'app')]).toEqual([[], undefined]);
}

test.runIf(canContain)(
  '[SEC-P2] the pods form a cluster without root and on a read-only root file system',
  async () => {
    const {
      containers,
      initContainers = [],
      securityContext,
    } = podOf(objectOf(manifest, 'StatefulSet'));
    const [container] = containers;
    const user = `${securityContext.runAsUser}:${securityContext.runAsGroup}`;
    const dockerfile = readFileSync('deploy/Dockerfile', 'utf8');
    expect(dockerfile).toContain(`\nUSER ${user}\n`);
    expect(container.securityContext).toMatchObject({ readOnlyRootFilesystem: true });

    const kubernetes = await withSecrets();
    const members = kubernetes.get('configmaps', 'flotilla')?.data;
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
    const volumes = {
      settings: { 'flotilla.toml': settingsOf(manifest) },
      'master-key': kubernetes.filesOf('flotilla-master-key'),
      tls: kubernetes.filesOf('flotilla-tls'),
      token: kubernetes.account,
    };
    for (const [volume, files] of Object.entries(volumes)) {
      mkdirSync(join(work, volume));
      for (const [name, text] of Object.entries(files))
        writeFileSync(join(work, volume, name), text);
    }
    for (const pod of PODS) {
      for (const volume of ['data', 'shm', 'audit']) mkdirSync(join(work, `${pod}-${volume}`));
      const labels = { 'topology.kubernetes.io/zone': `zone-of-${pod}` };
      kubernetes.put('nodes', { metadata: { name: `machine-of-${pod}`, labels } });
    }
    writeFileSync(
      join(work, 'hosts'),
      PODS.map((pod) => `${host(pod)} ${pod}.${DOMAIN}\n`).join(''),
    );
    const build = mountedBuild(work);
    writeFileSync(join(work, 'nsswitch.conf'), 'hosts: files\n');
    // This is what `fsGroup` does to volumes.
    run('chgrp', '-R', user.replace(/.*:/, ''), work);
    run('chmod', '-R', 'g+rwX', work);

    const inPod = (
      pod: string,
      args: readonly string[],
      { env, volumeMounts }: Container = container,
    ) => {
      const mounts = [
        ...build.mounts,
        ...['hosts', 'nsswitch.conf'].map((name) => `${work}/${name}:/etc/${name}:ro`),
        `${work}/${pod}-shm:/dev/shm:rw`,
        `${work}/${pod}-audit:${auditDirectory()}:rw`,
        ...volumeMounts.map(({ name, mountPath, readOnly }) =>
          readOnly ? `${work}/${name}:${mountPath}:ro` : `${work}/${pod}-${name}:${mountPath}:rw`,
        ),
      ];
      const sources = {
        ...members,
        'metadata.name': pod,
        'spec.nodeName': `machine-of-${pod}`,
        'status.podIPs': host(pod),
        'limits.memory': '2048',
      };
      const values = new Map<string, string>();
      const expanded = (text: string) =>
        withPorts(text).replace(/\$\((\w+)\)/g, (all, name) => values.get(name) ?? all);
      for (const { name, value, valueFrom: from } of env) {
        const source =
          from?.fieldRef?.fieldPath ??
          from?.configMapKeyRef?.key ??
          from?.resourceFieldRef?.resource;
        values.set(name, expanded(value ?? Reflect.get(sources, `${source}`) ?? ''));
      }
      const variables = [
        ...(dockerfile.match(/(?<=^ENV ).*/gm) ?? []),
        ...kubernetes.variables,
        ...Array.from(values, (pair) => pair.join('=')),
        `FLOTILLA_HTTP=${host(pod)}:${http}`,
        `FLOTILLA_PEER=${host(pod)}:${peer}`,
        `FLOTILLA_AUDIT_LOG=${auditDirectory()}`,
      ];
      const root = join(work, 'root');
      return new FlotillaProcess(
        args.map(expanded),
        inContainer({ root, user, mounts, variables }, build.command),
      );
    };
    for (const pod of PODS) {
      for (const init of initContainers)
        expect(await inPod(pod, init.args, init).finished).toMatchObject({ code: 0 });
      pods.push(inPod(pod, container.args));
    }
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
    await checkDeclarations(kubernetes, `https://127.0.0.1:${http}`);
    expect((await inPod('flotilla-0', ['keys', 'master', '/file']).finished).stderr).toContain(
      'EROFS',
    );
    const listed = await inPod('flotilla-0', ['nodes', 'list']).finished;
    expect(listed.stdout.match(/zone-of-\S+/g)).toEqual(PODS.map((pod) => `zone-of-${pod}`));
    const bundle = ['doctor', '--checks', 'levels', '--bundle', `${container.workingDir}/bundle`];
    expect(await inPod('flotilla-0', bundle).finished).toMatchObject({ code: 0 });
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
