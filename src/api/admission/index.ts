/**
 * Decides when a request of the API begins, before anything is spent on it (H6), and composes the stages that follow.
 *
 * In: whole requests of any transport, with a way to respond. Only their targets and sizes are examined. Out: each request is passed
 * on once, or gets a ThrottlingException and has no effect. The requests of one connection begin in their order. Assumed: the stages
 * behind respond to every request exactly once. Promised: the memory of waiting requests, that of responses being built, and the
 * time for which requests begin in one turn are bounded (S4).
 *
 * This is the first of two admissions. It protects the node that was asked, which does not know yet what a request will cause. The leader of
 * the group admits a write by its work on the stored item and by its table's backlogs (Q1).
 *
 * Begin with `pipeline.ts`. `classes.ts` has the table of request classes, each of which has one `Lane`.
 */
export { Admission } from './admission.ts';
export { LARGE_BYTES } from './classes.ts';
export { OVERLOADED } from './lane.ts';
export { type Api, requestPipeline, type TransportStages } from './pipeline.ts';
export { RequestRecorder } from './request-recorder.ts';
export { isThrottling, type ThrottleDelay } from './throttle-delay.ts';
export { traceIdOf } from './trace-id.ts';
export { type Arrival, type EventLoop, REQUEST_OVERHEAD_BYTES } from './types.ts';
