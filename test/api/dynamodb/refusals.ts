import { beforeEach, expect, test } from 'vitest';
import { type Json, S, TestApi } from './helpers.ts';

// For tables of requests that DynamoDB refuses, and of what it says of them.

/** What the three writes of single items put before whatever is found without the table. */
export const ONE = '1 validation error detected: ';
export const INVALID = 'One or more parameter values were invalid: ';

export const SHORT = 'have length greater than or equal to 3';
export const LONG = 'have length less than or equal to 255';
export const PATTERN = 'satisfy regular expression pattern: [a-zA-Z0-9_.-]+';
export const RETURN_VALUES =
  'satisfy enum value set: [ALL_NEW, UPDATED_OLD, ALL_OLD, NONE, UPDATED_NEW]';
export const CAPACITY = 'satisfy enum value set: [INDEXES, TOTAL, NONE]';
export const METRICS = 'satisfy enum value set: [SIZE, NONE]';
export const FAILURE = 'satisfy enum value set: [ALL_OLD, NONE]';
export const OPERATOR = 'satisfy enum value set: [OR, AND]';

export const KEY = { pk: S('a') };

export function member(value: string, at: string, rule: string): string {
  return `Value '${value}' at '${at}' failed to satisfy constraint: Member must ${rule}`;
}

/** A request with an item, or with its key. */
export function put(more: Json): Json {
  return { Item: KEY, ...more };
}

export function at(more: Json): Json {
  return { Key: KEY, ...more };
}

/** With a table `tab`, which has a partition key alone, and `pairs`. */
async function newApi(): Promise<TestApi> {
  const api = new TestApi();
  await api.table('tab', 'pk:S');
  await api.table('pairs', 'pk:S sk:N');
  return api;
}

/** A new one for each test of the file. */
export function apiOfEachTest(): () => TestApi {
  let api: TestApi;
  beforeEach(async () => {
    api = await newApi();
  });
  return () => api;
}

export type Row = readonly [operation: string, body: Json, message: string];

/** A test for each request; unless it says another one, it is for the table `tab`. */
export function refused(rows: readonly Row[]): void {
  test.each(rows)('%s %j', async (operation, body, message) => {
    const api = await newApi();
    expect(await api.invalid(operation, { TableName: 'tab', ...body })).toBe(message);
  });
}
