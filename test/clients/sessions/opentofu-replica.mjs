// Applies, plans and destroys a table with a replica. The provider configures the replica by changing only the region of its requests, so
// that they reach the source's endpoint. The session starts two regions of its own, and finds the provider as opentofu.sh does.
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { DynamoDB } from '@aws-sdk/client-dynamodb';

const { startCluster } = await import(process.env.FLOTILLA_LIBRARY);
const TableName = 'Voyages';
const cluster = await startCluster({
  nodes: 1,
  regions: ['us-east-1', 'eu-west-1'],
  account: '123456789012',
});
const [source, replica] = Object.values(cluster.regions).map(
  ({ clientConfig }) => new DynamoDB(clientConfig),
);
const { endpoint } = cluster.clientConfig;
const work = await mkdtemp(join(tmpdir(), 'flotilla-opentofu-'));
const plugins = join(dirname(execFileSync('which', ['tofu'], { encoding: 'utf8' })), '../plugins');
const env = {
  PATH: process.env.PATH,
  HOME: work,
  TF_CLI_CONFIG_FILE: join(work, 'tofurc'),
  TF_CLI_ARGS: '-no-color',
  TF_INPUT: '0',
  CHECKPOINT_DISABLE: '1',
  AWS_ACCESS_KEY_ID: 'any',
  AWS_SECRET_ACCESS_KEY: 'any',
  AWS_ENDPOINT_URL: endpoint,
  AWS_EC2_METADATA_DISABLED: 'true',
};
const tofu = (...args) => promisify(execFile)('tofu', args, { cwd: work, env });

/** Applies the table, after which a plan must have no change. */
async function apply(isProtected, replicaBlock) {
  await writeFile(
    join(work, 'main.tf'),
    `terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}
provider "aws" {
  region                  = "us-east-1"
  skip_metadata_api_check = true
  endpoints {
    dynamodb = "${endpoint}"
    sts      = "${endpoint}"
  }
}
resource "aws_dynamodb_table" "voyages" {
  name                        = "${TableName}"
  billing_mode                = "PAY_PER_REQUEST"
  hash_key                    = "ship"
  stream_enabled              = true
  stream_view_type            = "NEW_AND_OLD_IMAGES"
  deletion_protection_enabled = ${isProtected}
  tags                        = { team = "harbour" }
  attribute {
    name = "ship"
    type = "S"
  }
  ttl {
    attribute_name = "expires"
    enabled        = true
  }
  point_in_time_recovery { enabled = true }
  replica {
    region_name = "eu-west-1"
    ${replicaBlock}
  }
}
`,
  );
  if (!existsSync(join(work, '.terraform'))) await tofu('init');
  await tofu('apply', '-auto-approve');
  await tofu('plan', '-detailed-exitcode');
}

async function settingsOf(client) {
  const { Table } = await client.describeTable({ TableName });
  const { ContinuousBackupsDescription: backups } = await client.describeContinuousBackups({
    TableName,
  });
  const { Tags } = await client.listTagsOfResource({ ResourceArn: Table.TableArn });
  return [
    backups.PointInTimeRecoveryDescription.PointInTimeRecoveryStatus,
    Table.DeletionProtectionEnabled,
    Tags.length,
  ];
}

try {
  await writeFile(
    env.TF_CLI_CONFIG_FILE,
    `provider_installation {\n  filesystem_mirror { path = "${plugins}" }\n}\n`,
  );
  await apply(true, '');
  assert.deepEqual(await settingsOf(source), ['ENABLED', true, 1]);
  assert.deepEqual(await settingsOf(replica), ['DISABLED', false, 0]);
  const Item = { ship: { S: 'Fram' } };
  await replica.putItem({ TableName, Item });
  await cluster.replication.caughtUp();
  assert.deepEqual((await source.scan({ TableName, ConsistentRead: true })).Items, [Item]);

  await apply(false, 'point_in_time_recovery = true\n    propagate_tags = true');
  assert.deepEqual(await settingsOf(source), ['ENABLED', false, 1]);
  assert.deepEqual(await settingsOf(replica), ['ENABLED', false, 1]);

  await tofu('destroy', '-auto-approve');
  for (const client of [source, replica])
    assert.deepEqual((await client.listTables({})).TableNames, []);
} finally {
  await cluster.stop();
  await rm(work, { recursive: true, force: true });
}
