import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { parse } from 'smol-toml';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { issueAuthority, issueNode } from '../../src/cli/certs/issue.ts';
import { AdminClient } from '../../src/cli/client/admin-client.ts';
import { AccessKeys } from '../../src/cli/kubernetes/access-keys.ts';
import { type ConfigureOptions, configure } from '../../src/cli/kubernetes/configure.ts';
import { Installation } from '../../src/cli/kubernetes/installation.ts';
import { parseQuantity, type StatefulSet } from '../../src/cli/kubernetes/objects.ts';
import { type Plan, policyOf } from '../../src/cli/kubernetes/plan.ts';
import { type PrepareOptions, prepare } from '../../src/cli/kubernetes/prepare.ts';
import { awaitPlan, report } from '../../src/cli/kubernetes/progress.ts';
import { Reconciler, setSchedule } from '../../src/cli/kubernetes/reconcile.ts';
import { ensureSecrets } from '../../src/cli/kubernetes/secrets.ts';
import { reasonToStay } from '../../src/cli/kubernetes/turn.ts';
import { updateClaims } from '../../src/cli/kubernetes/volumes.ts';
import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { clusterNamesOf } from '../../src/platform/system/index.ts';
import { MasterKeys } from '../../src/server/auth/index.ts';
import { claimOf, MockKubernetes, PLAN, SELECTED } from './mock-kubernetes.ts';

const DAY_MS = 86_400_000;
const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

async function setUp() {
  const mock = await MockKubernetes.start();
  const api = mock.connect();
  // The mock is no cluster, so that a job which asks one gets no status.
  const planWith = (values: Partial<Plan>) => ({
    ...PLAN,
    endpoint: `http://127.0.0.1:${mock.port}`,
    ...values,
  });
  const spec = () => (mock.get('statefulsets', 'db') as StatefulSet).spec;
  return {
    mock,
    api,
    spec,
    partition: () => spec().updateStrategy?.rollingUpdate?.partition ?? 0,
    hook: (values: Partial<Plan> = {}, options: Partial<PrepareOptions> = {}) =>
      prepare(api, planWith(values), { settings: '', ...options }),
    /** Starts a job, and returns a function that lets it take some rounds. */
    job: (values: Partial<Plan> = {}) => {
      const job = new Reconciler(api, planWith(values));
      return async () => {
        for (let i = 0; i < 2; i++) await job.round();
        return job.round();
      };
    },
    putSet: (replicas: number, id = PLAN.id) =>
      mock.put('statefulsets', {
        metadata: { name: 'db', annotations: { 'flotilla/plan': id } },
        spec: { replicas, volumeClaimTemplates: PLAN.claims },
        status: { updateRevision: 'new' },
      }),
    claim: (name: string, phase = 'Bound') =>
      mock.put('persistentvolumeclaims', { ...claimOf(name), status: { phase } }),
    pod: (ordinal: number, revision: string, isReady = true) =>
      mock.put('pods', {
        metadata: {
          name: `db-${ordinal}`,
          labels: { ...SELECTED, 'controller-revision-hash': revision },
        },
        status: { conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] },
      }),
  };
}

function withTls(secret: string, hosts = ['db'], cluster = 'shop'): Plan {
  return { ...PLAN, tls: { ...PLAN.tls, secret, issuer: { secret: 'ca', hosts, cluster } } };
}

test('secrets are made once, also by two jobs at a time', async () => {
  const { mock, api } = await setUp();
  await Promise.all([ensureSecrets(api, PLAN), ensureSecrets(api, PLAN)]);
  const { 'tls.crt': cert = '', 'ca.crt': ca = '' } = mock.filesOf('tls');
  expect(ca.trim()).toBe(mock.filesOf('ca')['tls.crt']?.trim());
  expect(new X509Certificate(cert).verify(new X509Certificate(ca).publicKey)).toBe(true);
  expect(MasterKeys.parse(`${mock.filesOf('master')['master.key']}`)).toBeInstanceOf(MasterKeys);
  const made = mock.all('secrets');
  for (const { metadata } of made) expect(metadata.labels).toEqual(PLAN.labels);
  await ensureSecrets(api, PLAN);
  expect(mock.all('secrets')).toEqual(made);
});

