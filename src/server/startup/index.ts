/**
 * One node in a process of Node.js: its data directory, its addresses and its listeners. The
 * command line and `startCluster` start all nodes through it.
 *
 * In: the options of the command line, already parsed. Out: a `Server`. Promised: options, addresses and a data directory that are
 * unusable are refused with a `StartError` of one line, before anything on the disk is changed. `stop` closes everything that was
 * opened.
 */
export { StartError } from '../../cluster/node/index.ts';
export { advertisedAddress } from './advertised.ts';
export { storeInMemory } from './backup-store.ts';
export {
  checkAddresses,
  checkClusterOptions,
  waitingConnectionsMax,
} from './checks.ts';
export { MemoryStorage } from './memory-storage.ts';
export type { ServerOptions } from './options.ts';
export type { PeerRegion } from './peer-regions.ts';
export {
  directoryOfProcess,
  furtherProcessesIn,
  type ProcessDirectory,
  readProcessDirectories,
} from './process-directories.ts';
export { type Server, type ServerState, startServer } from './start-server.ts';
export { cannotListen } from './system-errors.ts';
export type { TlsOptions } from './tls.ts';
