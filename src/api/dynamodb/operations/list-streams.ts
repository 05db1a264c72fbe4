import { optional, structure } from '../decode/collections.ts';
import { integer, string } from '../decode/shape.ts';
import { isTableName } from '../decode/table-name.ts';
import { jsonBytes } from '../encode/body.ts';
import { validationError } from '../errors.ts';
import { operation } from '../request/operation.ts';
import { partsOfArn, streamArn, streamLabel } from '../stream-names.ts';
import { newestStreams } from '../streams/find.ts';

const STREAMS_MAX = 100;

const input = structure('ListStreamsInput', {
  TableName: optional(string()),
  Limit: optional(integer({ min: 1, max: STREAMS_MAX })),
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
  const page = found.slice(0, limit).map(({ stream }) => ({
    StreamArn: streamArn(call.arnScope, stream),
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
