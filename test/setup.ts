// Vitest runs this in the worker before each file.
import { configureGlobal } from 'fast-check';

// A property test without a seed of its own would try other cases in each run. FC_SEED=N tries others on purpose.
configureGlobal({ seed: Number(process.env['FC_SEED'] ?? 1) });
