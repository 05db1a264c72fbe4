// While calls are recorded, Vitest runs this in the worker before each file. The calls of the worker, and of the processes that it starts,
// then count for that file.
import { relative } from 'node:path';
import { afterAll, expect } from 'vitest';
import { beginAgain, saveCalls } from './record-calls.ts';

const PRELOAD = `--import=${new URL('record-child.ts', import.meta.url).href}`;

const { NODE_OPTIONS: options = '' } = process.env;
if (!options.includes(PRELOAD)) process.env['NODE_OPTIONS'] = `${options} ${PRELOAD}`;
process.env['CALLS_TEST'] = relative('.', expect.getState().testPath ?? '');
beginAgain();

// Vitest kills its workers, so they cannot save their calls when they exit.
afterAll(saveCalls);
