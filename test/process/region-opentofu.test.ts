import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { type SecuredRegion, securedPair } from './secured-regions.ts';

/** OpenTofu and terraform-provider-aws come from conda-forge, as for test/clients. */
const TOFU = spawnSync('which', ['tofu'], { encoding: 'utf8' }).stdout.trim();

const provider = ({ name, endpoint, root }: SecuredRegion, more = '') => `provider "aws" {
  ${more}
  region                  = "${name}"
  access_key              = "${root.accessKeyId}"
  secret_key              = "${root.secretAccessKey}"
  skip_metadata_api_check = true
  endpoints {
    dynamodb = "${endpoint}"
    kms      = "${endpoint}"
    sts      = "${endpoint}"
  }
}`;

const table = (name: string, more: string) => `resource "aws_dynamodb_table" "${name}" {
  name             = "${name}"
  billing_mode     = "PAY_PER_REQUEST"
  hash_key         = "id"
  stream_enabled   = true
  stream_view_type = "NEW_AND_OLD_IMAGES"
  tags             = { team = "harbour" }
  attribute {
    name = "id"
    type = "S"
  }
  ${more}
}`;

const REPLICA = `resource "aws_dynamodb_table_replica" "apart" {
  provider               = aws.europe
  global_table_arn       = aws_dynamodb_table.apart.arn
  point_in_time_recovery = true
  tags                   = { team = "europe" }
}`;

test('OpenTofu manages both kinds of replicas with the policy replicate', {
  timeout: 900_000,
}, async () => {
  expect(TOFU, 'tofu is in PATH').not.toBe('');
  const { us, eu, work } = await securedPair();
  const blocks = [
    'terraform {\n required_providers {\n aws = { source = "registry.terraform.io/hashicorp/aws" }\n }\n}',
    provider(us),
    provider(eu, 'alias = "europe"'),
    table('apart', 'lifecycle { ignore_changes = [replica] }'),
    REPLICA,
    table(
      'inline',
      'replica {\n region_name = "eu-west-1"\n point_in_time_recovery = true\n propagate_tags = true\n }',
    ),
  ];
  writeFileSync(join(work, 'main.tf'), blocks.join('\n'));
  writeFileSync(join(work, 'regions.crt'), us.files.ca + eu.files.ca);
  writeFileSync(
    join(work, 'tofurc'),
    `provider_installation {\n filesystem_mirror { path = "${join(dirname(TOFU), '../plugins')}" }\n}\n`,
  );
  // The shell sets AWS_ENDPOINT_URL, so that calls of any other service stay on loopback, too.
  const env = {
    TF_CLI_CONFIG_FILE: join(work, 'tofurc'),
    TF_CLI_ARGS: '-no-color',
    TF_INPUT: '0',
    CHECKPOINT_DISABLE: '1',
  };
  for (const command of ['init', 'apply -auto-approve', 'plan -detailed-exitcode'])
    await us.shell(`tofu ${command}`, us.root, env);
  expect(await eu.api().tableNames()).toEqual(['apart', 'inline']);
  await us.shell('tofu destroy -auto-approve', us.root, env);
  for (const region of [us, eu]) expect(await region.api().tableNames()).toEqual([]);
});