test('the certificate is renewed for a new host and near its end, with its CA, cluster and hosts', async () => {
  const { mock, api } = await setUp();
  const certificate = () => new X509Certificate(`${mock.filesOf('tls')['tls.crt']}`);
  await ensureSecrets(api, PLAN);
  const [ca, first] = [mock.filesOf('tls')['ca.crt'], certificate()];
  await ensureSecrets(api, withTls('tls', ['db.example'], 'other'));
  const second = certificate();
  const now = Date.now();
  const renewAfter = async (days: number) => {
    vi.spyOn(Date, 'now').mockReturnValue(now + days * DAY_MS);
    await ensureSecrets(api, PLAN);
    return certificate().serialNumber;
  };
  expect(second.serialNumber).not.toBe(first.serialNumber);
  expect(await renewAfter(240)).toBe(second.serialNumber);
  expect(await renewAfter(250)).not.toBe(second.serialNumber);
  expect(['db', 'db.example'].map((host) => certificate().checkHost(host))).toEqual([
    'db',
    'db.example',
  ]);
  expect(clusterNamesOf(certificate())).toEqual(['shop']);
  expect(mock.filesOf('tls')['ca.crt']).toBe(ca);
});

test('a certificate of another CA is left alone, with and without a CA of the chart', async () => {
  const { mock, api } = await setUp();
  const subject = { name: 'tls', cluster: 'shop', hosts: [], days: 1 };
  const { cert } = await issueNode(await issueAuthority('shop'), subject);
  const own = mock.put('secrets', { metadata: { name: 'tls' }, data: { 'tls.crt': btoa(cert) } });
  await ensureSecrets(api, PLAN);
  expect(mock.get('secrets', 'ca')).toBeUndefined();
  await ensureSecrets(api, withTls('another'));
  await ensureSecrets(api, PLAN);
  expect(mock.get('secrets', 'tls')).toEqual(own);
});

test('a server that fails is not taken for one without secrets', async () => {
  const { mock, api } = await setUp();
  mock.failure = 403;
  await expect(ensureSecrets(api, PLAN)).rejects.toThrow('Kubernetes refuses GET');
});

test('an install over kept volumes needs their master key, but a claim without a volume does not', async () => {
  const { mock, hook, claim } = await setUp();
  claim('data-db-0');
  await expect(hook()).rejects.toThrow('restore the secret');
  expect(mock.all('secrets')).toEqual([]);
  claim('data-db-0', 'Pending');
  await hook();
});

test('a policy with a mistake is refused before anything changes', async () => {
  const { mock, hook } = await setUp();
  const keys = [{ name: 'app', secret: 'app', policy: 'read-wirte' }];
  await expect(hook({ keys })).rejects.toThrow('accessKeys.app.policy');
  expect(mock.all('secrets')).toEqual([]);
});

