import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { idleFlagOf } from '../../src/cli/start/start-conflicts.ts';
import { exposuresOf, refusalOf } from '../../src/cli/start/start-exposure.ts';
import { peersReaderOf, type StartOptions, settingsOf } from '../../src/cli/start/start-options.ts';

type Flags = Partial<StartOptions>;

const LOCAL = { node: 'a', data: 'data', http: '127.0.0.1:8000', peer: 'localhost:7000' };
const TLS = { tlsCert: 'a.crt', tlsKey: 'a.key', tlsCa: 'ca.crt' };
const KEYS = { auth: true, masterKey: 'master.key' };

const optionsOf = (flags: Flags) => ({ ...LOCAL, ...flags }) as StartOptions;
const refusalWith = (flags: Flags) => refusalOf(exposuresOf(settingsOf(optionsOf(flags))));

test.each<[Flags, string]>([
  [{ http: '0.0.0.0:8000' }, '0.0.0.0:8000 (--http)'],
  [{ http: '[::]:8000' }, '[::]:8000 (--http)'],
  [{ http: 'db.test:8000' }, 'db.test:8000 (--http)'],
  [{ httpAlso: '10.0.0.1:8000' }, '10.0.0.1:8000 (--http-also)'],
  [{ admin: '10.0.0.1:9000' }, '10.0.0.1:9000 (--admin)'],
  [{ http: '10.0.0.1:8000', processPorts: 8001 }, '10.0.0.1:8001 (--process-ports)'],
  [{ advertiseHttp: { host: 'db.test', port: 80 } }, 'db.test:80 (--http)'],
  [{ http: '0.0.0.0:8000', advertiseHttp: { host: '127.0.0.1', port: 80 } }, '0.0.0.0:8000'],
])('[A9] %j needs keys, whatever protects the other listeners', (flags, listener) => {
  for (const more of [{}, TLS, { masterKey: 'master.key' }]) {
    expect(refusalWith({ ...flags, ...more })).toContain(listener);
    expect(refusalWith({ ...flags, ...more })).toContain('add --auth and --master-key');
  }
  expect(refusalWith({ ...flags, ...KEYS })).toBeUndefined();
});

test.each<Flags>([{ peer: '10.0.0.1:7000' }, { advertisePeer: { host: 'a.test', port: 7000 } }])(
  '[A9] %j needs TLS that is required, even with keys',
  (flags) => {
    expect(refusalWith({ ...flags, ...KEYS })).toContain('add --tls-cert, --tls-key and --tls-ca');
    for (const tlsMode of ['accept', 'prefer'] as const)
      expect(refusalWith({ ...flags, ...TLS, tlsMode })).toContain(`remove --tls-mode ${tlsMode}`);
    expect(refusalWith({ ...flags, ...TLS })).toBeUndefined();
  },
);

test('[A9] a node on loopback needs nothing', () => {
  expect(refusalWith({ admin: '[::1]:9000', processPorts: 8001 })).toBeUndefined();
});

test('[A9] plain endpoints of another region are refused at the start, and when the file changes', () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-peers-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const flags = { region: 'us-east-1', peers: join(directory, 'peers.toml') };
  const write = (url: string) => writeFileSync(flags.peers, `[eu-west-1]\nendpoints = ["${url}"]`);
  for (const url of ['http://127.0.0.1:8100', 'http://[::1]', 'https://eu.test']) {
    write(url);
    expect(refusalWith(flags)).toBeUndefined();
  }
  const [strict, lax] = [false, true].map((insecure) =>
    peersReaderOf(settingsOf(optionsOf({ ...flags, insecure }))),
  );
  write('http://eu.test');
  expect(refusalWith(flags)).toContain('to the region eu-west-1 unencrypted');
  expect(strict).toThrow('--insecure');
  expect(lax?.()).toHaveLength(1);
});

const S3 = { backupStore: 's3://bucket' };
const LIST = { initialCluster: [{ name: 'a', address: LOCAL.peer }] };

test.each<[flag: string, idle: Flags, remedy: Flags]>([
  ['--insecure', { insecure: true, ...KEYS, ...TLS }, { tlsMode: 'prefer' }],
  ['--auth-region', { authRegion: 'eu' }, KEYS],
  ['--public-localnodes', { publicLocalnodes: true }, KEYS],
  ['--archive-interval', { archiveInterval: 1_000 }, S3],
  ['--s3-endpoint', { s3Endpoint: 'https://s3.test', backupStore: '/backups' }, S3],
  ['--s3-region', { s3Region: 'eu' }, { buckets: new Map([['in', 's3://bucket']]) }],
  ['--s3-addressing', { s3Addressing: 'path' }, S3],
  ['--s3-credentials', { s3Credentials: 'file' }, S3],
  ['--s3-proxy', { s3Proxy: true, ...S3 }, { s3Endpoint: 'https://s3.test' }],
  ['--initial-groups', { initialGroups: 4, join: ['b:7000'] }, LIST],
  ['--replicas', { replicas: 5, join: ['b:7000'] }, LIST],
])('%s is refused where it would have no effect', (flag, idle, remedy) => {
  const idleIn = (flags: Flags) => idleFlagOf(optionsOf(flags), (name) => name in flags);
  expect(idleIn(idle)?.split(' ')[0]).toBe(flag);
  expect(idleIn({ ...idle, ...remedy })).toBeUndefined();
});
