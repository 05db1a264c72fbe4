import { type Feature, type FeatureLevel, supports } from '../../base/levels/index.ts';
import { deleteKey, putKey, requireKeys } from './access-keys.ts';
import { archiveAdvanced, setPointInTime } from './backups/archives.ts';
import {
  backupCut,
  backupSized,
  beginBackup,
  endBackup,
  scheduleBackups,
} from './backups/backups.ts';
import type { CopiedParts } from './backups/copied-parts.ts';
import { advanceShare, declineImport, releaseShare, takeShare } from './backups/import-shares.ts';
import { restoreFailed } from './backups/restores.ts';
import { claimStore } from './backups/store-claims.ts';
import { advanceTransfer, beginTransfer, transferRecorded } from './backups/transfers.ts';
import { decideBatch, decideReport } from './batches.ts';
import { type Change, type ControllerState, DONE, LEVEL_TOO_LOW, refused } from './change.ts';
import type { Command, ControllerCommand } from './command.ts';
import { join, leave, moveShard } from './placement/assignment.ts';
import { form, moveReplica, renewReplicas } from './placement/members.ts';
import {
  drainNode,
  forgetNodes,
  limitBackground,
  preferZone,
  raiseLevel,
  removeNode,
  setReplicas,
  undrainNode,
} from './placement/nodes.ts';
import { replaceNode } from './placement/replacement.ts';
import { addGroup, place } from './placement/steps.ts';
import { abandonReplica, deleteOrDrain, replicaDrained } from './regions/deletion.ts';
import {
  advanceReplicas,
  applyReplicaReport,
  beginCopy,
  changeMembers,
  createReplica,
  rangeCopied,
  releaseTombstones,
  removeReplica,
} from './regions/replicas.ts';
import { followSettings } from './regions/shared-settings.ts';
import { deletionRefused, promiseToStay } from './regions/survivor.ts';
import {
  alterTable,
  createTable,
  reopenShard,
  setInsights,
  setTablePolicy,
  tagTable,
} from './tables/catalogue.ts';
import { recordClockLag } from './tables/clock-lags.ts';
import { createIndex, deleteIndex } from './tables/indexes.ts';
import { mergeShards, splitShard } from './tables/resharding.ts';
import { rollOverShards } from './tables/rollovers.ts';
import { expireSegments, setStreamPolicy } from './tables/streams.ts';

/** The commands of a rebuild are decided by `Rebuild`, at any level: their sender has made sure that all remaining nodes know them. */
type Kind = Exclude<ControllerCommand['kind'], 'begin-recovery' | 'recovery-part' | 'end-recovery'>;

interface CommandKind<Of extends Kind> {
  /** Depends on the state and the command alone, so that it does the same on each replica (S1). */
  readonly decide: (state: ControllerState, command: Command<Of>, parts: CopiedParts) => Change;
  /** Replicas of builds without this feature cannot apply the command, so the leader does not propose it at a lower level (V6). */
  readonly feature?: Feature;
}

