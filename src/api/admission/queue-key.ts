import { crc32c, utf8, utf8TextIn } from '../../base/bytes/index.ts';

/** Tables share this many queues by their hash, since a client can make up any number of names. */
const TABLE_QUEUES = 256;
/** SDKs write the parameters in the order of their model, of the alphabet or of the application. The table is then near one end. */
const END_BYTES = 512;
/** The member that names a table, or the ARN of a table or stream, with which an iterator begins too. */
const NAMED =
  /"(?:(?:TableName|ShardIterator|StreamArn)"\s*:|RequestItems"\s*:\s*\{)\s*"(?:arn:[^"/]*\/)?([\w.-]*)/;
/** The table of a statement of PartiQL, whose line breaks and quotes are escaped. */
const IN_STATEMENT = /(?:\b|\\[nrt])(?:FROM|INTO|UPDATE)(?:\s|\\[nrt"]|\\u0022)+([\w.-]+)/i;

/**
 * The queue of its lane in which a request waits. The table is only guessed, since the body is neither parsed nor authenticated yet. A wrong
 * guess changes nothing but the order of requests. Retries have queues of their own, since they may not wait as long as a burst.
 */
export function queueKeyOf(body: Uint8Array, mayBeRetry: boolean): number {
  return (crc32c(utf8(tableNameIn(body) ?? '')) % TABLE_QUEUES) + (mayBeRetry ? TABLE_QUEUES : 0);
}

export function tableNameIn(body: Uint8Array): string | undefined {
  const { length } = body;
  const head = utf8TextIn(body, 0, Math.min(length, END_BYTES));
  const end = () => utf8TextIn(body, Math.max(0, length - END_BYTES), length);
  const found = NAMED.exec(head) ?? NAMED.exec(end()) ?? inStatement(head) ?? inStatement(end());
  return found?.[1];
}

/** The same number for both queues of a table. */
export function tableKeyOfQueue(queue: number): number {
  return queue % TABLE_QUEUES;
}

/** The parameters of a statement may come before it, and hold any text. */
function inStatement(text: string): RegExpExecArray | null {
  return IN_STATEMENT.exec(text.slice(Math.max(0, text.indexOf('"Statement"'))));
}
