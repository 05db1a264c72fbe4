// The program of a process that runs a user's handler, one event at a time: `handler-process.js FILE EXPORT`. See handler-pool.ts.
import { pathToFileURL } from 'node:url';
import type { StreamEvent } from '../../public-types.ts';
import { reasonOf } from '../client/index.ts';
import { contextOf, type Handler, invoke } from './invoke.ts';

export interface Call {
  readonly event: StreamEvent;
  readonly name: string;
  readonly timeoutMs: number;
}

/** The response to a call. The first one tells whether the handler was loaded. */
export interface Outcome {
  readonly result?: unknown;
  readonly error?: string;
}

const [file = '', name = ''] = process.argv.slice(2);
// Lambda has no such channel. A library that reports to a process manager through it would end the call in flight as a success.
const send = process.send?.bind(process);
delete process.send;

// Ctrl-C and service managers signal all processes. The trigger lets the call in flight end, and then closes the channel.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => {});
process.on('disconnect', () => process.exit());

await respond(async () => {
  const handler = await load();
  process.on('message', (call: Call) => {
    void respond(() => invoke(handler, call.event, contextOf(call.name, call.timeoutMs)), true);
  });
});

async function load(): Promise<Handler> {
  const module = (await import(pathToFileURL(file).href)) as Record<string, unknown>;
  // The exports of CommonJS are the default export, unless Node.js can tell their names from the source.
  const fallback = name === 'handler' ? module['default'] : undefined;
  const found = [module[name], Object(module['default'])[name], fallback].find(
    (one) => typeof one === 'function',
  );
  if (!found) throw new Error(`it exports no function ${name}`);
  return found as Handler;
}

async function respond(work: () => Promise<unknown>, showsStack = false): Promise<void> {
  try {
    send?.({ result: await work() } satisfies Outcome);
  } catch (error) {
    if (showsStack) console.error(error);
    send?.({ error: reasonOf(error) } satisfies Outcome);
  }
}
