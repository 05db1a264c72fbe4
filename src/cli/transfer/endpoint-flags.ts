import type { Command } from 'commander';
import { awsHost, dynamoDbRegionOf, isAwsRegion } from '../../platform/aws/index.ts';
import { asking } from '../arguments.ts';

/** Adds the options of a command that asks a cluster, or DynamoDB itself. */
export function askingAnywhere<C extends Command>(command: C): C {
  return asking(command)
    .option(
      '--region <name>',
      'use DynamoDB in this region of AWS; with --endpoint, only sign for the region',
    )
    .hook('preAction', () => chooseEndpoint(command));
}

/** The variables FLOTILLA_… describe a cluster, so that they do not hold for DynamoDB. AWS_REGION never leads there. */
function chooseEndpoint(command: Command): void {
  const isFlag = (name: string) => command.getOptionValueSource(name) === 'cli';
  const { region } = command.opts<{ region?: string }>();
  if (region !== undefined) {
    if (!(isFlag('endpoint') ? /^[\w-]+$/.test(region) : isAwsRegion(region)))
      command.error('error: --region must be like eu-north-1. For a cluster, use --endpoint.');
    if (!isFlag('endpoint'))
      command.setOptionValue('endpoint', `https://${awsHost('dynamodb', region)}`);
  }
  if (dynamoDbRegionOf(command.getOptionValue('endpoint')) === undefined) return;
  if (isFlag('masterKey')) command.error('error: --master-key is for a cluster, not for DynamoDB.');
  if (!isFlag('tlsCa')) command.setOptionValue('tlsCa', undefined);
}
