/**
 * The flags of Node.js for a process that runs a few worlds. Such a process spends about half of its time compiling, since a world
 * uses nearly all of the source.
 */
export const SIMULATION_FLAGS = [
  '--no-turbo-inlining',
  '--max-semi-space-size=64',
  '--no-parallel-scavenge',
];
