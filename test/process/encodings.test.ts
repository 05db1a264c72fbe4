import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeCertificates } from '../support/certificates.ts';
import { ENCODINGS } from '../support/encodings.ts';
import { type ClusterNode, FlotillaProcess, ProcessCluster, until } from './processes.ts';

const POLICY = {
  Version: '2012-10-17',
  Statement: [
    {
      Effect: 'Allow',
      Action: 'dynamodb:GetItem',
      Resource: '*',
      Condition: { 'ForAllValues:StringEquals': { 'dynamodb:LeadingKeys': ['Ålesund 横浜 🚢'] } },
    },
  ],
};

const run = (...args: string[]) => new FlotillaProcess(args).finished;

async function succeed(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(...args);
  expect(code, stderr).toBe(0);
  return stdout;
}

async function setUp() {
  const cluster = await ProcessCluster.create(1);
  const certificates = await makeCertificates();
  onTestFinished(async () => {
    await cluster.stop();
    certificates.remove();
  });
  const [node] = cluster.nodes as [ClusterNode];
  return { cluster, node, certificates, at: (name: string) => join(dirname(node.directory), name) };
}

test.each(ENCODINGS.slice(0, 2))(
  'a node and the commands work with every file in %s',
  async (_, save) => {
    const { cluster, node, certificates, at } = await setUp();
    const [master, config, policy] = [at('master.key'), at('flotilla.toml'), at('policy.json')];
    await succeed('keys', 'master', master);
    writeFileSync(config, `auth = true\nzone = "Ålesund"\nmaster-key = "${master}"\n`);
    writeFileSync(policy, JSON.stringify(POLICY, undefined, 2));
    const { cert, key, ca } = certificates.filesOf('n1');
    for (const file of [master, config, policy, cert, key, ca, certificates.filesOf('ca').key])
      writeFileSync(file, save(readFileSync(file, 'utf8')));

    cluster.nodeArguments = ['--config', config, ...certificates.flagsOf('n1')];
    const started = cluster.startNode(node);
    const endpoint = `https://127.0.0.1:${node.httpPort}`;
    const asking = ['--endpoint', endpoint, '--tls-ca', ca, '--master-key', master];
    await until('a key is created', async () => {
      expect(started.isRunning, started.stderr).toBe(true);
      return (await run('keys', 'create', 'app', '--policy', policy, ...asking)).code === 0;
    });
    const [created] = JSON.parse(await succeed('keys', 'list', '--json', ...asking));
    expect(JSON.parse(created.policy)).toEqual(POLICY);
    expect(await succeed('status', '--json', ...asking)).toContain('"Ålesund"');

    await succeed('keys', 'master', '--add', master);
    await until('the node has both keys', () => /keys are now \w+, \w+"/.test(started.stderr));
    await succeed('certs', 'create', '--dir', certificates.dir, 'n1');
    await until('the node has reloaded', () => started.stderr.includes('TLS files were reloaded'));
  },
);

test('a CA that PowerShell has appended to a file in UTF-8 is refused with advice', async () => {
  const { cluster, node, certificates, at } = await setUp();
  const other = await makeCertificates();
  onTestFinished(other.remove);
  writeFileSync(at('both.crt'), other.ca);
  appendFileSync(at('both.crt'), certificates.ca.replaceAll('\n', '\r\n'), 'utf16le');
  cluster.nodeArguments = [...certificates.flagsOf('n1'), '--tls-ca', at('both.crt')];
  const started = cluster.startNode(node);
  await until('it listens or exits', () => !started.isRunning || /API is/.test(started.stderr));
  expect([started.isRunning, started.stderr]).toEqual([
    false,
    expect.stringContaining('save it as UTF-8'),
  ]);
});

test.each([
  ['{\n  "Version": "2012-10-17",\n}', 'line 3, column 1: expected a name in double quotes'],
  ['{\n  "Statement": [“a”]\n}', 'line 2, column 17: expected a value, found "“"'],
  [Buffer.from('{\n "Id": "Ålesund"}', 'latin1'), 'line 2 is not in UTF-8 or UTF-16'],
])('a fault in a policy file is shown with its place (%#)', async (content, fault) => {
  const { node, at } = await setUp();
  writeFileSync(at('policy.json'), content);
  // The file is read before any node is asked.
  const endpoint = ['--endpoint', `http://127.0.0.1:${node.httpPort}`];
  expect(
    await run('keys', 'create', 'a', '--policy', at('policy.json'), ...endpoint),
  ).toMatchObject({ code: 1, stderr: expect.stringContaining(fault) });
});
