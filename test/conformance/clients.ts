import { randomUUID } from 'node:crypto';
import http from 'node:http';
import * as sdk from '@aws-sdk/client-dynamodb';
import type { Json } from './case.ts';
import type { Answer, Send } from './runner.ts';
import { STREAM_OPERATIONS } from './streams.ts';

/** A way for the runner to one node. */
export interface Client {
  readonly send: Send;
  close(): void;
}

const ATTEMPTS = 20;
const RETRIED = ['ThrottlingException', 'InternalServerError'];

/** Sends JSON over HTTP, and sends it again with the same id when the server says so, as SDKs do. */
export function httpClient(endpoint: string): Client {
  const agent = new http.Agent({ keepAlive: true });
  const send: Send = async (operation, request) => {
    const body = typeof request === 'string' ? request : JSON.stringify(request);
    const id = randomUUID();
    for (let attempt = 1; ; attempt++) {
      const answer = await post(agent, endpoint, operation, body, id, attempt);
      if (answer.kind === 'answer' || !RETRIED.includes(answer.name) || attempt === ATTEMPTS) {
        return { ...answer, isRepeated: attempt > 1 };
      }
    }
  };
  return { send, close: () => agent.destroy() };
}

function post(
  agent: http.Agent,
  endpoint: string,
  operation: string,
  body: string,
  id: string,
  attempt: number,
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const request = http.request(endpoint, {
      method: 'POST',
      agent,
      headers: {
        'content-type': 'application/x-amz-json-1.0',
        'x-amz-target': `DynamoDB${STREAM_OPERATIONS.includes(operation) ? 'Streams' : ''}_20120810.${operation}`,
        'amz-sdk-invocation-id': id,
        'amz-sdk-request': `attempt=${attempt}; max=${ATTEMPTS}`,
        authorization: 'AWS4-HMAC-SHA256 Credential=test/20260101/local/dynamodb/aws4_request',
        'content-length': Buffer.byteLength(body),
      },
    });
    request.on('error', reject);
    request.on('response', (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('error', reject);
      response.on('end', () => {
        // Some operations answer with an empty body.
        const json = JSON.parse(Buffer.concat(chunks).toString() || '{}') as Json;
        resolve(response.statusCode === 200 ? { kind: 'answer', body: json } : errorOf(json));
      });
    });
    request.end(body);
  });
}

function errorOf(json: Json): Answer {
  const name = String(json['__type']).split('#')[1] ?? '';
  return { kind: 'error', name, message: String(json['message'] ?? json['Message']) };
}

type Command = ConstructorParameters<typeof sdk.ListTablesCommand>;
type CommandClass = new (...input: Command) => sdk.ListTablesCommand;

/** Sends commands of the AWS SDK for JavaScript. */
export function sdkClient(endpoint: string): Client {
  const client = new sdk.DynamoDBClient({
    endpoint,
    region: 'local',
    credentials: { accessKeyId: 'any', secretAccessKey: 'any' },
    maxAttempts: ATTEMPTS,
  });
  const send: Send = async (operation, request) => {
    // The commands of all operations have one form, which only their types tell apart.
    const Operation = (sdk as unknown as Record<string, CommandClass>)[`${operation}Command`];
    if (!Operation || typeof request === 'string') throw new Error(`no command for ${operation}`);
    try {
      const { $metadata, ...output } = await client.send(new Operation(toSdk(request) as object));
      return { kind: 'answer', body: fromSdk(output) as Json, ...repeatsOf($metadata) };
    } catch (error) {
      if (!(error instanceof sdk.DynamoDBServiceException)) throw error;
      const { name, message, $metadata } = error;
      return { kind: 'error', name, message, ...repeatsOf($metadata) };
    }
  };
  return { send, close: () => client.destroy() };
}

function repeatsOf({
  attempts = 1,
}: sdk.ServiceOutputTypes['$metadata']): Pick<Answer, 'isRepeated'> {
  return { isRepeated: attempts > 1 };
}

/** Binary values are bytes for the SDK. */
function toSdk(json: unknown, type = ''): unknown {
  if (typeof json === 'string') return type.startsWith('B') ? Buffer.from(json, 'base64') : json;
  if (Array.isArray(json)) return json.map((one) => toSdk(one, type));
  if (typeof json !== 'object' || json === null) return json;
  const isValue = Object.keys(json).length === 1 && ('B' in json || 'BS' in json);
  const members = Object.entries(json);
  return Object.fromEntries(members.map(([name, one]) => [name, toSdk(one, isValue ? name : '')]));
}

function fromSdk(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64');
  if (value instanceof Date) return value.getTime() / 1000;
  if (Array.isArray(value)) return value.map(fromSdk);
  if (typeof value !== 'object' || value === null) return value;
  const members = Object.entries(value).filter(([, one]) => one !== undefined);
  return Object.fromEntries(members.map(([name, one]) => [name, fromSdk(one)]));
}
