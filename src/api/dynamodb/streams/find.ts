import { firstNotBelow } from '../../../base/collections/index.ts';
import { recordWith, type SegmentRecord, type Stream } from '../../../state/controller/index.ts';
import { authorizeStream, type ProtectedTable } from '../access/authorize.ts';
import type { Call } from '../call.ts';
import { ApiError, validationError } from '../errors.ts';
import { failureError } from '../plan/table.ts';
import { partsOfArn, shardIdOf, streamLabel } from '../stream-names.ts';

/** The streams as of a moment not before the call. */
export async function newestStreams({ database, trace }: Call): Promise<readonly Stream[]> {
  const asked = database.streams.newest();
  const streams = await (trace?.during('controller', asked) ?? asked);
  if ('kind' in streams) throw failureError(streams);
  return streams;
}

/** Finds the stream in the newest map, and authorizes the operation. Throws AccessDeniedException or ResourceNotFoundException. */
export async function describedStream(call: Call, arn: string): Promise<Stream> {
  return authorizedStream(call, arn, streamIn(await newestStreams(call), arn));
}

/**
 * Finds a stream and one of its segments, which is undefined if the stream has none that fits. The controller is asked only if the
 * map of this node lacks them. With `id`, the stream is found without a search.
 */
export async function findSegment(
  call: Call,
  { arn, id }: { readonly arn: string; readonly id?: number },
  segmentIn: (stream: Stream) => SegmentRecord | undefined,
): Promise<{ readonly stream: Stream; readonly segment: SegmentRecord | undefined }> {
  const among = (streams: readonly Stream[]) =>
    streamIn(id === undefined ? streams : [recordWith(streams, id) ?? []].flat(), arn);
  const known = among(call.database.streams.known());
  const stream = authorizedStream(
    call,
    arn,
    known && segmentIn(known) ? known : among(await newestStreams(call)),
  );
  return { stream, segment: segmentIn(stream) };
}

/** The position of the first of these segments whose ShardId sorts after the text. ShardIds are in the order of the segments. */
export function positionAfter(segments: readonly SegmentRecord[], shardId: string): number {
  return firstNotBelow(segments, (one) => shardIdOf(one) <= shardId);
}

export function segmentNamed({ segments }: Stream, shardId: string): SegmentRecord | undefined {
  const found = segments[positionAfter(segments, shardId) - 1];
  return found && shardIdOf(found) === shardId ? found : undefined;
}

function streamIn(streams: readonly Stream[], arn: string): Stream | undefined {
  const parts = partsOfArn(arn);
  return streams.find(
    (stream) => stream.tableName === parts?.tableName && streamLabel(stream) === parts.label,
  );
}

/** Only a caller who might read a stream of this name learns that it does not exist. */
function authorizedStream(call: Call, arn: string, stream: Stream | undefined): Stream {
  const { tableName: name = '', label = '' } = partsOfArn(arn) ?? {};
  authorizeStream(call, stream ? guardOf(call, stream) : { name, tags: [] }, label, stream?.policy);
  if (stream) return stream;
  if (name === '') throw validationError('Invalid StreamArn');
  const which =
    call.operation === 'GetShardIterator' ? 'Stream does not exist' : `Stream: ${arn} not found`;
  throw new ApiError('ResourceNotFoundException', `Requested resource not found: ${which}`);
}

/** The table of the stream, or what is left of it. */
export function guardOf({ database }: Call, stream: Stream): ProtectedTable {
  return (
    database.streams.tableOf(stream)?.spec ?? { name: stream.tableName, tags: [], ...stream.guard }
  );
}

export function trimmedError(advice = ''): ApiError {
  return new ApiError(
    'TrimmedDataAccessException',
    `The operation attempted to read past the oldest stream record in a shard.${advice}`,
  );
}
