/**
 * Containers for the path of a request, where those of the language cost too much.
 *
 * In and out: values in memory. Promised: the order of iteration depends on the keys alone, so that replicas and seeds agree.
 */

export { FairQueue } from './fair-queue.ts';
export { SequenceMap } from './sequence-map.ts';
