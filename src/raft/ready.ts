import type { Core } from './core.ts';
import { entryBytes } from './raft-log.ts';
import { canStartRound, startRound } from './reads.ts';
import { sendAppends } from './replication.ts';
import type { Entry, Message, Ready } from './types.ts';

export function hasReady(core: Core): boolean {
  const { log, role } = core;
  return (
    core.messages.length > 0 ||
    core.messagesAfterWrite.length > 0 ||
    mustWrite(core) ||
    (core.installing === undefined && log.taken < log.commit) ||
    core.readStates.length > 0 ||
    core.snapshotOffer !== undefined ||
    core.snapshotsWanted.length > 0 ||
    core.entriesWanted.length > 0 ||
    (role.name === 'leader' && (role.sendDue || canStartRound(core, role)))
  );
}

// A new commit index alone is not worth a write, since a restarted replica learns it from its leader.
function mustWrite(core: Core): boolean {
  const { hardStateOut, log } = core;
  return (
    log.written < log.lastIndex ||
    core.term !== hardStateOut.term ||
    core.vote !== hardStateOut.vote ||
    core.logReset !== undefined
  );
}

/** Returns all pending work, and marks it as handed to the host. */
export function takeReady(core: Core): Ready {
  const { log, role } = core;
  if (role.name === 'leader') {
    if (canStartRound(core, role)) startRound(core, role);
    if (role.sendDue) {
      role.sendDue = false;
      sendAppends(core, role);
    }
  }

  let hardState: Ready['hardState'];
  let entries: readonly Entry[] = [];
  let writeNumber = 0;
  const { logReset } = core;
  if (mustWrite(core)) {
    const { term, vote, hardStateOut } = core;
    if (
      term !== hardStateOut.term ||
      vote !== hardStateOut.vote ||
      (log.commit !== hardStateOut.commit && (core.isCommitDue || !core.isBusy))
    ) {
      hardState = { term, vote, commit: log.commit };
      core.hardStateOut = hardState;
      core.isCommitDue = false;
    }
    entries = log.takeUnwritten();
    core.logReset = undefined;
    writeNumber = core.writes.issue(hardState, entries.at(-1)?.index ?? 0, sum(entries));
  }

  const messagesAfterWrite = takeMessagesAfterWrite(core, writeNumber);
  const { messages, readStates, snapshotsWanted, entriesWanted, snapshotOffer } = core;
  core.messages = [];
  core.readStates = [];
  core.snapshotsWanted = [];
  core.entriesWanted = [];
  core.snapshotOffer = undefined;
  return {
    writeNumber,
    hardState,
    logReset,
    entries,
    snapshot: snapshotOffer,
    messages,
    messagesAfterWrite,
    committedEntries:
      core.installing === undefined && log.taken < log.commit ? log.takeCommitted() : [],
    readStates,
    snapshotsWanted,
    entriesWanted,
  };
}

function sum(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  return bytes;
}

// Decides what happens to messages that must wait for durability if this ready has no write. They wait for the newest write that is
// in flight. If there is none, everything that they promise is durable already, and they are sent at once.
function takeMessagesAfterWrite(core: Core, writeNumber: number): readonly Message[] {
  const waiting = core.messagesAfterWrite;
  if (waiting.length === 0) return [];
  core.messagesAfterWrite = [];
  if (writeNumber !== 0) return waiting;
  if (core.writes.inFlight > 0) core.writes.hold(waiting);
  else for (const message of waiting) core.send(message);
  return [];
}
