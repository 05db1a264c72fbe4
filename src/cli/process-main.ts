// The program of each process that `flotilla start --processes N` runs.

import type { Socket } from 'node:net';
import type { ToProcess } from './processes/messages.ts';
import { Supervised } from './processes/supervised.ts';

/** A supervisor that is gone has been killed. Its processes end in the same way, so that the next start finds their directories free. */
function endOrphan(): void {
  process.kill(process.pid, 'SIGKILL');
}

if (!process.connected) endOrphan();
process.on('disconnect', endOrphan);
// The supervisor decides what this signal means.
process.on('SIGHUP', () => {});
const supervised = new Supervised();
process.on('message', (message: ToProcess, socket) =>
  supervised.onMessage(message, socket as Socket | undefined),
);
