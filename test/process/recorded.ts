import { type Ask, StreamFollower, type StreamRecord } from '../../src/sim/index.ts';
import { type ClusterNode, call, until } from './processes.ts';

// What real nodes record about the changes of a table: its stream and its archive.

export function endpointOf({ httpPort }: ClusterNode): string {
  return `http://127.0.0.1:${httpPort}`;
}

/** Requests for a follower of a stream. A node that is down or overloaded gives no response. */
export function askingOf(node: ClusterNode): Ask {
  return async (operation, parameters) => {
    const answer = await call(node.httpPort, operation, parameters).catch(() => undefined);
    if (!answer || answer.status >= 500) return undefined;
    const error = `${answer.body['__type']}`.split('#').at(-1);
    if (answer.status === 200) return answer.body;
    return error === 'ThrottlingException' ? undefined : error;
  };
}

/** All records of a stream that nobody writes to. */
export async function recordsOf(node: ClusterNode, arn: string): Promise<StreamRecord[]> {
  const records: StreamRecord[] = [];
  const follower = new StreamFollower(arn, (record) => records.push(record));
  await until('the stream has been read', () => follower.round(askingOf(node)));
  return records;
}

/** Waits until the archive of a table has reached a time, in milliseconds since 1970. */
export function untilRestorable(node: ClusterNode, TableName: string, time: number): Promise<void> {
  return until(`the archive of ${TableName} has reached ${time}`, async () => {
    const { body } = await call(node.httpPort, 'DescribeContinuousBackups', { TableName });
    const latest = /"LatestRestorableDateTime":([\d.e+]+)/.exec(JSON.stringify(body))?.[1];
    return 1000 * Number(latest) >= time;
  });
}