test.each([
  ['a new cluster', {}, 1, 0, 3],
  ['a new cluster whose first claim has a volume', {}, 1, 1, 3],
  ['a new cluster with five replicas', { replicas: 5 }, 1, 0, 5],
  ['a new cluster of one pod', { size: 1 }, 1, 0, 1],
  ['seven pods that were scaled to 0', {}, 0, 7, 7],
  ['seven kept volumes, although three pods are asked for', { size: 3 }, 1, 7, 7],
  ['seven pods that do not answer, although three are asked for', { size: 3 }, 7, 7, 7],
] as const)('the job finds the size of %s', async (_, values, before, claims, after) => {
  const { mock, api, job, putSet, claim, spec } = await setUp();
  await ensureSecrets(api, PLAN);
  putSet(before);
  for (let i = 0; i < claims; i++) claim(`data-db-${i}`);
  claim('data-db-8', 'Pending');
  claim('audit-db-9');
  await job(values)();
  expect(spec().replicas).toBe(after);
  const { data = {} } = mock.get('configmaps', 'db') ?? {};
  const count = (key: string) => data[key]?.match(/:7000/g)?.length ?? 0;
  expect(count('initial-cluster')).toBe(after === 7 ? 3 : after);
  expect([count('join'), data['replace-self']]).toEqual(after > 1 ? [after, 'true'] : [0, 'false']);
  expect(mock.get('configmaps', 'ca')?.data).toEqual({ 'ca.crt': mock.filesOf('tls')['ca.crt'] });
  // The size stays when the value is left out.
  await job()();
  expect(spec().replicas).toBe(after);
});

test('a job ends when other values are applied, and one whose values are not applied changes no size', async () => {
  const { job, putSet, spec } = await setUp();
  putSet(3);
  const first = job({ size: 3 });
  expect(await first()).not.toEqual([]);
  putSet(3, 'newer');
  expect(await first()).toEqual([]);
  expect(await job({ size: 9 })()).toMatchObject([
    { text: expect.stringContaining('apply it again') },
  ]);
  expect(spec().replicas).toBe(3);
});

test('no job changes a StatefulSet that has changed since it was read', async () => {
  const { api, putSet } = await setUp();
  putSet(3);
  const installation = await Installation.read(api, PLAN);
  putSet(3, 'newer');
  await expect(installation.change({ replicas: 2 })).rejects.toMatchObject({ status: 409 });
});

test('an update waits for every other pod, and a deleted pod keeps its revision while one is stuck', async () => {
  const { mock, job, putSet, pod, partition } = await setUp();
  putSet(3);
  for (const i of [0, 1, 2]) pod(i, 'old');
  const rounds = job();
  const after = async (change: () => unknown) => {
    change();
    await rounds();
    return partition();
  };
  expect(await after(() => {})).toBe(2);
  expect(await after(() => pod(0, 'old', false))).toBe(3);
  expect(await after(() => pod(0, 'old'))).toBe(2);
  expect(await after(() => mock.delete('pods', 'db-2'))).toBe(2);
  pod(2, 'new', false);
  const lastState = { terminated: { exitCode: 1, message: 'starting\nit is invalid\n' } };
  const containerStatuses = [{ state: { waiting: { reason: 'CrashLoopBackOff' } }, lastState }];
  mock.update('pods', 'db-2', { status: { containerStatuses } });
  expect(await rounds()).toContainEqual({
    text: 'db-2 does not start: it is invalid',
    needsOperator: true,
  });
  expect(await after(() => mock.delete('pods', 'db-1'))).toBe(2);
  expect(await after(() => pod(1, 'old', false))).toBe(2);
  expect(mock.get('pods', 'db-1')).toBeDefined();
  expect(await after(() => [pod(1, 'old'), pod(2, 'new')])).toBe(1);
  expect(await after(() => pod(1, 'new'))).toBe(0);
});

test('a pod that is down gets an update first, while Kubernetes stops no other one', async () => {
  const { mock, job, putSet, pod, spec, partition } = await setUp();
  putSet(3);
  for (const i of [0, 1, 2]) pod(i, 'old', i > 0);
  const strategies: unknown[] = [];
  mock.onChange = (kind) => {
    if (kind !== 'pods') return;
    strategies.push(spec().updateStrategy);
    pod(0, 'new', false);
  };
  await job()();
  expect([strategies, partition()]).toEqual([[{ type: 'OnDelete' }], 3]);
});

