import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { program } from '../../src/cli/program.ts';
import { MockKubernetes } from '../cli/mock-kubernetes.ts';
import { CHART, jobOf, objectOf, podOf, podTemplatesIn, render, settingsOf } from './chart.ts';
import { isInstalled, run } from './programs.ts';

const ALL_VALUES = ['--values', 'test/deploy/all-values.yaml'];
/** The options of `start` that the chart sets, or that would break its probes and jobs. */
const OF_THE_CHART =
  `config node data http peer admin advertise-peer processes initial-cluster join replicas replace-self auth master-key
  tls-cert tls-key tls-ca audit-log backup-store s3-endpoint s3-region encrypt-backups`.split(
    /\s+/,
  );

const read = (file: string) => parse(readFileSync(file, 'utf8'));

test('the chart has the version of the package', () => {
  const { version } = read('package.json');
  expect(read(`${CHART}/Chart.yaml`)).toMatchObject({ version, appVersion: version });
});

test('the value options takes every option of start that the chart does not set', () => {
  const start = program.commands.find((command) => command.name() === 'start');
  const names = start?.options.flatMap((option) => (option.hidden ? [] : option.name())) ?? [];
  expect(read(`${CHART}/values.schema.json`).properties.options.propertyNames.enum).toEqual(
    names.filter((name) => !OF_THE_CHART.includes(name)).sort(),
  );
});

