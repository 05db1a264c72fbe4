import { X509Certificate } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { issueAuthority, issueNode } from '../../src/cli/certs/issue.ts';
import { Kubernetes } from '../../src/cli/kubernetes/api.ts';
import { type PrepareOptions, prepare } from '../../src/cli/kubernetes/prepare.ts';
import { ensureSecrets } from '../../src/cli/kubernetes/secrets.ts';
import { reasonToStay } from '../../src/cli/kubernetes/turn.ts';
import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { clustersOf } from '../../src/platform/system/index.ts';
import { MasterKeys } from '../../src/server/auth/index.ts';
import { MockKubernetes } from './mock-kubernetes.ts';

const SECRETS = {
  masterKeySecret: 'master',
  tlsSecret: 'tls',
  caSecret: 'ca',
  hosts: ['db'],
  cluster: 'shop',
};
const DAY_MS = 86_400_000;

async function setUp() {
  const mock = await MockKubernetes.start();
  vi.stubEnv('KUBERNETES_SERVICE_HOST', '127.0.0.1');
  vi.stubEnv('KUBERNETES_SERVICE_PORT', `${mock.port}`);
  vi.spyOn(console, 'log').mockImplementation(() => {});
  onTestFinished(() => {
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
  });
  // The mock is no cluster, so that a job which asks one fails.
  const usual = {
    ...SECRETS,
    serviceAccount: mock.directory,
    endpoint: `http://127.0.0.1:${mock.port}`,
  };
  return {
    mock,
    api: new Kubernetes(mock.directory, 0),
    job: (options: Partial<PrepareOptions>) =>
      prepare('db', { ...usual, size: 3, replicas: 3, timeout: 0, ...options }),
    claim: (name: string) =>
      mock.put('persistentvolumeclaims', {
        metadata: { name, labels: { 'app.kubernetes.io/name': 'db' } },
      }),
  };
}

test('secrets are made once, also by two jobs at a time', async () => {
  const { mock, api } = await setUp();
  await Promise.all([ensureSecrets(api, SECRETS), ensureSecrets(api, SECRETS)]);
  const { 'tls.crt': cert = '', 'ca.crt': ca = '' } = mock.filesOf('tls');
  expect(ca.trim()).toBe(mock.filesOf('ca')['tls.crt']?.trim());
  expect(new X509Certificate(cert).verify(new X509Certificate(ca).publicKey)).toBe(true);
  expect(MasterKeys.parse(`${mock.filesOf('master')['master.key']}`)).toBeInstanceOf(MasterKeys);
  const made = mock.all('secrets');
  await ensureSecrets(api, SECRETS);
  expect(mock.all('secrets')).toEqual(made);
});

test('the certificate is renewed for a new host and near its end, with its CA, cluster and hosts', async () => {
  const { mock, api } = await setUp();
  const certificate = () => new X509Certificate(`${mock.filesOf('tls')['tls.crt']}`);
  await ensureSecrets(api, SECRETS);
  const [ca, first] = [mock.filesOf('tls')['ca.crt'], certificate()];
  await ensureSecrets(api, { ...SECRETS, hosts: ['db.example'], cluster: 'other' });
  const second = certificate();
  const now = Date.now();
  const renewAfter = async (days: number) => {
    vi.spyOn(Date, 'now').mockReturnValue(now + days * DAY_MS);
    await ensureSecrets(api, SECRETS);
    return certificate().serialNumber;
  };
  expect(second.serialNumber).not.toBe(first.serialNumber);
  expect(await renewAfter(240)).toBe(second.serialNumber);
  expect(await renewAfter(250)).not.toBe(second.serialNumber);
  expect(['db', 'db.example'].map((host) => certificate().checkHost(host))).toEqual([
    'db',
    'db.example',
  ]);
  expect(clustersOf(certificate())).toEqual(['shop']);
  expect(mock.filesOf('tls')['ca.crt']).toBe(ca);
});

