import { appendFileSync, existsSync } from 'node:fs';
import { appendFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { setTimeout } from '../../platform/timers/index.ts';
import type { Trigger, TriggerOptions } from '../../public-types.ts';
import {
  caEnvironment,
  checkTriggerOptions,
  compileFilters,
  HandlerPool,
  isEmulator,
  LOAD_MS,
  lambdaVariables,
  partsAt,
  patternsIn,
  post,
  startTriggerWith,
  TIMEOUT_MS,
  urlHandler,
} from '../../tools/triggers/index.ts';
import type { ConnectionFlags } from '../client/connection-flags.ts';
import { credentialsOf, shareSignIn } from '../client/credentials.ts';
import { readJsonText, readText } from '../options/user-files.ts';
import { fail, notice, orFail } from '../output/fail.ts';
import { printData } from '../output/print.ts';
import type { StackFlags } from './stack-trigger.ts';

const DESTINATION_TIMEOUT_MS = 30_000;
/** Signals within this time count as one. Wrappers such as `timeout` and `npx` pass on a signal that the whole process group gets, too. */
const SAME_SIGNAL_MS = 2_000;

interface ReadingFlags extends ConnectionFlags {
  readonly region?: string;
  readonly from?: TriggerOptions['from'];
  readonly filter?: readonly string[];
  readonly filterFile?: readonly string[];
}

interface TriggerFlags extends ReadingFlags, StackFlags {
  readonly template?: string;
  readonly handler?: string;
  readonly export: string;
  readonly url?: URL;
  readonly batchSize?: number;
  readonly batchWindow?: number;
  readonly timeout?: number;
  readonly concurrency?: number;
  readonly maxRetries?: number;
  readonly maxRecordAge?: number;
  readonly bisect?: boolean;
  readonly onFailure?: string;
}

export async function tail(
  table: string,
  flags: ReadingFlags & { readonly follow: boolean },
): Promise<void> {
  const { follow, from = follow ? 'latest' : 'oldest' } = flags;
  if (!follow && from === 'latest')
    fail('--from latest with --no-follow would print nothing: leave out one of them');
  let [hasLost, hasEnded] = [false, false];
  const options: TriggerOptions = {
    ...(await readingOptions(table, flags)),
    from,
    batchSize: 1_000,
    // A reader of the output, such as a pager, may wait for hours.
    timeoutMs: TIMEOUT_MS.max,
    handler({ Records }) {
      const lines = Records.map((record) => `${JSON.stringify(record)}\n`).join('');
      return printData(lines);
    },
  };
  const onLoss = () => {
    hasLost = true;
  };
  const onStreamEnd = () => {
    if (!hasEnded && follow)
      notice(`the stream of ${table} was disabled, or its table was deleted`);
    hasEnded = true;
  };
  const running = await start(options, { onLoss, onStreamEnd });
  if (flags.follow) notice(`following the changes of ${table}`);
  await (flags.follow ? whenInterrupted() : running.caughtUp());
  await running.stop();
  if (hasLost) fail('the output lacks records that were deleted before they were read');
  if (hasEnded && follow)
    fail(
      'the stream has ended meanwhile, so the output may lack changes, or have those of another table',
    );
}

export async function trigger(table: string | undefined, flags: TriggerFlags): Promise<void> {
  const { template } = flags;
  if (template !== undefined) {
    if (table !== undefined) fail('--template names the tables itself: leave out the table');
    const { startStack } = await import('./stack-trigger.ts');
    const stack = await startStack(template, flags, destinationAt(flags.onFailure));
    await whenInterrupted();
    return stack.stop();
  }
  if (table === undefined) fail('name a table, or a template with --template');
  if (flags.stack ?? flags.parameters ?? flags.functions ?? flags.functionUrls)
    fail('--stack, --parameters, --functions and --function-urls need --template');
  const { url, handler: file, checkpointTable, batchSize, maxRetries, bisect } = flags;
  if (!url && file === undefined) fail('name the handler with --handler FILE or --url URL');
  // No name can be derived: two services may both have a `handler.mjs`, and each would then get only a part of the records.
  const { name = fail('add --name with a name that no other consumer of the table has') } = flags;
  const reading = await readingOptions(table, flags);
  shareSignIn(reading.credentials);
  const onFailure = destinationOf(flags);
  const { timeout = TIMEOUT_MS.fallback } = flags;
  const { concurrency = url && isEmulator(url) ? 1 : undefined } = flags;
  const pool = file === undefined ? undefined : await startPool(file, name, flags, timeout);
  const stopped = new AbortController();
  const handler = url
    ? urlHandler(url, isEmulator(url) && concurrency === 1, stopped.signal)
    : (pool as HandlerPool).call.bind(pool);
  const running = await start({
    ...reading,
    handler,
    name,
    checkpointTable,
    batchSize,
    batchWindowMs: flags.batchWindow,
    // The pool ends a call at its timeout, but may have to start a process first.
    timeoutMs: pool ? Math.min(timeout + LOAD_MS, TIMEOUT_MS.max) : timeout,
    concurrency,
    maxRetries,
    maxRecordAgeMs: flags.maxRecordAge,
    bisect,
    onFailure,
  });
  const signalled = whenInterrupted();
  notice(`the trigger ${name} follows the changes of ${table}`);
  await signalled;
  await running.stop();
  stopped.abort();
  pool?.close();
}

async function readingOptions(
  table: string,
  flags: ReadingFlags,
): Promise<Omit<TriggerOptions, 'handler'>> {
  const { endpoint, masterKey, tlsCa, region, from, filter = [], filterFile = [] } = flags;
  const filters = [...filter, ...filterFile.flatMap(filtersIn)];
  // The environment may name a CA for other endpoints.
  const ca = tlsCa !== undefined && endpoint.startsWith('https:') ? readText(tlsCa) : undefined;
  return {
    endpoint,
    credentials: await credentialsOf(masterKey, { endpoint, ca }),
    ca,
    region,
    table,
    from,
    filters,
    notice,
  };
}

function filtersIn(file: string): (object | string)[] {
  const patterns = patternsIn(JSON.parse(readJsonText(file)));
  if (patterns.length === 0) fail(`${file} has no pattern`);
  orFail(() => compileFilters(patterns), `${file}: `);
  return patterns;
}

async function startPool(
  path: string,
  triggerName: string,
  { endpoint, tlsCa, region = 'local', export: name }: TriggerFlags,
  timeoutMs: number,
): Promise<HandlerPool> {
  const file = resolve(path);
  if (!existsSync(file)) fail(`there is no file ${file}`);
  // A client that the handler makes without options then talks to this cluster, and not to AWS.
  const environment = {
    AWS_REGION: region,
    AWS_ENDPOINT_URL_DYNAMODB: endpoint,
    AWS_ENDPOINT_URL_DYNAMODB_STREAMS: endpoint,
    ...lambdaVariables(triggerName),
    ...process.env,
    ...caEnvironment(endpoint.startsWith('https:') ? tlsCa : undefined, process.env),
  };
  const pool = new HandlerPool({ file, name, environment, timeoutMs });
  await pool.start().catch((error: Error) => fail(error.message));
  return pool;
}

function destinationOf({
  onFailure: place,
  maxRetries,
  maxRecordAge,
}: TriggerFlags): TriggerOptions['onFailure'] {
  if (place !== undefined && maxRetries === undefined && maxRecordAge === undefined)
    fail(
      '--on-failure needs --max-retries or --max-record-age, since no record is given up otherwise',
    );
  return destinationAt(place);
}

function destinationAt(place: string | undefined): TriggerOptions['onFailure'] {
  if (place === undefined) return undefined;
  if (/^https?:\/\//.test(place)) {
    if (!URL.canParse(place)) fail('--on-failure has no valid URL');
    return (failure) => post(new URL(place), failure, DESTINATION_TIMEOUT_MS);
  }
  // The file has the contents of items.
  const options = { mode: 0o600, flush: true };
  orFail(() => appendFileSync(place, '', options), `cannot write ${place}: `);
  // A long line is written in pieces, which must not mix with those of another shard.
  let last: Promise<unknown> = Promise.resolve();
  return (failure) => {
    const append = () => appendFile(place, `${JSON.stringify(failure)}\n`, options);
    last = last.then(append, append);
    return last;
  };
}

function start(...[options, listeners]: Parameters<typeof partsAt>): Promise<Trigger> {
  return Promise.try(checkTriggerOptions, options)
    .then(() => startTriggerWith(options, partsAt(options, listeners)))
    .catch((error: Error) => fail(error.message));
}

/** Resolves at the first signal. A later one terminates the process at once. */
function whenInterrupted(): Promise<void> {
  return new Promise((done) => {
    const signals = ['SIGINT', 'SIGTERM'];
    const stopListening = () => {
      for (const signal of signals) process.off(signal, onSignal);
    };
    const onSignal = () => {
      setTimeout(stopListening, SAME_SIGNAL_MS).unref();
      done();
    };
    for (const signal of signals) process.on(signal, onSignal);
  });
}
