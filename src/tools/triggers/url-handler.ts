import { exchange } from '../../platform/exchange/index.ts';
import { jsonIn } from '../client/index.ts';
import type { Handler } from './invoke.ts';

/** Posts a document as JSON, and resolves with the JSON of the response, if it has any. Rejects unless the status is 2xx. */
export async function post(url: URL, document: object, timeoutMs: number): Promise<unknown> {
  const { status, headers, body } = await exchange({
    method: 'POST',
    url,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(document),
    timeoutMs,
    agent: false,
  });
  if (status < 200 || status > 299) throw new Error(`${url.origin} answered ${status}`);
  const result = jsonIn(new TextDecoder().decode(body));
  // Lambda's Invoke and its emulators report an error of the function with the status 200.
  const { errorType, errorMessage } = Object(result) as Record<string, unknown>;
  const failure =
    headers['x-amz-function-error'] ?? (errorMessage === undefined ? undefined : errorType);
  if (failure === undefined) return result;
  throw new Error(`${url.origin} reported ${JSON.stringify(errorMessage ?? failure)}`);
}

/** A handler that posts each event to a URL. */
export function urlHandler(url: URL): Handler {
  return (event, context) => post(url, event, context.getRemainingTimeInMillis());
}
