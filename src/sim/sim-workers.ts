import type { Buggify, Clock, Workers } from '../base/ports/index.ts';
import { serveRoutines } from '../base/workers/index.ts';
import { ROUTINES } from '../cluster/jobs/index.ts';
import type { SimRandom } from './random.ts';
import { SIM_TOOLS } from './store/sim-store.ts';

/** The times that a start and a message usually take, and that of a late message, in milliseconds. */
const START_MS = 20;
const MESSAGE_MS = 0.5;
const LATE_MS = 4_000;

/** The workers of a simulated process. They run the real routines, on copies of the messages and in later turns. */
export function simWorkers(clock: Clock, random: SimRandom, buggify: Buggify): Workers {
  return {
    // The tables of a simulation are so small that all work would stay on the event loop.
    worthBytes: random.once(4) ? Number.POSITIVE_INFINITY : 0,

    start(_, handler) {
      let [isAlive, hasServed] = [true, false];
      /** Returns a function that delivers messages in their order. */
      const pipe = (receive: (message: unknown) => void, firstMs: number) => {
        const queue: unknown[] = [];
        const deliver = () => {
          if (isAlive && hasServed && buggify('workers: a worker dies')) {
            isAlive = false;
            handler.onExit('it was killed');
          }
          for (const message of queue.splice(0)) if (isAlive) receive(message);
        };
        let pauseMs = firstMs;
        return (message: object) => {
          if (queue.push(structuredClone(message)) > 1) return;
          if (buggify('workers: a worker is late')) pauseMs = LATE_MS;
          clock.after(random.between(0, pauseMs), deliver);
          pauseMs = MESSAGE_MS;
        };
      };
      // After a death before its first message, a node would do without workers for the rest of most worlds.
      const toNode = (message: unknown) => {
        hasServed = true;
        handler.onMessage(message);
      };
      const receive = serveRoutines(ROUTINES, SIM_TOOLS, pipe(toNode, START_MS));
      const kill = () => {
        isAlive = false;
      };
      return { send: pipe(receive, START_MS), kill };
    },
  };
}
