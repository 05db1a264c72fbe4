import type { Command } from 'commander';
import { awsHost, dynamoDbRegionOf, isAwsRegion } from '../../platform/aws/index.ts';
import { addConnectionFlags, adminFor } from '../client/connection-flags.ts';

/** Whoever has set one of these may well mean that endpoint, and give `--region` only as for the AWS CLI. */
const ENDPOINT_VARIABLES = ['FLOTILLA_ENDPOINT', 'AWS_ENDPOINT_URL_DYNAMODB', 'AWS_ENDPOINT_URL'];

/** Adds the options of a command that calls only the DynamoDB API of a cluster. */
export function addApiFlags<C extends Command>(command: C): C {
  return addConnectionFlags(command).hook('preAction', () => checkAuthority(command));
}

/** Adds the options of a command that asks a cluster, or DynamoDB itself. */
export function addClusterOrAwsFlags<C extends Command>(command: C): C {
  return addConnectionFlags(command)
    .option(
      '--region <name>',
      'use DynamoDB in this region of AWS; with --endpoint, only sign for the region',
    )
    .hook('preAction', () => {
      chooseEndpoint(command);
      command.setOptionValue('admin', adminFor(command.opts()));
      checkAuthority(command);
    });
}

/** The variables FLOTILLA_… describe a cluster, so that they do not hold for DynamoDB. AWS_REGION never leads there. */
function chooseEndpoint(command: Command): void {
  const isFlag = (name: string) => command.getOptionValueSource(name) === 'cli';
  const { region } = command.opts<{ region?: string }>();
  if (region !== undefined) {
    if (!(isFlag('endpoint') ? /^[\w-]+$/.test(region) : isAwsRegion(region)))
      command.error('error: --region must be like eu-north-1. For a cluster, use --endpoint.');
    if (!isFlag('endpoint')) command.setOptionValue('endpoint', endpointOfRegion(command, region));
  }
  if (dynamoDbRegionOf(command.getOptionValue('endpoint')) === undefined) return;
  if (isFlag('masterKey')) command.error('error: --master-key is for a cluster, not for DynamoDB.');
  if (!isFlag('tlsCa')) command.setOptionValue('tlsCa', undefined);
}

function endpointOfRegion(command: Command, region: string): string {
  const endpoint = `https://${awsHost('dynamodb', region)}`;
  const variable = ENDPOINT_VARIABLES.find((name) => {
    const url = process.env[name];
    return url && !(URL.canParse(url) && dynamoDbRegionOf(url) === region);
  });
  if (variable === undefined) return endpoint;
  return command.error(
    `error: --region is ambiguous, since ${variable} is set. Add --endpoint "$${variable}" for that endpoint, or --endpoint ${endpoint} for DynamoDB in AWS.`,
  );
}

/** Whoever names a CA expects TLS. One in the environment may be meant for other commands. */
function checkAuthority(command: Command): void {
  const isPlain = String(command.getOptionValue('endpoint')).startsWith('http:');
  if (isPlain && command.getOptionValueSource('tlsCa') === 'cli')
    command.error('error: --tls-ca has no effect, since the endpoint does not begin with https.');
}
