// Vitest runs this in the worker before each file.
import { configureGlobal } from 'fast-check';
import { FIRST_SEED } from './support/seeds.ts';

// Without a seed, a property test would try other cases in each run.
configureGlobal({ seed: FIRST_SEED });
