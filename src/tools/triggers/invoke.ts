import { randomUUID } from 'node:crypto';
import { performance } from '../../platform/timers/index.ts';
import type { StreamEvent, TriggerContext, TriggerOptions } from '../../public-types.ts';

export type Handler = TriggerOptions['handler'];

/** The context of one call, which has so much time from now on. */
export function contextOf(name: string, timeoutMs: number): TriggerContext {
  const deadline = performance.now() + timeoutMs;
  return {
    awsRequestId: randomUUID(),
    functionName: name,
    functionVersion: '$LATEST',
    invokedFunctionArn: `arn:aws:lambda:local:000000000000:function:${name}`,
    memoryLimitInMB: '128',
    logGroupName: `/aws/lambda/${name}`,
    logStreamName: 'local',
    callbackWaitsForEmptyEventLoop: false,
    getRemainingTimeInMillis: () => Math.max(0, Math.floor(deadline - performance.now())),
  };
}

/** Resolves with the result of a handler. One that has three parameters and returns no promise gives it to its callback. */
export function invoke(
  handler: Handler,
  event: StreamEvent,
  context: TriggerContext,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const returned = handler(event, context, (error, result) =>
      error ? reject(error) : resolve(result),
    );
    const isPromise = typeof (returned as Promise<unknown> | undefined)?.then === 'function';
    if (isPromise || handler.length < 3) Promise.resolve(returned).then(resolve, reject);
  });
}
