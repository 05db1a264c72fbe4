// `flotilla/sim`: the parts of the simulator that docs/library.md documents, with the types of their arguments and results.
export type { Clock, Disk, DiskFile, Network, Random } from '../base/ports/index.ts';
export { type DiskOperation, MemoryDisk, type MemoryDiskOptions } from '../storage/engine/index.ts';
export {
  type CheckResult,
  checkLinearizable,
  type Model,
  type Operation,
} from './check/linearizability.ts';
export {
  type AddInput,
  COUNTER,
  REGISTER,
  type RegisterInput,
  VERSIONED,
  type Versioned,
  type VersionedInput,
  type VersionedOutput,
} from './check/models.ts';
export { FAULTS, type FaultKind } from './faults/faults.ts';
export { InvariantError, RaftInvariants } from './invariants/raft-invariants.ts';
export { SimNetwork, type SimNetworkOptions, type Weather } from './network.ts';
export type { SimProcess } from './process.ts';
export { SimRandom } from './random.ts';
export { type Outcome, type Report, type RunOptions, runWorld } from './run/run.ts';
export type { StoreMood } from './store/sim-store.ts';
export { type Host, VirtualTime } from './virtual-time.ts';
