// The program of each process that `flotilla start --processes N` or `flotilla dev` runs.

import type { Socket } from 'node:net';
import type { ToProcess } from './start/processes/messages.ts';
import { Supervised } from './start/processes/supervised.ts';

const supervised = new Supervised();
if (!process.connected) supervised.onOrphaned();
process.on('disconnect', () => supervised.onOrphaned());
// The supervisor decides what this signal means.
process.on('SIGHUP', () => {});
process.on('message', (message: ToProcess, socket) =>
  supervised.onMessage(message, socket as Socket | undefined),
);
