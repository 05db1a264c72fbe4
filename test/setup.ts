// Vitest runs this in the worker before each file.
import { takeCoverage } from 'node:v8';
import { configureGlobal } from 'fast-check';
import { afterAll } from 'vitest';
import { FIRST_SEED } from './support/seeds.ts';

// Without a seed, a property test would try other cases in each run.
configureGlobal({ seed: FIRST_SEED });

// Vitest kills its workers, so V8 cannot write the coverage of .ci/nightly when they exit. Without NODE_V8_COVERAGE this does nothing.
afterAll(() => takeCoverage());
