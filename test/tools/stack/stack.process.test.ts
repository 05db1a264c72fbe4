import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type StreamEvent, startCluster } from '../../../src/index.ts';
import { Stack } from '../../../src/tools/stack/index.ts';
import { call, until } from '../../process/processes.ts';
import { functionOf, hasPython, projectWith, tableOf } from './project.ts';

/** The source of a function that adds a line to the file `seen` in its working directory, for each record. */
const noting = (prefix: string) => `async ({ Records }) => {
  for (const { dynamodb } of Records)
    require('fs').appendFileSync('seen', ${prefix} + dynamodb.Keys.id.S + '\\n');
}`;

async function sceneOf(functions: object, files: Record<string, string | object> = {}) {
  const Resources = { Orders: tableOf(), ...functions };
  const directory = projectWith({ 'template.json': { Resources }, seen: '', ...files });
  const template = join(directory, 'template.json');
  const cluster = await startCluster({ nodes: 1, tables: template });
  onTestFinished(cluster.stop);
  const { endpoint } = cluster.clientConfig;
  const notices: string[] = [];
  const seen = () => readFileSync(join(directory, 'seen'), 'utf8').split('\n').slice(0, -1);
  return {
    seen,
    directory,
    endpoint,
    cluster,
    sees: (line: string) => until(line, () => seen().includes(line)),
    says: (text: string) => until(text, () => notices.some((one) => one.includes(text))),
    write: (name: string, text: string) => writeFileSync(join(directory, name), text),
    put: (S: string) =>
      call(Number(new URL(endpoint).port), 'PutItem', { TableName: 'Orders', Item: { id: { S } } }),
    async start(functionUrls = {}) {
      const stack = await Stack.of({ template, functionUrls }, (line) => notices.push(line));
      onTestFinished(() => stack.stop());
      await stack.start(endpoint, directory);
      return stack;
    },
  };
}

test.each([
  ['ts', "import { word } from './word';\nexport const handler: unknown =", 'export const word ='],
  ['js', "const { word } = require('./word');\nexports.handler =", 'exports.word ='],
])('records wait for a broken app.%s, which reloads with its imports', async (type, head, word) => {
  const scene = await sceneOf(
    { Bill: functionOf({}, { StartingPosition: 'LATEST', MaximumRetryAttempts: 0 }) },
    { [`app.${type}`]: `${head} ${noting('word')}`, [`word.${type}`]: `${word} ;` },
  );
  await scene.put('before');
  await scene.start();
  await scene.says(`word.${type}:1:${word.length + 2}: Unexpected ";"`);
  await scene.put('a');
  scene.write(`word.${type}`, `${word} 'first ';`);
  await scene.sees('first a');
  scene.write(`word.${type}`, `${word} missing();`);
  await scene.says(`app.${type} cannot be loaded: missing is not defined`);
  await scene.put('b');
  scene.write(`word.${type}`, `${word} 'second ';`);
  await scene.sees('second b');
  expect(scene.seen()).toEqual(['first a', 'second b']);
});

test('inline code and bundles find their packages, variables and files', async () => {
  const Environment = { Variables: { TABLE: { Ref: 'Orders' } } };
  const InlineCode = `exports.handler = ${noting("require('@aws-sdk/a') + process.env.TABLE")}`;
  const scene = await sceneOf(
    {
      Inline: functionOf({ InlineCode, Environment }),
      Modern: functionOf(),
      Asset: {
        ...functionOf({ Handler: 'index.handler' }),
        Metadata: { 'aws:asset:path': '.', 'aws:asset:is-bundled': true },
      },
    },
    {
      'package.json': { type: 'module' },
      'node_modules/@aws-sdk/a/index.js': "module.exports = 'sdk ';",
      'index.js': `exports.handler = ${noting("'asset '")}`,
      word: 'file ',
      'app.ts': `import sdk from '@aws-sdk/a';
        import { createRequire } from 'node:module';
        const require = createRequire(import.meta.url);
        const word = await require('fs/promises').readFile(__dirname + '/word', 'utf8');
        export const handler = ${noting('sdk + word')}`,
    },
  );
  await scene.start();
  await scene.put('1');
  for (const line of ['sdk Orders1', 'sdk file 1', 'asset 1']) await scene.sees(line);
});

