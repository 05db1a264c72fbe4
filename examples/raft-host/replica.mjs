// One replica of a key-value map: what a host does for the consensus core, in the order that keeps the promises.
//
// The core decides, and does no input or output. The replica writes, sends, applies and answers. It gets its disk, its network
// and its ticks from outside, so that it runs on a real machine (../raft-host.mjs) and on a simulated one
// (../raft-host-simulated.mjs).
import { Raft } from 'flotilla/raft';
import { Log } from './log.mjs';

/** The number of entries between two snapshots of the map. */
const SNAPSHOT_EVERY = 100;
/** The number of entries before the snapshot that stay in the log. A follower that lacks more of them gets the whole map. */
const ENTRIES_KEPT = 20;
/** The longest time that a caller waits, in ticks. */
const TIMEOUT_TICKS = 50;
/** The entry may be committed already, or later, or never. */
const UNKNOWN = 'unknown whether it was done';

export class Replica {
  /** Others may read its state, and must not change it. */
  raft;
  #log;
  #send;
  #onFailure;
  /** This is the state machine. `#applied` is the position of the last entry in it. */
  #map;
  #applied;
  /** Each proposal waits for the entry at its index, which is the key. */
  #proposals = new Map();
  /** The key is the context. */
  #reads = new Map();
  #nextContext;
  /** A leader keeps the snapshot here that it offers, and a follower the one that it was offered. */
  #offered;
  #ticks = 0;
  #isWorking = false;
  #isStopped = false;
  #work = Promise.resolve();

  /**
   * `disk` holds the log that `createLog` made. `send` takes packets, which may get lost. `onFailure` gets the error that stopped
   * the replica, and should end the process.
   */
  static async start({ disk, send, randomBelow, onFailure }) {
    return new Replica(await Log.open(disk), send, randomBelow, onFailure);
  }

  constructor(log, send, randomBelow, onFailure) {
    this.#log = log;
    this.#send = send;
    this.#onFailure = onFailure;
    const { id, incarnation, hardState, snapshot, compacted, entries } = log.contents;
    const { meta, state } = snapshot;
    this.#map = new Map(JSON.parse(state));
    this.#applied = { index: meta.index, term: meta.term };
    // Contexts begin at a random number, so that a late answer to a read from before a restart matches no new read.
    this.#nextContext = 1 + randomBelow(2 ** 32);
    this.raft = new Raft({
      id,
      incarnation,
      hardState,
      compacted,
      entries,
      applied: meta.index,
      config: meta.config,
      // A replica without a configuration waits for its first snapshot.
      canVote: meta.config.incoming.length > 0,
      quarantine: 0,
      electionTicks: 10,
      heartbeatTicks: 2,
      quiesceTicks: 0,
      preVote: true,
      checkQuorum: true,
      appendEmptyEntry: true,
      appendBytesMax: 256 * 1024,
      inflightBytesMax: 2 * 1024 * 1024,
      uncommittedBytesMax: 32 * 1024 * 1024,
      randomBelow,
    });
  }

  // Clients call these three methods. When a promise rejects, a client may ask again, here or at another replica.

