/** The ports on Node.js. These adapters make no decisions, so that the simulator runs the same code as production. */
export { inaccessible } from './access.ts';
export { trimHeapRegularly } from './allocator.ts';
export { HAS_PROCESS_GROUPS, outputOf, superviseGroup } from './child-programs.ts';
export { nodeClock } from './clock.ts';
export { isThere, makeDirectories, readIfThere, syncDirectory } from './directory.ts';
export { type DiskSystem, fileSystemRoom, nodeDisk } from './disk.ts';
export { systemErrorCode } from './errors.ts';
export { limitExit } from './exit-deadline.ts';
export { nodeHost } from './host.ts';
export { pathOfKoffi } from './koffi.ts';
export { lockDirectory } from './lock.ts';
export { type DirectoryLock, DirectoryLockedError } from './lock-within.ts';
export { nodeNetwork, splitAddress } from './network.ts';
export { openFiles, openFilesMax } from './open-files.ts';
export { anonymousMemoryBytes, processorMs, residentMemoryBytes } from './process-usage.ts';
export { nodeRandom } from './random.ts';
export { availableResources, type Resources } from './resources.ts';
export { nativeChecksums, prepareRuntime, stayWarm, tuneRuntime } from './runtime.ts';
export {
  appendLineSync,
  decodeText,
  readTextFile,
  readTextFileSync,
} from './text-file.ts';
export { TlsAcceptor } from './tls/acceptor.ts';
export { CLUSTER_URI, certificatesIn, clusterNamesOf, subjectOf } from './tls/certificates.ts';
export { Credentials, type TlsLog } from './tls/credentials.ts';
export { TLS_MODES, type TlsMode, TlsNetwork } from './tls/network.ts';
export { checkDecoded, checkJson, readUserFile } from './user-file.ts';