/** A new kind of command is a member of `ControllerCommand` and a row here. */
const KINDS: { readonly [Of in Kind]: CommandKind<Of> } = {
  form: { decide: form },
  'create-table': { decide: createTable },
  'delete-table': { decide: deleteOrDrain },
  'alter-table': { decide: alterTable, feature: 'table-changes' },
  'set-table-policy': { decide: setTablePolicy, feature: 'table-policies' },
  'set-stream-policy': { decide: setStreamPolicy, feature: 'stream-policies' },
  'set-insights': { decide: setInsights, feature: 'insights' },
  'tag-table': { decide: tagTable, feature: 'table-changes' },
  'create-index': { decide: createIndex, feature: 'indexes' },
  'delete-index': { decide: deleteIndex, feature: 'indexes' },
  'index-filled': {
    decide: decideReport,
    feature: 'indexes',
  },
  'put-key': { decide: putKey, feature: 'access-keys' },
  'delete-key': { decide: deleteKey, feature: 'access-keys' },
  'require-keys': { decide: requireKeys, feature: 'required-keys' },
  'segments-settled': { decide: decideReport, feature: 'streams' },
  'expire-segments': { decide: expireSegments, feature: 'streams' },
  'record-clock-lag': { decide: recordClockLag, feature: 'clock-lags' },
  'begin-backup': { decide: beginBackup, feature: 'backups' },
  'backup-cut': { decide: backupCut, feature: 'backups' },
  'backup-sized': { decide: backupSized, feature: 'backup-sizes' },
  'part-copied': { decide: decideReport, feature: 'backups' },
  'end-backup': { decide: endBackup, feature: 'backups' },
  'schedule-backups': { decide: scheduleBackups, feature: 'backups' },
  'set-recovery': { decide: setPointInTime, feature: 'backups' },
  'archive-advanced': { decide: archiveAdvanced, feature: 'backups' },
  'claim-store': { decide: claimStore, feature: 'store-claims' },
  'place-directory': { decide: decideReport, feature: 'store-claims' },
  'range-loaded': { decide: decideReport, feature: 'backups' },
  'restore-failed': { decide: restoreFailed, feature: 'backups' },
  'begin-transfer': { decide: beginTransfer, feature: 'backups' },
  'advance-transfer': { decide: advanceTransfer, feature: 'backups' },
  'take-share': { decide: takeShare, feature: 'shared-imports' },
  'advance-share': { decide: advanceShare, feature: 'shared-imports' },
  'release-share': { decide: releaseShare, feature: 'shared-imports' },
  'decline-import': { decide: declineImport, feature: 'shared-imports' },
  'transfer-recorded': { decide: transferRecorded, feature: 'backups' },
  'create-replica': { decide: createReplica, feature: 'global-tables' },
  'change-members': { decide: changeMembers, feature: 'global-tables' },
  'hear-replica': { decide: applyReplicaReport, feature: 'global-tables' },
  'advance-replicas': { decide: advanceReplicas, feature: 'global-tables' },
  'begin-copy': { decide: beginCopy, feature: 'global-tables' },
  'range-copied': { decide: rangeCopied, feature: 'global-tables' },
  'promise-to-stay': { decide: promiseToStay, feature: 'deletion-ballots' },
  'deletion-refused': { decide: deletionRefused, feature: 'deletion-ballots' },
  'replica-drained': { decide: replicaDrained, feature: 'replica-drain' },
  'abandon-replica': { decide: abandonReplica, feature: 'replica-drain' },
  'remove-replica': { decide: removeReplica, feature: 'unsent-writes' },
  'release-tombstones': { decide: releaseTombstones, feature: 'unsent-writes' },
  'follow-settings': { decide: followSettings, feature: 'global-tables' },
  'shard-serving': {
    decide: decideReport,
  },
  'reopen-shard': { decide: reopenShard, feature: 'rebuild' },
  'shard-gone': { decide: decideReport },
  join: { decide: join },
  leave: { decide: leave },
  'move-shard': { decide: moveShard },
  'shard-moved': { decide: decideReport },
  'split-shard': { decide: splitShard },
  'merge-shards': { decide: mergeShards },
  'roll-over-shards': { decide: rollOverShards, feature: 'rollovers' },
  'shard-reshaped': { decide: decideReport },
  'move-replica': { decide: moveReplica },
  'renew-replicas': { decide: renewReplicas },
  'members-settled': { decide: decideReport },
  'add-node': { decide: decideReport },
  'replace-node': { decide: replaceNode, feature: 'replacements' },
  'drain-node': { decide: drainNode },
  'undrain-node': { decide: undrainNode, feature: 'undrain' },
  'remove-node': { decide: removeNode },
  'forget-nodes': { decide: forgetNodes },
  batch: { decide: decideBatch, feature: 'command-batches' },
  place: { decide: place },
  'add-group': { decide: addGroup, feature: 'bounded-groups' },
  'limit-background': { decide: limitBackground, feature: 'background-limit' },
  'prefer-zone': { decide: preferZone, feature: 'leader-zone' },
  'set-replicas': { decide: setReplicas, feature: 'five-replicas' },
  'raise-level': { decide: raiseLevel },
  'finish-call': { decide: () => DONE, feature: 'late-attempts' },
  'forget-calls': { decide: () => DONE, feature: 'local-receipts' },
  'check-call': { decide: () => DONE, feature: 'late-attempts' },
};

/** Each row is given commands of its own kind only, which the type of a lookup cannot express. */
const BY_NAME = new Map(Object.entries(KINDS) as unknown as [string, CommandKind<Kind>][]);

export function decide(
  state: ControllerState,
  command: ControllerCommand,
  parts: CopiedParts,
): Change {
  const kind = BY_NAME.get(command.kind);
  if (!kind) return refused(`${command.kind} is not known to this controller`);
  return kind.decide(state, command as Command<Kind>, parts);
}

/** The feature that the cluster's level must have for this kind of command. */
export function featureOf({ kind }: ControllerCommand): Feature | undefined {
  return BY_NAME.get(kind)?.feature;
}

/** Returns the reason why a cluster of this level does not accept the command, or undefined if it does. */
export function levelRefusal(level: FeatureLevel, command: ControllerCommand): string | undefined {
  const feature = featureOf(command);
  return feature && !supports(level, feature) ? LEVEL_TOO_LOW : undefined;
}
