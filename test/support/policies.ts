import type { Caller } from '../../src/api/policy/index.ts';

export const arn = (table: string) => `arn:aws:dynamodb:local:000000000000:table/${table}`;

export const policy = (...Statement: readonly object[]) =>
  JSON.stringify({ Version: '2012-10-17', Statement });

/** `actions` are those of DynamoDB, separated by spaces. Without a table, the resource is `*`. */
export function allow(actions: string, table?: string, Condition?: object) {
  const Action = actions.split(' ').map((action) => `dynamodb:${action}`);
  return { Effect: 'Allow', Action, Resource: table === undefined ? '*' : arn(table), Condition };
}

export const deny: typeof allow = (...args) => ({ ...allow(...args), Effect: 'Deny' });

export const EVERYTHING = { Effect: 'Allow', Action: '*', Resource: '*' };

export const variable = (name: string) => `\${${name}}`;

export function callerWith(name: string, ...statements: readonly object[]): Caller {
  return { name, keyId: `KEY-${name}`, policies: [policy(...statements)], rate: undefined };
}
