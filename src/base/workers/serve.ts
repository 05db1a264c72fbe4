import { invariant } from '../invariant/index.ts';
import { type Caller, type CallMessage, Endpoint, invoke, type Methods } from './endpoint.ts';
import type { ErrorClass } from './errors.ts';

/** Makes the object of a session. `job` has the calls that it may make, and `tools` the libraries that need Node.js. */
export type Routine<Input, Calls extends Methods<Calls>, Tools, Of extends Methods<Of>> = (
  input: Input,
  job: Caller<Calls>,
  tools: Tools,
) => Of;

/** Everything that a node and its workers must have in common. */
export interface RoutineTable<Tools> {
  readonly routines: readonly ((input: never, job: never, tools: Tools) => object)[];
  readonly errors: readonly ErrorClass[];
}

export type ToWorker =
  | CallMessage
  | {
      readonly kind: 'open';
      readonly session: number;
      readonly routine: number;
      readonly input: unknown;
    }
  | { readonly kind: 'close'; readonly session: number };

export type FromWorker = CallMessage | { readonly kind: 'ready' };

/**
 * The program of a worker. Returns the function that takes the node's messages. The methods of a session run one after the other, and all
 * that follow a failure fail with the same error.
 */
export function serveRoutines<Tools>(
  { routines, errors }: RoutineTable<Tools>,
  tools: Tools,
  send: (message: object) => void,
): (message: unknown) => void {
  const sessions = new Map<number, Endpoint<object>>();
  const open = (session: number, position: number, input: unknown) => {
    const routine = routines[position];
    invariant(routine !== undefined, `a worker has no routine ${position}`);
    let target: object | undefined;
    let last: Promise<unknown> = Promise.resolve();
    const serve = (method: string, parameters: readonly unknown[]) => {
      last = last.then(() => {
        target ??= routine(input as never, endpoint as never, tools);
        return sessions.has(session) && invoke(target, method, parameters);
      });
      return last;
    };
    const endpoint: Endpoint<object> = new Endpoint({ session, errors, send, serve });
    sessions.set(session, endpoint);
  };
  send({ kind: 'ready' } satisfies FromWorker);
  return (received) => {
    const message = received as ToWorker;
    const { session } = message;
    if (message.kind === 'open') open(session, message.routine, message.input);
    else if (message.kind !== 'close') sessions.get(session)?.receive(message);
    else {
      // The routine stops at its next call, and is collected as garbage.
      void sessions.get(session)?.close();
      sessions.delete(session);
    }
  };
}
