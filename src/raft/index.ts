/**
 * raft/: the consensus core of one replica. It has no input or output, no promises, no clock and no randomness of its own. Events
 * go in as method calls, and `ready()` returns what has to be done. It imports only invariant/.
 *
 * Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (the Raft paper); Ongaro, "Consensus:
 * Bridging Theory and Practice" (the thesis); and etcd's raft, which divides the work in the same way.
 *
 * examples/raft-host.mjs is a working host, and docs/internals/raft-host.md explains every option.
 *
 * ## The host's duties
 *
 * 1. Start with what is durable. `entries` must follow `compacted` without a gap. After a crash between the installation of a
 *    snapshot and the reset of the log, the durable state is ahead of the log on disk, or the log has another term at the
 *    state's index. Then the log is ignored: `entries` is empty, and `compacted` is the state's index and term.
 * 2. Call `tick()` at equal intervals. After a pause of its own process, the host reads its sockets first and ticks once (R10).
 * 3. Give every message to `step()` after it was decoded and its form was checked. Messages may be lost, repeated, delayed and
 *    reordered.
 * 4. After any call, while `hasReady()` is true, take `ready()` and do what it says:
 *    a. Make {hardState, logReset, entries} durable in one write, in the order of the write numbers, then call
 *       `persisted(writeNumber)`. One call may stand for several writes: the highest number includes the lower ones.
 *    b. Send `messages` at once, while the write is in flight.
 *    c. Send `messagesAfterWrite` when that write and all earlier ones are durable, never sooner (R1). It is harmless to lose
 *       such a message, but not to send it early. There are none if there is no write.
 *    d. Apply `committedEntries` in order, whatever their kind, then call `applied(index)`. This may happen later. The entries
 *       may be committed before they are durable on this disk. State that is made durable must therefore not be ahead of the
 *       log on this disk, unless it came from a snapshot.
 *    e. Serve the reads of `readStates` once their index is applied. A rejected read was not served and must be tried again.
 *    f. `snapshot`: fetch it from the host of that replica and install it durably as the whole state, together with its
 *       configuration. Before that, all entries that were taken must be applied or dropped. Then call `snapshotInstalled(meta)`,
 *       which includes `applied(meta.index)`. If the snapshot is not available, call `snapshotFailed(meta)`. One of the two calls
 *       must follow.
 *    g. `snapshotsWanted`: make a snapshot of the applied state, and keep the log after it as long as the snapshot is in use.
 *       Then call `snapshotReady(to, meta)` or `snapshotUnavailable(to)`. One of the two calls must follow.
 *    h. `entriesWanted`: read the entries from the log, then call `entriesRead(to, entries)` or `entriesUnavailable(to)`. One of
 *       the two calls must follow.
 * 5. To limit the memory, call `evict(index)` if the entries up to `index` are applied and can be read back from the log. To
 *    limit the log on disk, call `compact(index)` if the durable state includes all entries up to `index`. Keep some entries for
 *    followers that are a little behind, since a follower that needs a compacted entry needs a snapshot.
 * 6. Contexts of `readIndex` must be unique per replica, also over restarts, so they should start at a random number. Otherwise,
 *    a response to a request from before a restart could be mistaken for a new one. Responses can be lost, so a read needs a deadline.
 * 7. An accepted proposal is committed if the entry at its index has the proposal's term when it is applied, and lost if it has
 *    another term. Until then, the outcome is unknown, also after a change of leader.
 * 8. With `quiesceTicks`, hosts must monitor their connections to each other, even if their replicas have nothing to say. If a
 *    host loses another one, hears nothing from it, or reconnects, it calls `reportUnreachable` or `wake()` for every replica
 *    that leads a replica there or follows one there. Otherwise, a sleeping group would never learn that its leader is gone
 *    (G19), and a leader would not learn that it is alone. This includes a host that has restarted.
 * 9. Any thrown error is a broken invariant. The replica must stop at once, without another message or write.
 *
 * ## What may overlap
 *
 * The next `ready()` may be taken, and any method called, while earlier writes, messages and applications are in progress. When a
 * write completes, only those of its entries count as durable that have not been replaced meanwhile (L5). This module tracks this.
 *
 * ## The main loop
 *
 *     raft.tick() | raft.step(message) | raft.propose(data) | raft.readIndex(context) | …
 *     while (raft.hasReady()) {
 *       const ready = raft.ready();
 *       if (ready.writeNumber > 0) {
 *         log.write(ready.hardState, ready.logReset, ready.entries).then(() => {
 *           raft.persisted(ready.writeNumber);
 *           send(ready.messagesAfterWrite);           // and run this loop again
 *         });
 *       }
 *       send(ready.messages);
 *       apply(ready.committedEntries);                // then raft.applied(index)
 *       …
 *     }
 *
 * Take a ready once per turn of the event loop and not once per proposal, so that all proposals of the turn share one write and
 * one append per follower.
 *
 * ## Messages
 *
 * | type                | sent by                | receivers and their reaction                                           |
 * | ------------------- | ---------------------- | ---------------------------------------------------------------------- |
 * | pre-vote-request    | pre-candidate          | all: would it get the vote? Changes nothing here (thesis §9.6)         |
 * | pre-vote-response   | all                    | pre-candidate: with a majority, becomes candidate                      |
 * | vote-request        | candidate, after write | all: one vote per term, for an up-to-date log (§5.2, §5.4.1)           |
 * | vote-response       | all, after write       | candidate, or pre-candidate if it is late: with a majority, leads      |
 * | append-request      | leader                 | follower: checks, appends, commits (§5.3); candidates become followers |
 * | append-response     | follower, after write  | leader: raises match, commits by counting (§5.4.2), or probes further  |
 * | heartbeat           | leader                 | follower: hears its leader, commits; candidates become followers       |
 * | commit-notice       | leader                 | follower: hears its leader, commits; sends no response                   |
 * | quiesce             | leader                 | follower: sleeps if its log is the same as the leader's                |
 * | heartbeat-response  | follower               | leader: CheckQuorum, read rounds, repeats what was lost                |
 * | snapshot-request    | leader                 | follower: offers the snapshot to its host (§7)                         |
 * | read-index-request  | follower               | leader: adds it to the next read round; others reject (thesis §6.4)    |
 * | read-index-response | leader                 | the follower that asked: a read state                                  |
 * | timeout-now         | leader                 | follower: campaigns at once, without pre-vote (thesis §3.10)           |
 *
 * A message of a newer term first makes its receiver a follower in that term, except for pre-votes and vote requests that leader
 * stickiness ignores. A message of an older term is answered only if its sender must learn the newer term. A message of another
 * incarnation of a member is dropped, and so is a response of a replica that is not a member. A leader or candidate that is not a
 * member here may be one in a newer configuration that this replica has not received yet (R7).
 *
 * ## Membership
 *
 * `proposeConfig` on a leader starts a change. Entries of the kind `config` have the new configuration, which is in force from the
 * moment when they are appended (G11). The host makes {@link Raft.configAt} of its applied index durable with the state, and starts
 * with that. A new replica starts without a configuration and with `canVote: false`. It gets both with its first snapshot. A
 * replica that was removed from the group hears nothing, so its host must learn elsewhere that it is to be deleted.
 */
export type { RaftOptions } from './options.ts';
export type { ProgressState } from './progress.ts';
export type { VoteResult } from './quorum.ts';
export {
  findMember,
  findVoter,
  majority,
  members,
  quorumValue,
  voteResult,
  voters,
} from './quorum.ts';
export { Raft, type RaftView } from './raft.ts';
export { ENTRY_OVERHEAD_BYTES, entryBytes, type StoredLog } from './raft-log.ts';
export type { FollowerStatus, RaftStatus } from './status.ts';
export type {
  AppendRequest,
  AppendResponse,
  CommitNotice,
  Config,
  ConfigOutcome,
  ConfigRefusal,
  EntriesWanted,
  Entry,
  EntryKind,
  HardState,
  Heartbeat,
  HeartbeatResponse,
  Incarnation,
  Index,
  LogPosition,
  Member,
  Membership,
  Message,
  MessageType,
  ProposalOutcome,
  ProposalRefusal,
  Quiesce,
  ReadIndexRequest,
  ReadIndexResponse,
  ReadState,
  Ready,
  ReplicaId,
  Role,
  SnapshotMeta,
  SnapshotRequest,
  Term,
  TimeoutNow,
  VoteRequest,
  VoteResponse,
} from './types.ts';
