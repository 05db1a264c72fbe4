/**
 * A consumer of a table's stream that behaves like AWS Lambda, for `startTrigger` and `flotilla streams`. It is a client of the API and
 * never delivers in a node.
 *
 * In: the options of public-types.ts, not yet checked. Out: a `Trigger`, and calls of its handler.
 * Promised: every record is delivered at least once, or discarded by the limits that the user has set, or its loss is reported. The records
 * of a shard come in order, and after all those of its ancestors (X5). After `stop` nothing keeps the process alive.
 *
 * Begin with `trigger.ts`. `stream-follower.ts` decides by `lineage.ts` which shards are read and which are lost, `shard-reader.ts`
 * reads one, and `delivery.ts` calls the handler. `status.ts` measures triggers from outside, which a node does, too.
 */
export { caEnvironment } from './authority.ts';
export { forgetTrigger, hasStarted } from './checkpoint-rows.ts';
export { type Checkpoints, checkpointsInMemory, type Position, type Start } from './checkpoints.ts';
export { type Deployment, inLayers, isLooseCommonJs, type Layer } from './deployment.ts';
export { compileFilters, patternsIn } from './filters.ts';
export { HandlerPool, LOAD_MS } from './handler-pool.ts';
export { lambdaVariables } from './invoke.ts';
export { partsAt } from './parts.ts';
export { checkTriggerOptions } from './public-options.ts';
export { startResettableTrigger } from './resettable.ts';
export { TIMEOUT_MS } from './settings.ts';
export { isExactStream } from './shard-reader.ts';
export { type TriggerStatus, triggerStatuses } from './status.ts';
export { describeStream } from './streams.ts';
export { startTriggerWith } from './trigger.ts';
export { isEmulator, post, urlHandler } from './url-handler.ts';
