import type { Command } from 'commander';
import { jsonObject } from '../options/arguments.ts';
import { valueMap } from '../options/values.ts';

export interface FilterFlags {
  readonly key?: string;
  readonly filter?: string;
  readonly names?: object;
  readonly values?: object;
}

/** Adds the options that choose among items, or among the changes of a period. */
export function addFilterFlags<C extends Command>(command: C): C {
  return command
    .option('--key <expression>', 'only the items that meet this key condition, as in a Query')
    .option(
      '--filter <expression>',
      'only the items that meet this condition; with --from, as their changes have left or deleted them',
    )
    .option('--names <json>', 'names in these expressions: {"#s": "status"}', jsonObject)
    .option(
      '--values <json>',
      'values in these expressions: {":s": "closed"} or {":s": {"S": "closed"}}',
      valueMap,
    );
}

/** The `FilterSpecification`, which the cluster checks. Undefined without any of the options. */
export function filterOf({ key, filter, names, values }: FilterFlags) {
  if ((key ?? filter ?? names ?? values) === undefined) return undefined;
  return {
    KeyConditionExpression: key,
    FilterExpression: filter,
    ExpressionAttributeNames: names,
    ExpressionAttributeValues: values,
  };
}
