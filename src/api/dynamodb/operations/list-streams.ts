import { optional, structure } from '../decode/collections.ts';
import { integer, string } from '../decode/shape.ts';
import { isTableName } from '../decode/table-name.ts';
import { jsonBytes } from '../encode/body.ts';
import { validationError } from '../errors.ts';
import { newestStreams } from '../streams/find.ts';
import { partsOfArn, streamArn, streamLabel } from '../streams/names.ts';
import { operation } from './operation.ts';

const STREAMS_MAX = 100;

const input = structure('ListStreamsInput', {
  TableName: optional(string()),
  // DynamoDB refuses more than 100. Refusing it here would break programs, and gain nothing.
  Limit: optional(integer({ min: 1 })),
  ExclusiveStartStreamArn: optional(string({ min: 37, max: 1024 })),
});

/** Streams are listed by the names of their tables, and those of one table from the newest to the oldest. */
export const listStreams = operation('ListStreams', input, async (parameters, call) => {
  const {
    TableName: name,
    ExclusiveStartStreamArn: start,
    Limit: limit = STREAMS_MAX,
  } = parameters;
  if (name !== undefined && !isTableName(name))
    throw validationError(
      'TableName must be at least 3 characters long and at most 255 characters long',
    );
  const after = start === undefined ? { tableName: '', label: '' } : partsOfArn(start);
  if (!after) throw validationError('Invalid StreamArn');
  const found = (await newestStreams(call))
    .filter(({ tableName }) => name === undefined || tableName === name)
    .map((stream) => ({ stream, tableName: stream.tableName, label: streamLabel(stream) }))
    .filter((one) => isBefore(after, one))
    .sort((a, b) => (isBefore(a, b) ? -1 : 1));
  const page = found.slice(0, Math.min(limit, STREAMS_MAX)).map(({ stream }) => ({
    StreamArn: streamArn(call.place, stream),
    TableName: stream.tableName,
    StreamLabel: streamLabel(stream),
  }));
  return jsonBytes({
    Streams: page,
    LastEvaluatedStreamArn: found.length > page.length ? page.at(-1)?.StreamArn : undefined,
  });
});

type Position = NonNullable<ReturnType<typeof partsOfArn>>;

function isBefore(a: Position, b: Position): boolean {
  return a.tableName === b.tableName ? a.label > b.label : a.tableName < b.tableName;
}
