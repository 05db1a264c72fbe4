import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { startCluster } from '../../../src/index.ts';
import { nodeVersionRefusal } from '../../../src/platform/node-version/index.ts';
import { includesTier } from '../../tiers.ts';
import { REPOSITORY } from './page.ts';

/** Node.js of the oldest runtime of AWS Lambda, which .ci/release installs. */
const LAMBDA_NODE = process.env['LAMBDA_NODE'] ?? '';
const AS_20 =
  "data:text/javascript,Object.defineProperty(process.versions,'node',{value:'20.20.2'})";
const REFUSAL = `Flotilla needs Node.js 26.10 or newer, but ${process.execPath} is version 20.20.2.`;

function run(node: string, ...args: string[]) {
  return promisify(execFile)(node, args, { cwd: REPOSITORY });
}

test('exactly the versions that package.json allows are accepted', () => {
  const { engines } = JSON.parse(readFileSync(join(REPOSITORY, 'package.json'), 'utf8'));
  expect(engines.node).toBe('>=26.10');
  const versions = ['20.20.2', '24.12.0', '26.9.1', '26.10.0', '27.0.0'];
  expect(versions.filter((one) => !nodeVersionRefusal(one))).toEqual(['26.10.0', '27.0.0']);
});

test('the command and the library refuse an older Node.js with one sentence', async () => {
  const old = (...args: string[]) => run(process.execPath, '--import', AS_20, ...args);
  await expect(old('dist/cli/main.js', 'status')).rejects.toMatchObject({
    code: 1,
    stderr: `${REFUSAL}\n`,
  });
  await expect(old('--eval', "require('flotilla')")).rejects.toThrow(`Error: ${REFUSAL}`);
});

if (includesTier('release'))
  test.runIf(LAMBDA_NODE)('the client fails over on the oldest Node.js of AWS Lambda', async () => {
    const cluster = await startCluster({
      nodes: 3,
      tables: [
        {
          TableName: 'Ships',
          KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
          AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
        },
      ],
    });
    onTestFinished(() => cluster.stop());
    const [endpoint, ...others] = cluster.nodes.map((node) => node.endpoint);
    await cluster.nodes[0]?.stop();
    const settings = JSON.stringify([{ ...cluster.clientConfig, endpoint }, others]);
    const { stdout } = await run(LAMBDA_NODE, join(import.meta.dirname, 'on-lambda.mjs'), settings);
    expect(stdout).toBe('vasa\n');
  });
