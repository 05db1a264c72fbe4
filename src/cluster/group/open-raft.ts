import { utf8Text } from '../../base/bytes/index.ts';
import { ELECTION_TICKS, HEARTBEAT_TICKS } from '../../base/timing/index.ts';
import { type Config, Raft } from '../../raft/index.ts';
import { CONFIG_KEY } from './log-trimming.ts';
import type { ReplicaLimits, ReplicaOptions } from './options.ts';
import { reconcile } from './reconcile.ts';
import {
  APPEND_BYTES_MAX,
  INFLIGHT_BYTES_MAX,
  INFLIGHT_PER_SEGMENT,
  QUIESCE_TICKS,
} from './tuning.ts';

/**
 * Creates the Raft core of a replica from its recovered log and its applied state. If the log does not continue that state, as after
 * a crash during the installation of a snapshot, this also queues a reset of the log.
 */
export function openRaft(options: ReplicaOptions, limits: ReplicaLimits): Raft {
  const { host, id, incarnation, state } = options;
  const { hardState, compacted, stored, entries, reset } = reconcile(
    id,
    state,
    options.recovered,
    options.quarantine > 0,
  );
  const { segmentBytes } = host.log;
  const inflightBytesMax = Math.min(INFLIGHT_BYTES_MAX, segmentBytes * INFLIGHT_PER_SEGMENT);
  if (reset) host.log.append(id, { reset, hardState }, () => {});
  const kept = state.get(CONFIG_KEY);
  const config = kept ? (JSON.parse(utf8Text(kept)) as Config) : options.initialConfig;
  // The simulator's checks keep the core of a node that has exited, which must not keep that whole node in memory.
  const { random, priorities } = host;
  return new Raft({
    id,
    incarnation,
    config,
    hardState,
    entries,
    compacted,
    stored,
    applied: state.appliedIndex,
    electionTicks: ELECTION_TICKS,
    heartbeatTicks: HEARTBEAT_TICKS,
    quiesceTicks: options.quiesces ? QUIESCE_TICKS : 0,
    preVote: true,
    checkQuorum: true,
    appendEmptyEntry: true,
    appendBytesMax: Math.min(APPEND_BYTES_MAX, inflightBytesMax / 2),
    inflightBytesMax,
    uncommittedBytesMax: limits.uncommittedBytesMax,
    randomBelow: (n) => random.uint32() % n,
    canVote: config.incoming.length > 0,
    quarantine: options.quarantine,
    contacts: options.contacts,
    isBusy: options.isUrgent ? undefined : () => priorities.isBusy,
  });
}