test('a call that is cut off comes again, even without retries', async () => {
  const scene = await sceneOf(
    { Bill: functionOf({ Timeout: 900 }, { MaximumRetryAttempts: 0 }) },
    {
      'app.js': `exports.handler = async (event) => {
        await (${noting("'stuck '")})(event);
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
      }`,
    },
  );
  const first = await scene.start();
  await scene.put('a');
  await scene.sees('stuck a');
  await first.stop();
  await scene.says('a call is cut off');
  scene.write('app.js', `exports.handler = ${noting("'done '")}`);
  await scene.start();
  await scene.sees('done a');
});

test('a URL gets the events, and its batchItemFailures count only if the trigger says so', async () => {
  const paths: unknown[] = [];
  const respond = async (request: IncomingMessage, response: ServerResponse) => {
    const { Records } = (await json(request)) as StreamEvent;
    paths.push(request.url);
    const itemIdentifier = Records[0]?.dynamodb.SequenceNumber;
    response.end(JSON.stringify({ batchItemFailures: [{ itemIdentifier }] }));
  };
  const server = createServer((...both) => void respond(...both)).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const [python, retries] = [{ Runtime: 'python3.12' }, { MaximumRetryAttempts: 1 }];
  const scene = await sceneOf({
    Plain: functionOf(python, retries),
    Exact: functionOf(python, { ...retries, FunctionResponseTypes: ['ReportBatchItemFailures'] }),
  });
  await scene.start({ Plain: `${url}/plain`, Exact: `${url}/exact` });
  await scene.put('a');
  await scene.says('Exact: gave up the record');
  await scene.says('Plain: its batchItemFailures count as a success');
  expect(paths.sort()).toEqual(['/exact', '/exact', '/plain']);
});

const layerOf = (ContentUri: string, BuildMethod?: string) => ({
  Type: 'AWS::Serverless::LayerVersion',
  Properties: { ContentUri },
  Metadata: { BuildMethod },
});

test('CommonJS stays sloppy below "type": "module", and all kinds of code find their layers', async () => {
  // The hooks for modules must use nothing deprecated. This makes a warning end the process.
  vi.stubEnv('NODE_OPTIONS', '--throw-deprecation');
  onTestFinished(() => void vi.unstubAllEnvs());
  const Layers = [{ Ref: 'Old' }, { Ref: 'New' }, 'arn:aws:lambda:local:1:layer:remote:1'];
  const report = `async (_, { functionName, memoryLimitInMB }) => fs.appendFileSync(
    process.env.LAMBDA_TASK_ROOT.replace(/src$/, '') + '/seen',
    [functionName, a, b, memoryLimitInMB, process.env.AWS_EXECUTION_ENV, process.env.TZ].join() + '\\n')`;
  const sloppy = `fs = require('fs'), a = require('a'), b = require('/opt/nodejs/b'); exports.handler = ${report}`;
  const common = { Layers, MemorySize: 512, CodeUri: 'src' };
  const functions = {
    Inline: functionOf({ ...common, InlineCode: `mode = 0644; ${sloppy}` }),
    Plain: functionOf(common),
    Bundled: { ...functionOf(common), Metadata: { BuildMethod: 'esbuild' } },
    Modern: functionOf({ ...common, Handler: 'modern.handler' }),
  };
  const scene = await sceneOf(
    { Old: layerOf('old'), New: layerOf('new', 'nodejs20.x'), ...functions },
    {
      'package.json': { type: 'module' },
      'old/nodejs/node_modules/a/index.js': "module.exports = 'old a';",
      'old/nodejs/b.js': "module.exports = 'old b';",
      'new/b.js': "module.exports = 'new b';",
      'src/app.js': "module.exports = require('./inner');",
      'src/inner.js': sloppy,
      'src/modern.mjs': `import fs from 'fs'; import a from 'a'; import b from '/opt/nodejs/b.js';
        export const handler = ${report}`,
    },
  );
  expect((await scene.start()).obstacle).toBeUndefined();
  await scene.put('1');
  for (const name of Object.keys(functions))
    await scene.sees(`${name},old a,new b,512,AWS_Lambda_nodejs20.x,UTC`);
});

