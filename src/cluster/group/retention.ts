import {
  findVoter,
  type Index,
  quorumValue,
  type Raft,
  type RaftStatus,
  type ReplicaId,
} from '../../raft/index.ts';
import type { WriteAheadLog } from '../../storage/log/index.ts';

/** If the log has more segments than this, it is not kept for followers. Followers that are behind then need snapshots. */
const FOLLOWERS_SEGMENTS_MAX = 16;
/**
 * While followers install snapshots, the log may exceed the limit by this many times the size of the snapshots. Larger snapshots
 * take longer, and more entries come meanwhile. Without this, the followers would never catch up.
 */
const LOG_PER_SNAPSHOT = 8;

/** A group with fewer voters does not survive the loss of one. */
export const REDUNDANT_VOTERS = 3;

/** The inputs that decide how much of the log is kept (L3). */
export interface Retention {
  readonly followers: RaftStatus['followers'];
  readonly log: Pick<WriteAheadLog, 'isFull' | 'liveSegments' | 'segmentBytes'>;
  /** See `SnapshotWork.offeredBytes`. */
  readonly offeredBytes: number;
  /** A follower is considered down after this many ticks without a message. */
  readonly silentTicksMax: number;
}

/**
 * Returns the index after which the log is kept for the followers that are not considered down. It lets a follower continue from the
 * log after it has installed a snapshot. Followers must not make the log too long.
 */
export function neededByFollowers({
  followers,
  log,
  offeredBytes,
  silentTicksMax,
}: Retention): Index {
  const segmentsMax = FOLLOWERS_SEGMENTS_MAX + (LOG_PER_SNAPSHOT * offeredBytes) / log.segmentBytes;
  let index = Number.POSITIVE_INFINITY;
  if (log.isFull || log.liveSegments > segmentsMax) return index;
  for (const { state, match, silentTicks, snapshotIndex } of followers) {
    if (silentTicks >= silentTicksMax) continue;
    if (state !== 'snapshot') index = Math.min(index, match);
    else if (snapshotIndex > 0) index = Math.min(index, snapshotIndex);
  }
  return index;
}

/** Whether nothing can be committed without this voter, since too few of the others are reachable and have all committed entries. */
export function isNeededToCommit(
  id: ReplicaId,
  { followers, commit, config }: Pick<RaftStatus, 'followers' | 'commit' | 'config'>,
  silentTicksMax: number,
): boolean {
  const counts = followers.some((one) => one.id === id && one.quarantine === 0);
  if (!counts || !findVoter(config, id)) return false;
  const missing = followers.filter(
    (one) =>
      one.id === id ||
      one.quarantine > 0 ||
      one.silentTicks >= silentTicksMax ||
      one.match < commit,
  );
  return quorumValue(config, (voter) => (missing.some((one) => one.id === voter) ? 0 : 1)) === 0;
}

/** Whether the group has fewer working voters than it should until this follower has caught up. Otherwise a replica only moves. */
export function restoresRedundancy(id: ReplicaId, raft: Raft, silentTicksMax: number): boolean {
  const voters = new Set(raft.config.incoming.map((member) => member.id));
  if (voters.size < REDUNDANT_VOTERS) return true;
  return raft
    .status()
    .followers.some(
      (one) =>
        voters.has(one.id) &&
        (one.id === id || one.quarantine > 0 || one.silentTicks >= silentTicksMax),
    );
}

/** Whether a reachable follower has yet to install this snapshot. It may have to wait for its turn. */
export function isSnapshotAwaited(
  to: ReplicaId,
  index: Index,
  followers: RaftStatus['followers'],
  silentTicksMax: number,
): boolean {
  const follower = followers.find(({ id }) => id === to);
  return follower?.snapshotIndex === index && follower.silentTicks < silentTicksMax;
}
