import { exchange } from '../../platform/exchange/index.ts';
import { tryParseJson } from '../client/index.ts';
import type { Handler } from './invoke.ts';

/** The emulator reports a timeout by nothing but this text. */
const EMULATOR_TIMEOUT = /^Task timed out after [\d.]+ seconds/;
/** The longest timeout of a function in Lambda. */
const FUNCTION_MS_MAX = 900_000;

/** Posts a document as JSON, and resolves with the JSON of the response, if it has any. Rejects unless the status is 2xx. */
export async function post(
  url: URL,
  document: object,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<unknown> {
  const { status, headers, body } = await exchange({
    method: 'POST',
    url,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(document),
    timeoutMs,
    signal,
    agent: false,
  });
  if (status < 200 || status > 299) throw new Error(`${url.origin} answered ${status}`);
  const text = new TextDecoder().decode(body);
  const result = tryParseJson(text);
  const failure = failureIn(text, result, headers['x-amz-function-error']);
  if (failure === undefined) return result;
  throw new Error(`${url.origin} reported ${JSON.stringify(failure)}`);
}

/** Lambda's Invoke reports an error of the function with the status 200 and a header. The emulator leaves out the header. */
function failureIn(text: string, result: unknown, header: unknown): unknown {
  const timeout = EMULATOR_TIMEOUT.exec(text)?.[0];
  const { errorType, errorMessage, stackTrace } = Object(result) as Record<string, unknown>;
  // An exception of Java may have no message.
  const isError =
    errorType !== undefined && (errorMessage !== undefined || Array.isArray(stackTrace));
  return header !== undefined || isError ? (errorMessage ?? errorType ?? header) : timeout;
}

/** Whether this is the address of AWS's Runtime Interface Emulator, which crashes if it gets a call during another one. */
export function isEmulator(url: URL): boolean {
  return url.pathname === '/2015-03-31/functions/function/invocations';
}

/**
 * A handler that posts each event to a URL. With `isExclusive`, the server gets no call while it works on one that has timed out here. The
 * signal ends the wait for such a call.
 */
export function urlHandler(url: URL, isExclusive: boolean, signal: AbortSignal): Handler {
  if (!isExclusive)
    return async (event, context) => post(url, event, context.getRemainingTimeInMillis());
  let last: Promise<unknown> = Promise.resolve();
  return async (event, context) => {
    const call = () => {
      const remainingMs = context.getRemainingTimeInMillis();
      if (remainingMs === 0) throw new Error(`${url.origin} was busy with an earlier call`);
      return post(url, event, remainingMs + FUNCTION_MS_MAX, signal);
    };
    last = last.then(call, call);
    return last;
  };
}