  /** Resolves when the entry is committed and applied here: a majority has it on disk. */
  put(key, value) {
    return new Promise((resolve, reject) => {
      const command = new TextEncoder().encode(JSON.stringify({ key, value }));
      this.#do(() => {
        const outcome = this.raft.propose(command);
        if (!outcome.accepted) return reject(new Error(`not done: ${outcome.reason}`));
        const { index, term } = outcome;
        // The log had another entry here, which an earlier caller waits for. Another leader has removed it from this log.
        this.#proposals.get(index)?.reject(new Error(UNKNOWN));
        this.#proposals.set(index, { term, resolve, reject, until: this.#ticks + TIMEOUT_TICKS });
      });
      if (this.#isStopped) reject(new Error('not done: stopped'));
    });
  }

  /** Reads linearizably, on any replica: the answer includes every `put` that was answered before this call. */
  get(key) {
    return new Promise((resolve, reject) => {
      const context = this.#nextContext++;
      const until = this.#ticks + TIMEOUT_TICKS;
      this.#reads.set(context, { key, index: Infinity, resolve, reject, until });
      this.#do(() => {
        if (!this.raft.readIndex(context)) this.#endRead(context, 'no leader is known');
      });
      if (this.#isStopped) this.#endRead(context, 'stopped');
    });
  }

  /** Changes the members, if this replica leads. See `Raft.proposeConfig`. */
  setMembers(membership) {
    let outcome;
    this.#do(() => {
      outcome = this.raft.proposeConfig(membership);
    });
    return outcome;
  }

  // The outside world calls these methods.

  tick() {
    this.#ticks++;
    for (const [index, { until, reject }] of this.#proposals) {
      if (until > this.#ticks) continue;
      this.#proposals.delete(index);
      reject(new Error(UNKNOWN));
    }
    for (const [context, { until }] of this.#reads) {
      if (until <= this.#ticks) this.#endRead(context, 'no answer');
    }
    this.#do(() => this.raft.tick());
  }

  /** A packet has come from another replica. */
  receive({ message, state }) {
    this.#do(() => {
      if (state) this.#offered = { meta: message.snapshot, state };
      this.raft.step(message);
    });
  }

  /** The connection to another replica was lost. `refused` says that no process listens there. */
  reportUnreachable(id, refused) {
    this.#do(() => this.raft.reportUnreachable(id, refused));
  }

  async stop() {
    this.#halt();
    await this.#work;
    await this.#log.close();
  }

  #do(call) {
    if (this.#isStopped) return;
    try {
      call();
    } catch (error) {
      this.#fail(error);
      return;
    }
    if (this.#isWorking) return;
    this.#isWorking = true;
    this.#work = this.#doWhatIsReady().catch((error) => this.#fail(error));
  }

  /** An invariant was broken or the disk has failed. The next message could be wrong, so the replica sends nothing more. */
  #fail(error) {
    if (this.#isStopped) return;
    this.#halt();
    this.#onFailure(error);
  }

  #halt() {
    this.#isStopped = true;
    for (const { reject } of this.#proposals.values()) reject(new Error(UNKNOWN));
    for (const context of [...this.#reads.keys()]) this.#endRead(context, 'stopped');
    this.#proposals.clear();
  }

  // The core says what is to be done.

  /** Carries out one `Ready` after the other. All proposals that arrive during a write share the next write. */
  async #doWhatIsReady() {
    // The caller may propose more before this function goes on. Then all of it is in one `Ready`.
    await undefined;
    while (!this.#isStopped && this.raft.hasReady()) await this.#carryOut(this.raft.ready());
    this.#isWorking = false;
  }

  async #carryOut(ready) {
    // 1. These messages promise nothing that a crash could undo. The followers write the leader's entries while the leader does.
    this.#sendAll(ready.messages);

    // 2. Term, vote and entries are durable before any other replica hears of them. A replica that forgets its vote in a crash could vote
    // twice in a term, and elect two leaders. An entry that was acknowledged and then forgotten could be committed and lost.
    if (ready.writeNumber > 0) {
      const { hardState, logReset, entries } = ready;
      await this.#log.append({ hardState, logReset, entries });
      if (this.#isStopped) return;
      this.raft.persisted(ready.writeNumber);
      this.#sendAll(ready.messagesAfterWrite);
    }

    // 3. Committed entries are applied in order. The write comes first, so that a snapshot of the map is never ahead of the log on disk.
    for (const entry of ready.committedEntries) this.#apply(entry);
    if (ready.committedEntries.length > 0) this.raft.applied(this.#applied.index);

    // 4. The leader has confirmed these reads. Each is answered when the map has all entries up to its index.
    for (const { context, index, rejected } of ready.readStates) {
      const read = this.#reads.get(context);
      if (rejected) this.#endRead(context, 'the leader has changed');
      else if (read) read.index = index;
    }
    this.#answerReads();

    // 5. The leader has trimmed entries that this replica lacks. It offers the whole map instead.
    if (ready.snapshot) await this.#install(ready.snapshot.meta);

    // 6. This replica leads, and has trimmed entries that these followers lack.
    for (const to of ready.snapshotsWanted) this.#offer(to);

    // 7. A snapshot takes the place of old entries, so that the log does not grow for ever.
    const { index } = this.#log.contents.snapshot.meta;
    if (!this.#isStopped && this.#applied.index - index >= SNAPSHOT_EVERY) await this.#trim();
  }

  #sendAll(messages) {
    for (const message of messages) {
      // The core offers a snapshot, and the host sends its content. Here both travel together; a large state is better fetched in parts.
      const isOffer = message.type === 'snapshot-request';
      const isThis = isOffer && message.snapshot.index === this.#offered?.meta.index;
      this.#send(isThis ? { message, state: this.#offered.state } : { message });
    }
  }

  #apply({ index, term, kind, data }) {
    this.#applied = { index, term };
    // Entries of the other kinds belong to the core: a new leader's empty entry, and changes of members.
    if (kind === 'normal') {
      const { key, value } = JSON.parse(new TextDecoder().decode(data));
      this.#map.set(key, value);
    }
    const proposal = this.#proposals.get(index);
    if (!proposal) return;
    this.#proposals.delete(index);
    if (proposal.term === term) proposal.resolve();
    else proposal.reject(new Error('not done: another leader has replaced it'));
  }

  #answerReads() {
    for (const [context, { key, index, resolve }] of this.#reads) {
      if (index > this.#applied.index) continue;
      this.#reads.delete(context);
      resolve(this.#map.get(key));
    }
  }

  #endRead(context, reason) {
    this.#reads.get(context)?.reject(new Error(`not read: ${reason}`));
    this.#reads.delete(context);
  }

  // A snapshot is the map after an entry, with the entry's index and term, and the configuration at that index.

  #snapshot() {
    const { index, term } = this.#applied;
    return {
      meta: { index, term, config: this.raft.configAt(index) },
      state: JSON.stringify([...this.#map]),
    };
  }

  /** Old entries may go when a durable snapshot has them. Here one new file has the snapshot and lacks the entries. */
  async #trim() {
    const { contents } = this.#log;
    // A follower that installs a snapshot needs the entries after it.
    const offered = this.raft.status().followers.map(({ snapshotIndex }) => snapshotIndex);
    const needed = Math.min(this.#applied.index - ENTRIES_KEPT, ...offered.filter(Boolean));
    const index = Math.max(contents.compacted.index, needed);
    const [compacted, ...entries] = [contents.compacted, ...contents.entries].slice(
      index - contents.compacted.index,
    );
    await this.#log.replace({
      ...contents,
      snapshot: this.#snapshot(),
      compacted: { index, term: compacted.term },
      entries,
    });
    this.raft.compact(index);
  }

  #offer(to) {
    if (this.#applied.index === 0) {
      this.raft.snapshotUnavailable(to);
      return;
    }
    this.#offered = this.#snapshot();
    this.raft.snapshotReady(to, this.#offered.meta);
  }

  async #install(meta) {
    const offered = this.#offered;
    if (offered?.meta.index !== meta.index || offered.meta.term !== meta.term) {
      this.raft.snapshotFailed(meta);
      return;
    }
    // The snapshot is durable before the leader hears that this replica has it.
    await this.#log.append({ snapshot: offered });
    if (this.#isStopped) return;
    this.#map = new Map(JSON.parse(offered.state));
    this.#applied = { index: meta.index, term: meta.term };
    this.raft.snapshotInstalled(meta);
    this.#answerReads();
  }
}
