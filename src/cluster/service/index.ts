/**
 * One node with everything that runs on it: its replicas, its client of the cluster, the background
 * jobs and the commands of operators.
 *
 * In: the ports and the options of the node. Out: a `Service`.
 * Assumed: the caller opens and closes what is behind the ports, the engine included.
 * Promised: the server and the simulator run the same parts, because both get them from here.
 */
export { Administration } from './administration.ts';
export { CatchUpCheck } from './catch-up-check.ts';
export { deleteTablesAndHistory } from './delete-history.ts';
export {
  type Differences,
  IndexCheck,
  type ListedIndex,
  type SliceOutcome,
  type SliceRequest,
} from './index-check/index-check.ts';
export {
  openService,
  type Service,
  type ServiceOptions,
  type ServicePorts,
} from './open-service.ts';