test('a certificate of another CA is left alone, with and without a CA of the chart', async () => {
  const { mock, api } = await setUp();
  const subject = { name: 'tls', cluster: 'shop', hosts: [], days: 1 };
  const { cert } = await issueNode(await issueAuthority('shop'), subject);
  const own = mock.put('secrets', { metadata: { name: 'tls' }, data: { 'tls.crt': btoa(cert) } });
  await ensureSecrets(api, SECRETS);
  expect(mock.get('secrets', 'ca')).toBeUndefined();
  await ensureSecrets(api, { ...SECRETS, tlsSecret: 'another' });
  await ensureSecrets(api, SECRETS);
  expect(mock.get('secrets', 'tls')).toEqual(own);
});

test('a server that fails is not taken for one without secrets', async () => {
  const { mock, api } = await setUp();
  mock.failure = 403;
  await expect(ensureSecrets(api, SECRETS)).rejects.toThrow('Kubernetes refuses GET');
});

test('an install over kept volumes needs their master key, and all their pods', async () => {
  const { mock, api, job, claim } = await setUp();
  for (const name of ['data-db-0', 'data-db-4', 'audit-db-7']) claim(name);
  await expect(job({ size: 5 })).rejects.toThrow('restore the secret');
  expect(mock.all('secrets')).toEqual([]);
  await ensureSecrets(api, SECRETS);
  await expect(job({ size: 3 })).rejects.toThrow('install with size=5');
  await job({ size: 5 });
});

test('a takeover keeps the size, needs no cluster, and gives Helm the fields of kubectl', async () => {
  const { mock, job } = await setUp();
  const owner = (manager: string, field: string, subresource?: string) =>
    ({
      manager,
      operation: 'Update',
      fieldsV1: { 'f:spec': { [field]: {} } },
      ...(subresource && { subresource }),
    }) as const;
  const controller = owner('kube-controller-manager', 'f:status', 'status');
  const managedFields = [
    owner('kubectl-client-side-apply', 'f:selector'),
    owner('kubectl-set', 'f:template'),
    owner('kubectl', 'f:replicas', 'scale'),
    controller,
  ];
  const before = mock.put('statefulsets', {
    metadata: { name: 'db', managedFields },
    spec: { replicas: 5 },
  });
  await expect(job({ size: 3, assumed: true })).rejects.toThrow(
    'db has 5 pods: set the value size',
  );
  expect(mock.get('statefulsets', 'db')).toEqual(before);
  await job({ size: 5, assumed: true });
  expect(mock.get('statefulsets', 'db')?.metadata.managedFields).toEqual([
    {
      manager: 'helm',
      operation: 'Apply',
      fieldsV1: { 'f:spec': { 'f:selector': {}, 'f:template': {} } },
    },
    controller,
  ]);
});

test.each([
  ['all are up', ['abc'], '', undefined],
  ['another voter is down', ['abc'], 'b', 'groups need a until b has caught up'],
  ['a pod of other groups is down', ['abc', 'bcd'], 'd', undefined],
  ['one of five voters is down', ['abcde'], 'b', undefined],
  ['two of five voters are down', ['abcde'], 'bc', 'groups need a until b, c has caught up'],
  ['most pods are down', ['abc', 'ade'], 'bcd', undefined],
  ['it is the only pod', ['a'], '', undefined],
])('a stopping pod waits only while that saves a majority: %s', (_, groups, down, reason) => {
  const status = {
    nodes: [...new Set(groups.join(''))].map((name) => ({
      name,
      state: down.includes(name) ? 'down' : 'up',
    })),
    groups: groups.map((names) => ({
      leader: 'a',
      voters: names.split(''),
      lag: Object.fromEntries(
        names.split('').map((name) => [name, down.includes(name) ? null : 0]),
      ),
      stopped: {},
      quarantined: {},
    })),
  };
  expect(reasonToStay(status as unknown as ClusterStatus, 'a')).toBe(reason);
});
