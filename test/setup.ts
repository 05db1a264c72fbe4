// Vitest runs this in the worker before each file.
import { configureGlobal } from 'fast-check';
import { afterAll } from 'vitest';
import { saveCalls } from './nightly/record-calls.ts';
import { FIRST_SEED } from './support/seeds.ts';

// Without a seed, a property test would try other cases in each run.
configureGlobal({ seed: FIRST_SEED });

// Vitest kills its workers, so they cannot save their calls when they exit.
afterAll(saveCalls);
