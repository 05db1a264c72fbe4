/**
 * The flags of Node.js for a process that runs a few worlds. Such a process spends about half of its time compiling, since a world
 * uses nearly all of the source.
 */
export const SIMULATION_FLAGS = [
  '--no-turbo-inlining',
  '--max-semi-space-size=64',
  '--no-parallel-scavenge',
];

/**
 * The flags for a worker of Vitest, which runs hundreds of worlds. When a world ends, V8 would collect the hidden classes of its objects
 * and discard all optimised code that refers to them, so that each world would compile the source again. A large heap also saves most
 * collections. Together they save three tenths of the processor time.
 */
export const WORKER_FLAGS = [
  '--retain-maps-for-n-gc=1000000',
  '--no-flush-bytecode',
  '--invocation-count-for-turbofan=6000',
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--initial-old-space-size=512',
];
