import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Cluster, startCluster } from '../../src/index.ts';
import { blockWith } from '../support/manual.ts';
import { includesTier } from '../tiers.ts';
import { Shell } from '../tools/transfer/support.ts';
import { call, freePorts, PROGRAM } from './processes.ts';

/** The pages for developers of applications, as pasted. */
const PYTHON = '/usr/bin/python3';
/** Debian's packages of Go libraries are here. */
const GOPATH = '/usr/share/gocode';
const ENVIRONMENT = {
  ...process.env,
  AWS_ACCESS_KEY_ID: 'any',
  AWS_SECRET_ACCESS_KEY: 'any',
  AWS_DEFAULT_REGION: 'local',
  AWS_EC2_METADATA_DISABLED: 'true',
  GO111MODULE: 'off',
  GOPATH,
};

const works = (command: string, ...args: string[]) =>
  spawnSync(command, args, { env: ENVIRONMENT }).status === 0;
const hasBoto = works(PYTHON, '-c', 'import boto3');
const hasGo = works('go', 'list', 'github.com/aws/aws-sdk-go-v2/service/dynamodb');

const directory = mkdtempSync(join(tmpdir(), 'flotilla-tutorial-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

async function output(command: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(command, args, { env: ENVIRONMENT })).stdout;
}

test.skipIf(!works('aws', '--version'))(
  'the tutorial works as pasted',
  async ({ onTestFinished }) => {
    const page = readFileSync('docs/tutorial.md', 'utf8');
    const blocksOf = (language: string) =>
      Array.from(
        page.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, 'gms')),
        ([, text = '']) => text,
      );
    const ports = await freePorts(6);
    const script = blocksOf('sh')
      .join('')
      .replaceAll(
        /\b8([01])0([012])\b/g,
        (_, range, i) => `${ports[3 * Number(range) + Number(i)]}`,
      );
    const command = `#!/bin/sh\nexec "${process.execPath}" "${PROGRAM}" "$@"\n`;
    writeFileSync(join(directory, 'flotilla'), command, { mode: 0o755 });
    // The shell leads a process group, so that its nodes can be ended if it fails.
    const shell = spawn('bash', ['-euo', 'pipefail', '-c', script], {
      cwd: directory,
      env: { ...ENVIRONMENT, PATH: `${directory}:${process.env['PATH']}` },
      stdio: ['ignore', 'pipe', 'inherit'],
      detached: true,
    });
    onTestFinished(() => {
      if (shell.exitCode !== 0 && shell.pid) process.kill(-shell.pid, 'SIGKILL');
    });
    let printed = '';
    shell.stdout.on('data', (chunk: Buffer) => {
      printed += chunk;
    });
    expect(await once(shell, 'exit')).toEqual([0, null]);
    for (const shown of blocksOf('text')) expect(printed).toContain(shown);
    expect(printed).toMatch(/^n2 .*down/m);
  },
);

describe('a sample program', { timeout: 300_000 }, () => {
  const clusters: Cluster[] = [];
  beforeAll(async () => {
    for (let i = 0; i < 2; i++) clusters.push(await startCluster({ nodes: 1 }));
    for (const port of clusters.map(portOf)) {
      await call(port, 'CreateTable', {
        TableName: 'Ships',
        AttributeDefinitions: [{ AttributeName: 'ship', AttributeType: 'S' }],
        KeySchema: [{ AttributeName: 'ship', KeyType: 'HASH' }],
        BillingMode: 'PAY_PER_REQUEST',
      });
    }
  });
  afterAll(() => Promise.all(clusters.map((cluster) => cluster.stop())));
  const portOf = ({ endpoints: [url = ''] }: Cluster) => Number(new URL(url).port);
  const sample = (mark: string) =>
    blockWith('clients.md', mark).replace('http://127.0.0.1:8000', clusters[0]?.endpoints[0] ?? '');

  test('in JavaScript works as pasted', async () => {
    const program = sample('DynamoDBDocument');
    expect(await output(process.execPath, '--input-type=module', '-e', program)).toBe('6\n');
  });

  test.skipIf(!hasBoto)('in Python works as pasted', async () => {
    expect(await output(PYTHON, '-c', sample('import boto3'))).toBe('6\n');
  });

  // Go compiles its SDK first, which takes a minute.
  if (includesTier('release'))
    test.skipIf(!hasGo)('in Go works as pasted', async () => {
      const path = join(directory, 'ships.go');
      writeFileSync(path, sample('package main'));
      expect(await output('go', 'run', path)).toBe('6\n');
    });

  test('copies a table to another endpoint', async () => {
    const [from = 0, to = 0] = clusters.map(portOf);
    const Item = { ship: { S: 'Vasa' }, plan: { B: 'AP8=' }, guns: { NS: ['64'] } };
    await call(from, 'PutItem', { TableName: 'Ships', Item });
    const command = blockWith('from-dynamodb-local.md', 'flotilla migrate');
    const pasted = command.replaceAll(/:[89]000/g, (port) => `:${port === ':8000' ? from : to}`);
    expect(await new Shell().run(pasted)).toMatchObject({ code: 0 });
    const [source, copy] = await Promise.all(
      [from, to].map(async (port) => (await call(port, 'Scan', { TableName: 'Ships' })).body),
    );
    expect(copy).toEqual(source);
    expect(JSON.stringify(copy)).toContain('AP8=');
  });
});