test.runIf(hasPython)('Python runs in its virtual environment, fails, and reloads', async () => {
  vi.stubEnv('VIRTUAL_ENV', undefined);
  onTestFinished(() => void vi.unstubAllEnvs());
  const Runtime = 'python3.12';
  const InlineCode = `import boto3, sys
endpoint = boto3.client("dynamodb").meta.endpoint_url
def handler(event, context):
    with open("seen", "a") as seen: print(endpoint, sys.prefix, context.function_name, file=seen)`;
  const scene = await sceneOf(
    {
      Words: layerOf('layer'),
      Inline: functionOf({ Runtime, InlineCode, Timeout: 60 }),
      Bill: functionOf(
        { Runtime, Handler: 'shop/jobs.app.run', Layers: [{ Ref: 'Words' }] },
        { FunctionResponseTypes: ['ReportBatchItemFailures'] },
      ),
    },
    { 'layer/python/words.py': 'def (', 'shop/jobs/app.py': 'from words import run' },
  );
  const venv = join(scene.directory, '.venv');
  execFileSync('/usr/bin/python3', ['-m', 'venv', '--without-pip', '--system-site-packages', venv]);
  const stack = await scene.start();
  expect(stack.obstacle).toMatch(/^the function Bill: .*SyntaxError.*words.py, line 1/);
  await scene.put('ä');
  await scene.sees(`${scene.endpoint} ${venv} Inline`);
  const become = (body: string) =>
    scene.write(
      'layer/python/words.py',
      `def run(event, context):\n  r = event["Records"][0]["dynamodb"]\n  ${body}`,
    );
  become('raise ValueError(r["Keys"]["id"]["S"])');
  await scene.says('ValueError: ä');
  become(
    'return {"batchItemFailures": [{"itemIdentifier": r["SequenceNumber"]}], "n": float("nan")}',
  );
  await scene.says('it named the first one in batchItemFailures');
  become('return b"done"');
  await scene.says('its result is not JSON');
  await stack.reset(scene.cluster.reset);
  expect(await stack.caughtUp()).toBeUndefined();
});

test('startCluster runs the triggers of a template, also after a reset, and reports their failures', async () => {
  // Only the built library shows that its bundle finds the program of the handlers.
  const built: { startCluster: typeof startCluster } = createRequire(import.meta.url)(
    '../../../dist/index.cjs',
  );
  const directory = projectWith({
    'template.json': { Resources: { Orders: tableOf(), Bill: functionOf() } },
    'broken.json': { Resources: { Orders: tableOf(), Bill: functionOf({ Handler: 'app.other' }) } },
    'app.js': `exports.handler = async (event) => {
      if (JSON.stringify(event).includes('poison')) throw new Error('cannot bill this');
      await (${noting("''")})(event);
    };`,
    seen: '',
  });
  const start = (file: string) =>
    built.startCluster({ nodes: 1, template: join(directory, file), notice: () => {} });
  await expect(start('broken.json')).rejects.toThrow('the function Bill: ');
  const cluster = await start('template.json');
  onTestFinished(cluster.stop);
  const port = Number(new URL(cluster.clientConfig.endpoint).port);
  const put = (S: string) => call(port, 'PutItem', { TableName: 'Orders', Item: { id: { S } } });
  await put('a');
  await cluster.awaitTriggers();
  await put('poison');
  await expect(cluster.awaitTriggers()).rejects.toThrow(/Bill keeps failing: .*cannot bill this/);
  await cluster.reset();
  await put('b');
  await cluster.awaitTriggers();
  expect(readFileSync(join(directory, 'seen'), 'utf8')).toBe('a\nb\n');
});