test("no tool's removal of the size of 0.7.0 reaches the pods", async () => {
  const { mock, hook, job, pod, spec, partition } = await setUp();
  const applied = { spec: { replicas: 5, updateStrategy: {}, serviceName: 'peers' } };
  const fieldsV1 = { 'f:spec': { 'f:replicas': {}, 'f:template': {} } };
  const former = mock.put('statefulsets', {
    metadata: {
      name: 'db',
      annotations: { [LAST_APPLIED]: JSON.stringify(applied) },
      managedFields: [{ manager: 'kubectl', operation: 'Update', fieldsV1 }],
    },
    spec: {
      replicas: 5,
      volumeClaimTemplates: [{ ...claimOf('data'), metadata: { name: 'data' } }],
    },
  });
  const members = mock.put('configmaps', { metadata: { name: 'db' } });
  for (const i of [0, 1, 2, 3, 4]) pod(i, 'old');
  const owners = () => mock.all('pods').map(({ metadata }) => metadata.ownerReferences?.[0]?.uid);
  await hook();
  const { uid, annotations, managedFields } = mock.get('statefulsets', 'db')?.metadata ?? {};
  expect(uid).not.toBe(former.metadata.uid);
  expect(spec()).toMatchObject({ replicas: 5, volumeClaimTemplates: PLAN.claims });
  expect(annotations).toEqual({ [LAST_APPLIED]: '{"spec":{"serviceName":"peers"}}' });
  expect(managedFields).toEqual([
    { manager: 'kubectl', operation: 'Update', fieldsV1: { 'f:spec': { 'f:template': {} } } },
  ]);
  expect(owners()).toEqual(Array(5).fill(members.metadata.uid));

  // Helm 3 resets the size nevertheless.
  const metadata = { annotations: { 'flotilla/plan': PLAN.id } };
  mock.update('statefulsets', 'db', { metadata, spec: { replicas: 1, updateStrategy: null } });
  const seen: unknown[] = [];
  mock.onChange = (kind) => kind === 'pods' && seen.push([spec().replicas, partition()]);
  await job()();
  expect(seen).toEqual(Array(5).fill([5, 5]));
  expect(owners()).toEqual(Array(5).fill(undefined));
});

test.each([
  ['an upgrade that follows one which Helm gave up on', 'newer'],
  ['a rollback that follows a refused one to 0.7.0', PLAN.id],
])('the pods of a release that began with 0.7.0 are held for %s', async (_, id) => {
  const { mock, api, hook, putSet, pod } = await setUp();
  const annotations = { 'meta.helm.sh/release-name': 'db' };
  const members = mock.put('configmaps', { metadata: { name: 'db', annotations } });
  putSet(3);
  for (const i of [0, 1, 2]) pod(i, 'new');
  // The hook that waits for the job outlives Helm.
  await report(api, PLAN, undefined, []);
  await awaitPlan(api, PLAN, { timeout: 0 });
  await hook({ id });
  const owners = mock.all('pods').map(({ metadata }) => metadata.ownerReferences?.[0]?.uid);
  expect(owners).toEqual(Array(3).fill(members.metadata.uid));
});

test('pods that have lost their StatefulSet and its ConfigMap are held for the next one', async () => {
  const { mock, hook, job, putSet, pod, spec } = await setUp();
  for (const i of [0, 1, 2, 3]) pod(i, 'old');
  await hook();
  expect(mock.all('pods').filter(({ metadata }) => metadata.ownerReferences)).toHaveLength(4);
  putSet(1);
  await job()();
  expect(spec().replicas).toBe(4);
});

test('a job that still runs leaves alone the pods that are held for the next upgrade', async () => {
  const { mock, hook, job, putSet, pod, partition } = await setUp();
  const annotations = { 'meta.helm.sh/release-name': 'db' };
  mock.put('configmaps', { metadata: { name: 'db', annotations } });
  putSet(3);
  for (const i of [0, 1, 2]) pod(i, 'old');
  const held = () => mock.all('pods').filter(({ metadata }) => metadata.ownerReferences).length;
  const first = job();
  await first();
  await hook({ id: 'newer' });
  await first();
  expect([held(), partition()]).toEqual([3, 3]);
  // That upgrade is never applied, but a further one is.
  putSet(3, 'newest');
  await job({ id: 'newest' })();
  expect(held()).toBe(0);
});