describe.runIf(isInstalled('helm'))('with helm', () => {
  test('the manifest and the alerts of the chart are current', () => {
    run(process.execPath, 'scripts/generate-deploy.mjs', '--check');
    expect(objectOf(render('flotilla', ...ALL_VALUES), 'PrometheusRule').spec).toEqual(
      read('deploy/monitoring/alerts.yaml'),
    );
  });

  test('helm finds no fault in the chart', () => {
    for (const values of [[], ALL_VALUES]) run('helm', 'lint', '--strict', CHART, ...values);
  });

  test('the pods restart for a new configuration, and not for a new size', () => {
    const templateWith = (values: string) =>
      objectOf(render('flotilla', '--set', values), 'StatefulSet').spec?.template;
    const usual = templateWith('size=3');
    for (const values of ['size=1', 'size=9', 'size=5,replicas=5'])
      expect(templateWith(values)).toEqual(usual);
    for (const values of ['options.replace-after=1h', 'backup.store=s3://b'])
      expect(templateWith(values)).not.toEqual(usual);
  });

  test('no rendered object sets the number of pods, and other values get jobs of other names', () => {
    const [three, seven] = [render('flotilla'), render('flotilla', '--set', 'size=7')];
    const jobs = [...three, ...seven].flatMap(({ kind, metadata }) =>
      kind === 'Job' ? metadata.name : [],
    );
    expect(jobs).toEqual([...new Set(jobs)]);
    expect(objectOf(seven, 'StatefulSet').spec).toEqual(objectOf(three, 'StatefulSet').spec);
    expect(objectOf(seven, 'StatefulSet').spec).not.toHaveProperty('replicas');
  });

  test('every object and pod has the usual labels and the common ones, and every job has limits', () => {
    const objects = render('shop', ...ALL_VALUES);
    const labels = { 'app.kubernetes.io/instance': 'shop', 'cost-center': '42' };
    const common = { labels, annotations: { 'example.com/owner': 'shop' } };
    const pods = podTemplatesIn(objects);
    const plan = JSON.parse(`${jobOf(objects, 'reconcile').args.at(-1)}`);
    for (const { metadata } of [...objects, ...pods, ...plan.claims, { metadata: plan }])
      expect(metadata).toMatchObject(common);
    for (const { metadata } of objects) expect(metadata.labels).toHaveProperty(['helm.sh/chart']);
    const jobs = pods.filter(
      ({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] !== 'shop-flotilla',
    );
    expect(jobs).toHaveLength(pods.length - 1);
    for (const { metadata, spec } of jobs) {
      expect(metadata).toMatchObject({
        labels: { team: 'jobs' },
        annotations: { 'example.com/g': 'h' },
      });
      expect(Object.keys(spec.containers[0].resources.limits ?? {})).toEqual(['cpu', 'memory']);
    }
  });

  test('OpenShift assigns the ids of all pods', () => {
    const objects = render('flotilla', ...ALL_VALUES, '--api-versions', 'security.openshift.io/v1');
    for (const { spec } of podTemplatesIn(objects))
      expect(Object.keys(spec.securityContext)).toEqual([
        'fsGroupChangePolicy',
        'runAsNonRoot',
        'seccompProfile',
      ]);
  });

  test.each(['zones.clusterRole=false', 'zones.enabled=false'])(
    'with %s, the pods are spread without a ClusterRole',
    (values) => {
      const objects = render('flotilla', '--set', values);
      expect(objects.filter(({ kind }) => kind.startsWith('Cluster'))).toEqual([]);
      expect(podOf(objectOf(objects, 'StatefulSet'))).toMatchObject({
        topologySpreadConstraints: [{ topologyKey: 'topology.kubernetes.io/zone' }],
      });
    },
  );

  test('the nodes and the drill take a key of any S3 service', () => {
    const objects = render('flotilla', ...ALL_VALUES);
    const [node] = podOf(objectOf(objects, 'StatefulSet')).containers;
    for (const { env } of [node, jobOf(objects, 'drill')])
      expect(env.map(({ name }) => name)).toContain('FLOTILLA_S3_ACCESS_KEY_ID');
  });

  test('another chart can depend on it with a condition', () => {
    const parent = mkdtempSync(join(tmpdir(), 'flotilla-parent-'));
    onTestFinished(() => rmSync(parent, { recursive: true }));
    cpSync(CHART, join(parent, 'charts/flotilla'), { recursive: true });
    const dependencies = [{ name: 'flotilla', version: '*', condition: 'flotilla.enabled' }];
    const chart = { apiVersion: 'v2', name: 'shop', version: '1.0.0', dependencies };
    writeFileSync(join(parent, 'Chart.yaml'), JSON.stringify(chart));
    const rendered = (isOn: boolean) =>
      run('helm', 'template', parent, '--set', `flotilla.enabled=${isOn}`);
    expect(rendered(true)).toContain('kind: StatefulSet');
    expect(rendered(false)).not.toContain('kind:');
  });

  test('the values reach the configuration file with their types', () => {
    expect(parseToml(settingsOf(render('flotilla', ...ALL_VALUES)))).toMatchObject({
      processes: 2,
      'group-size': 1_000_000,
      'cors-origins': ['https://app.example'],
      'backup-store': 's3://backups/shop',
      'encrypt-backups': true,
      'audit-log': '/var/log/flotilla-audit',
    });
  });

  test('a number is a tag like any other', () => {
    const [{ image }] = podOf(objectOf(render('flotilla', ...ALL_VALUES), 'Job')).containers;
    expect(image).toBe('registry.example/flotilla:20270104');
  });

  test('an option that the pods would refuse fails the job before it changes anything', async () => {
    const kubernetes = await MockKubernetes.start();
    const job = (...values: string[]) =>
      kubernetes.run(...jobOf(render('flotilla', ...values), 'prepare').args);
    expect(await job('--set', 'options.replace-after=soon')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("'replace-after' in the values of the chart is invalid"),
    });
    expect(kubernetes.all('secrets')).toEqual([]);
    expect(await job(...ALL_VALUES)).toMatchObject({ code: 0 });
  });

  test('two releases share no object, and none renders a secret', () => {
    const objects = ['flotilla', 'shop'].flatMap((release) => render(release, ...ALL_VALUES));
    const names = objects.map(({ kind, metadata }) => `${kind}/${metadata.name}`);
    expect(names).toEqual([...new Set(names)]);
    expect(names.filter((name) => name.startsWith('Secret/'))).toEqual([]);
  });

  test('no job changes the secrets of the operator or of cert-manager', () => {
    const values = 'masterKey.existingSecret=mine,tls.certManager.issuerRef.name=company';
    const objects = render('flotilla', '--set', values, '--set', 'tls.extraHosts={10.0.0.1}');
    expect(JSON.parse(`${jobOf(objects, 'reconcile').args.at(-1)}`)).toMatchObject({
      masterKey: { secret: 'mine', isGenerated: false },
      tls: expect.not.objectContaining({ issuer: expect.anything() }),
    });
    expect(JSON.stringify(objectOf(objects, 'Role'))).not.toMatch(/"secrets"[^}]*(patch|delete)/);
    expect(objectOf(objects, 'Certificate').spec).toMatchObject({
      secretName: 'flotilla-tls',
      uris: ['flotilla://cluster/flotilla.flotilla'],
      ipAddresses: ['127.0.0.1', '10.0.0.1'],
    });
  });

  test.each([
    ['sise=5', 'sise'],
    ['size=2', '/size'],
    ['size=4,replicas=5', '/size'],
    ['replicas=4', '/replicas'],
    ['storage.class=fast', 'class'],
    ['options.stop-dealy=9s', 'stop-dealy'],
    ['options.auth=false', 'auth'],
    ['options.zone=east', '/zones/enabled'],
    ['monitoring.enabled=true', '/monitoring/credentialsSecret'],
    ['backup.store=s3://b,backup.existingClaim=c', '/backup/existingClaim'],
    ['backup.schedule.every=24h', '/backup/schedule/every'],
    ['storage.size=20', '/storage/size'],
    ['accessKeys.app.rate=5', 'policy'],
    ['accessKeys.app.policy=admin,accessKeys.app.secretName=flotilla-tls', 'another use'],
    [
      'accessKeys.My_App.policy=admin,accessKeys.My_App.serviceAccounts={a},accessKeys.My_App.secretName=a',
      'small letters',
    ],
    ['accessKeys.app.policy=admin,accessKeys.app.serviceAccounts={*}', 'serviceAccounts'],
    ['backup.encrypt=true', '/backup/encrypt'],
    ['tls.existingSecret=a,tls.certManager.issuerRef.name=b', '/tls/certManager'],
  ])('the chart refuses %s', (values, named) => {
    expect(() => render('flotilla', '--set', values)).toThrow(named);
  });
});
