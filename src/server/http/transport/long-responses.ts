import { operationOf } from '../../../api/dynamodb/index.ts';

/**
 * Whether the response to a request may be long. A connection gets only one such response at a time: a client that sends many and reads
 * nothing would fill the memory before the first response is counted (H2). `target` is the header X-Amz-Target.
 */
export function mayAnswerLong(target: string | string[] | undefined): boolean {
  return typeof target === 'string' && operationOf(target).hasLongResponse;
}
