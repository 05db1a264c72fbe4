import { readFileSync } from 'node:fs';
import { parse as parseToml } from 'smol-toml';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { program } from '../../src/cli/program.ts';
import { MockKubernetes } from '../cli/mock-kubernetes.ts';
import { CHART, objectOf, podOf, render } from './chart.ts';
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

  test.each([
    ['size=1', 1, 0],
    ['size=7', 3, 7],
    ['replicas=5', 5, 5],
  ])('with %s, %i pods form the cluster, and a new one calls %i', (values, first, all) => {
    const { data = {} } = objectOf(render('flotilla', '--set', values), 'ConfigMap');
    const count = (key: string) => data[key]?.match(/:7000/g)?.length ?? 0;
    expect([count('initial-cluster'), count('join')]).toEqual([first, all]);
    expect(data['replace-self']).toBe(`${all > 0}`);
  });

  test('the values reach the configuration file with their types', () => {
    const { data = {} } = objectOf(render('flotilla', ...ALL_VALUES), 'ConfigMap');
    expect(parseToml(`${data['flotilla.toml']}`)).toMatchObject({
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
    const job = (...values: string[]) => {
      const [{ args }] = podOf(objectOf(render('flotilla', ...values), 'Job')).containers;
      return kubernetes.run(...args.filter((one) => !/^--(master-key|tls-ca)=/.test(one)));
    };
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

  test('no job touches the secrets of the operator or of cert-manager', () => {
    const values = 'masterKey.existingSecret=mine,tls.certManager.issuerRef.name=company';
    const objects = render('flotilla', '--set', values, '--set', 'tls.extraHosts={10.0.0.1}');
    expect(podOf(objectOf(objects, 'Job')).containers[0].args.join()).not.toContain('-secret');
    expect(JSON.stringify(objectOf(objects, 'Role'))).not.toContain('secrets');
    expect(objects.map(({ kind }) => kind)).not.toContain('CronJob');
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
    ['backup.encrypt=true', '/backup/encrypt'],
    ['tls.existingSecret=a,tls.certManager.issuerRef.name=b', '/tls/certManager'],
  ])('the schema refuses %s', (values, named) => {
    expect(() => render('flotilla', '--set', values)).toThrow(named);
  });
});
