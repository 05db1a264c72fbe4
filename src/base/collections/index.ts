/**
 * Containers for the path of a request, where those of the language cost too much, and a search in sorted lists.
 *
 * In and out: values in memory. Promised: the order of iteration depends on the keys alone, so that replicas and seeds agree.
 */

export { firstNotBelow } from './binary-search.ts';
export { derived } from './derived.ts';
export { FairQueue } from './fair-queue.ts';
export { grouped } from './grouped.ts';
export { SequenceMap } from './sequence-map.ts';