test('only a takeover gives Helm the fields of kubectl, and it loses no setting', async () => {
  const { mock, hook, putSet } = await setUp();
  const owner = (manager: string, field: string, subresource?: string) => ({
    manager,
    operation: 'Update',
    fieldsV1: { 'f:spec': { [field]: {} } },
    ...(subresource && { subresource }),
  });
  const controller = owner('kube-controller-manager', 'f:status', 'status');
  const managedFields = [
    owner('kubectl-client-side-apply', 'f:selector'),
    owner('kubectl-set', 'f:template'),
    controller,
  ];
  putSet(5, 'old');
  const template = { metadata: { annotations: { 'flotilla/settings': 'processes = 4' } } };
  mock.update('statefulsets', 'db', { metadata: { managedFields }, spec: { template } });
  const owners = () => mock.get('statefulsets', 'db')?.metadata.managedFields;
  await hook();
  await expect(hook({}, { takeover: true })).rejects.toThrow('the settings processes');
  expect(owners()).toEqual(managedFields);
  await hook({}, { takeover: true, settings: 'processes = 4' });
  const fieldsV1 = { 'f:spec': { 'f:selector': {}, 'f:template': {} } };
  expect(owners()).toEqual([{ manager: 'helm', operation: 'Apply', fieldsV1 }, controller]);
});

test('claims grow, and never shrink', async () => {
  const { mock, api, putSet } = await setUp();
  putSet(3);
  for (const [i, storage] of ['1Gi', '1536Mi', '1T', '1Gi'].entries())
    mock.put('persistentvolumeclaims', {
      ...claimOf(`data-db-${i}`, storage),
      status: { capacity: { storage } },
    });
  await updateClaims(await Installation.read(api, { ...PLAN, claims: [claimOf('data', '1.5Gi')] }));
  expect(mock.all('persistentvolumeclaims')).toMatchObject(
    ['1.5Gi', '1536Mi', '1T', '1Gi'].map((storage, i) => claimOf(`data-db-${i}`, storage)),
  );
  expect(['2e9', '2G', '2000000k', '2000000000', '2000000000000m'].map(parseQuantity)).toEqual(
    Array(5).fill(2e9),
  );
});

test('Helm learns what the job waits for', async () => {
  const { api, job, putSet } = await setUp();
  putSet(3);
  await expect(awaitPlan(api, PLAN, { timeout: 0 })).rejects.toThrow('has not begun');
  await job()();
  await expect(awaitPlan(api, PLAN, { timeout: 0 })).rejects.toThrow('db-0 does not exist yet');
});

