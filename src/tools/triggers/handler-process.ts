// The program of a process that runs a user's handler, one event at a time: `handler-process.js FILE EXPORT [DEPLOYMENT]`. See handler-pool.ts.
import { pathToFileURL } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { stayWarm } from '../../platform/system/index.ts';
import {
  clearTimeout,
  performance,
  setImmediate,
  setTimeout,
} from '../../platform/timers/index.ts';
import type { StreamEvent } from '../../public-types.ts';
import { errorSummary } from '../client/index.ts';
import { type Handler, Invocation, type StaticContext } from './invoke.ts';
import { searchAsInLambda } from './module-search.ts';
import { redirectOldSdks } from './old-sdks.ts';

export interface Call {
  readonly event: StreamEvent;
  readonly facts: StaticContext;
  readonly timeoutMs: number;
}

/** The response to a call. The first one tells whether the handler was loaded. */
export interface Outcome {
  readonly result?: unknown;
  /** The handler has succeeded with bytes that are not JSON, which only one in Python can. */
  readonly isUnreadable?: boolean;
  readonly error?: string;
  /** The process exits after this response. */
  readonly isLast?: boolean;
}

/** During this initial period, only an empty event loop ends a call that has no response. */
const EMPTY_LOOP_MS = 100;
const SILENCE =
  'flotilla: the handler has not answered, and timers or connections are open: return a promise or call the callback to end the call';

const [file = '', name = '', deployment] = process.argv.slice(2);
// Lambda has no such channel. A library that reports to a process manager through it would end the call in flight as a success.
const send = process.send?.bind(process);
delete process.send;

// Ctrl-C and service managers signal all processes. The trigger lets the call in flight end, and then closes the channel.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => {});
process.on('disconnect', () => process.exit());
for (const kind of ['uncaughtException', 'unhandledRejection'])
  process.on(kind, (error) => {
    // A module that listens for such errors means to outlive them. But they are the only way in which a silent call can fail.
    const isHeard = [kind, 'uncaughtException'].some((one) => process.listenerCount(one) > 1);
    if (isHeard && !inFlight?.isSilent) console.error(error);
    else crash(error);
  });

/** The pending response, if there is one. It is empty until the outcome is known. */
let owed: { outcome?: Outcome } | undefined;
let isCrashing = false;
let inFlight: Invocation | undefined;
/** Once a handler has answered, no time is spent on finding out whether it can. */
let hasAnswered = false;
let collectGarbage: (() => void) | undefined;

await respond(async () => {
  const handler = await load();
  stayWarm();
  process.on('message', (call: Call) => void respond(() => run(handler, call), true));
});

async function load(): Promise<Handler> {
  if (deployment) searchAsInLambda(JSON.parse(deployment));
  redirectOldSdks(file);
  const module = (await import(pathToFileURL(file).href)) as Record<string, unknown>;
  // The exports of CommonJS are the default export, unless Node.js can tell their names from the source.
  const owners = [module, module['default']];
  const nestedIn = (owner: unknown) =>
    name.split('.').reduce((one, key) => Object(one)[key], owner);
  const found = [
    ...owners.map((owner) => Object(owner)[name]),
    ...owners.map(nestedIn),
    name === 'handler' && module['default'],
  ].find((one) => typeof one === 'function');
  if (!found) throw new Error(`it exports no function ${name}`);
  return found as Handler;
}

/** As in Lambda, a call without a promise ends at the latest when the event loop is empty. The channel must not keep that alive meanwhile. */
async function run(handler: Handler, { event, ...call }: Call): Promise<unknown> {
  const began = performance.now();
  const busyBefore = busyConnections();
  const invocation = new Invocation(handler, event, {
    ...call,
    callbackWaits: true,
    // A module may keep timers and connections for ever. They do not hold up a handler that cannot answer.
    takesSilence: ({ cannotAnswer, isLate }) =>
      cannotAnswer &&
      (isLate || (performance.now() - began > EMPTY_LOOP_MS && busyConnections() <= busyBefore)),
  });
  inFlight = invocation;
  const end = () => invocation.end();
  const warning = setTimeout(() => {
    if (invocation.isSilent) console.error(SILENCE);
  }, call.timeoutMs / 2).unref();
  if (!hasAnswered) collectWhileSilent(invocation, EMPTY_LOOP_MS);
  if (!invocation.hasPromised) process.once('beforeExit', end).channel?.unref();
  try {
    return await invocation.outcome;
  } finally {
    hasAnswered ||= !invocation.isSilent;
    inFlight = undefined;
    clearTimeout(warning);
    process.off('beforeExit', end).channel?.ref();
  }
}

/** A pool's connection keeps the process alive only while it is in use. */
function busyConnections(): number {
  return process.getActiveResourcesInfo().filter((type) => type === 'TCPSocketWrap').length;
}

/** Only a collection shows that a handler has dropped its callback and its context. */
function collectWhileSilent(invocation: Invocation, delayMs: number): void {
  setTimeout(() => {
    if (invocation !== inFlight || !invocation.isSilent) return;
    if (!collectGarbage) setFlagsFromString('--expose-gc');
    collectGarbage ??= runInNewContext('gc') as () => void;
    collectGarbage();
    if (!invocation.cannotAnswer) collectWhileSilent(invocation, 2 * delayMs);
  }, delayMs).unref();
}

async function respond(work: () => Promise<unknown>, showsStack = false): Promise<void> {
  const response: typeof owed = {};
  owed = response;
  try {
    // A result that is not JSON fails the call, as in Lambda.
    response.outcome = { result: JSON.parse(JSON.stringify(await work()) ?? 'null') };
  } catch (error) {
    if (showsStack && owed) console.error(error);
    response.outcome = { error: errorSummary(error) };
  }
  // A rejection that this call has left unhandled is found first, so that it does not terminate the process during the next one.
  await new Promise((next) => setImmediate(next));
  if (owed) send?.(response.outcome);
  owed = undefined;
}

/** As in Lambda, this fails the call in flight and terminates the process. */
function crash(error: unknown): void {
  if (isCrashing) return;
  isCrashing = true;
  console.error(error);
  if (!owed) process.exit(1);
  const last: Outcome = { ...(owed.outcome ?? { error: errorSummary(error) }), isLast: true };
  owed = undefined;
  send?.(last, () => process.exit(1));
}
