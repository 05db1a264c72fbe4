/** Sends single requests to the API, where the time of a request is not measured exactly. */
import http from 'node:http';
import https from 'node:https';
import { json } from 'node:stream/consumers';
import { signedHeaders } from '../../src/platform/sigv4/index.ts';
import { Access } from './clients/access.ts';

let access = new Access();

/** From now on, the requests of this file are signed and sent as those of this cluster's clients. A run has only one stage. */
export function askWith(ofCluster: Access): void {
  access = ofCluster;
}

export interface Answer {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
}

/** Rejects if there is no response. */
export async function ask(port: number, operation: string, content: unknown): Promise<Answer> {
  const { ca, credentials } = access;
  const url = new URL(access.endpointOf(port));
  const [method, body] = ['POST', JSON.stringify(content)];
  const given = {
    'content-type': 'application/x-amz-json-1.0',
    'x-amz-target': `DynamoDB_20120810.${operation}`,
  };
  const headers = signedHeaders({ method, url, headers: given, body }, credentials, Date.now());
  const answer = await new Promise<http.IncomingMessage>((resolve, reject) => {
    (ca === undefined ? http : https)
      .request(url, { method, headers, ca }, resolve)
      .on('error', reject)
      .end(body);
  });
  return { status: answer.statusCode ?? 0, body: (await json(answer)) as Answer['body'] };
}

/** Reads a whole table through one node with consistent reads, and returns the number of items. */
export async function scanAll(port: number, table: string): Promise<number> {
  let count = 0;
  let start: unknown;
  do {
    const { status, body } = await ask(port, 'Scan', {
      TableName: table,
      ConsistentRead: true,
      ...(start === undefined ? {} : { ExclusiveStartKey: start }),
    });
    if (status !== 200) throw new Error(`a scan was answered ${status}: ${JSON.stringify(body)}`);
    count += body['Count'] as number;
    start = body['LastEvaluatedKey'];
  } while (start !== undefined);
  return count;
}