test.each<[Partial<ConfigureOptions>, string, object]>([
  [{ addresses: ['10.0.0.1'], memory: 2048 }, '', {}],
  [{ addresses: ['10.0.0.1', 'fd00::1'] }, '', { http: '[::]:8000', peer: '[::]:7000' }],
  [{ memory: 8192 }, '', { 'memory-limit': '4096MiB' }],
  [{ memory: 8192 }, 'processes = 4', { processes: 4 }],
  [{ memory: 8192 }, 'memory-limit = "1GiB"', { 'memory-limit': '1GiB' }],
  [{ zone: 'east' }, '', { zone: 'east' }],
  [{ zone: '' }, '', {}],
])('a pod with %j and the settings `%s` gets %j', async (options, settings, expected) => {
  const { directory } = (await setUp()).mock;
  const [from, to] = [join(directory, 'from'), join(directory, 'to')];
  writeFileSync(from, settings);
  const usual = {
    serviceAccount: directory,
    node: 'db-0',
    data: join(directory, 'data'),
    label: 'zone',
  };
  await configure(from, to, { ...usual, ...options });
  const written = parse(readFileSync(to, 'utf8'));
  expect(written).toEqual({ http: '0.0.0.0:8000', peer: '0.0.0.0:7000', ...expected });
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

/** A cluster that gives this answer to all requests, and lists those that change something. */
async function clusterWith(answer: object) {
  const changes: unknown[] = [];
  const server = createServer((request, response) => {
    void textOf(request).then((body) => {
      if (body) changes.push(JSON.parse(body));
      response.end(JSON.stringify({ outcome: 'done', ...answer }));
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, changes };
}

const APP = { name: 'app', secret: 'app', policy: 'read-write' };

test.each(['a quota has a conflict', 'another secret of its name appears'])(
  'the only secret of a new key is saved although %s',
  async (trouble) => {
    const mock = await MockKubernetes.start();
    const credentials = { accessKeyId: 'id', secretAccessKey: 'only' };
    const { endpoint } = await clusterWith({ credentials });
    mock.onCreate = ({ metadata }) => {
      mock.onCreate = () => undefined;
      return trouble.includes('quota') ? 'conflict' : void mock.put('secrets', { metadata });
    };
    await new AccessKeys(
      mock.connect(60_000),
      { ...PLAN, endpoint, keys: [APP] },
      new AdminClient(endpoint),
    ).reconcile();
    expect(mock.filesOf('app')).toMatchObject({ AWS_SECRET_ACCESS_KEY: 'only' });
  },
);

test('a conflict that lasts is no success', async () => {
  const { mock, api } = await setUp();
  mock.onCreate = () => 'conflict';
  await expect(api.create('secrets', { metadata: { name: 'a' } })).rejects.toThrow('refuses POST');
});

test('the retention of backups and the rate of a key stay unless the values name them', async () => {
  const { mock, api } = await setUp();
  const key = { name: 'app', policy: policyOf(APP), rate: 500, ids: [{ accessKeyId: 'id' }] };
  mock.put('secrets', { metadata: { name: 'app' }, data: { AWS_ACCESS_KEY_ID: btoa('id') } });
  const present = { keys: [key], schedule: { everyMs: DAY_MS, keep: 30 } };
  const { endpoint, changes } = await clusterWith(present);
  const { keep } = parseYaml(readFileSync('deploy/helm/flotilla/values.yaml', 'utf8')).backup
    .schedule;
  await new AccessKeys(
    api,
    { ...PLAN, endpoint, keys: [APP] },
    new AdminClient(endpoint),
  ).reconcile();
  for (const every of ['24h', '1h'])
    await setSchedule(new AdminClient(endpoint), { ...PLAN, endpoint, schedule: { every, keep } });
  expect(changes).toEqual([{ kind: 'schedule', schedule: { everyMs: DAY_MS / 24 } }]);
});

test('service accounts get a role without a secret, and a key does not become one', async () => {
  const { mock, api } = await setUp();
  const { endpoint, changes } = await clusterWith({ keys: [{ name: 'app', ids: [] }] });
  const serviceAccounts = ['default', 'shop/api'];
  const keys = ['billing', 'app'].map((name) => ({ ...APP, name, serviceAccounts }));
  const plan = { ...PLAN, endpoint, keys };
  const outcome = await new AccessKeys(api, plan, new AdminClient(endpoint)).reconcile();
  expect(outcome?.text).toContain('app cannot change between a key and a role');
  expect(changes).toMatchObject([{ kind: 'create', name: 'billing' }]);
  expect(JSON.parse(Object(changes[0]).trust).Statement.Condition.StringEquals).toEqual({
    'kubernetes.test:aud': '127.0.0.1',
    'kubernetes.test:sub': [
      'system:serviceaccount:flotilla:default',
      'system:serviceaccount:shop:api',
    ],
  });
  expect(mock.get('secrets', 'app')).toBeUndefined();
});
