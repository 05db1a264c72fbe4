// Handlers with the AWS SDK v2, which ignores AWS_ENDPOINT_URL_DYNAMODB. They only make clients, and send nothing.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { buildSync } from 'esbuild';

const endpoint = 'http://127.0.0.1:1/';
const own = 'http://127.0.0.1:2/';

/** The module ends its process while it loads, so that the trigger never starts. */
function load(file) {
  const command = [
    'streams',
    'trigger',
    'orders',
    '--name',
    'own',
    '--endpoint',
    endpoint,
    '--handler',
    file,
  ];
  const env = {
    AWS_ACCESS_KEY_ID: 'any',
    AWS_SECRET_ACCESS_KEY: 'any',
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  return spawnSync(process.execPath, [process.env.FLOTILLA_PROGRAM, ...command], {
    env,
    encoding: 'utf8',
  });
}

writeFileSync(
  'v2-handler.mjs',
  `import DynamoDB from 'aws-sdk/clients/dynamodb.js';
  import Streams from 'aws-sdk/clients/dynamodbstreams.js';
  const clients = [
    new DynamoDB(),
    new DynamoDB.DocumentClient({ region: 'eu-west-1', endpoint: undefined }).service,
    new Streams(),
    new DynamoDB({ endpoint: '${own}' }),
  ];
  console.log(clients.map((client) => client.endpoint.href).join());
  process.exit();`,
);
const { stdout, stderr } = load('v2-handler.mjs');
assert.equal(stdout.trim(), [endpoint, endpoint, endpoint, own].join());
assert.doesNotMatch(stderr, /REAL AWS/);

const outfile = 'v2-bundle.cjs';
buildSync({
  entryPoints: ['v2-handler.mjs'],
  outfile,
  bundle: true,
  minify: true,
  platform: 'node',
});
assert.match(load(outfile).stderr, /MAY USE THE REAL AWS.*v2-bundle\.cjs/);
