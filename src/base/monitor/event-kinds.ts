export type EventLevel = 'info' | 'warning';

/** The events about links, leaders, members and the places of data. */
const OF_TOPOLOGY = {
  'peer-connected': 'info',
  'peer-suspect': 'warning',
  'peer-lost': 'warning',
  'peer-down': 'warning',
  'peer-left': 'info',
  'peer-back': 'info',
  'peer-sick': 'warning',
  'peer-recovered': 'info',
  'peer-disk-full': 'warning',
  'peer-disk-freed': 'info',
  'link-closed': 'info',
  'lookup-failing': 'warning',
  'lookup-recovered': 'info',
  'clock-wrong': 'warning',
  'clock-right': 'info',
  'leader-changed': 'info',
  'majority-lost': 'warning',
  'majority-back': 'info',
  'level-raised': 'info',
  'member-joined': 'info',
  'member-draining': 'info',
  'member-undrained': 'info',
  'member-removed': 'info',
  'member-dead': 'warning',
  'group-created': 'info',
  'replica-moving': 'info',
  'replica-moved': 'info',
  'shard-moving': 'info',
  'shard-moved': 'info',
  'shard-split': 'info',
  'shards-merged': 'info',
  'shard-rolled-over': 'info',
} as const;

/**
 * All events by the name in their field `event`, with their levels. Programs match on these names, so that none may change. The
 * table in docs/internals/events.md says when each is logged.
 */
export const EVENT_LEVELS = {
  ...OF_TOPOLOGY,
  'node-started': 'info',
  'node-misconfigured': 'warning',
  'node-frozen': 'warning',
  'node-rolled-back': 'warning',
  'node-unfit': 'warning',
  'node-sick': 'warning',
  'node-fit': 'info',
  'overload-began': 'warning',
  'overload-ended': 'info',
  'cluster-formed': 'info',
  'shard-lost': 'warning',
  'disk-full': 'warning',
  'disk-freed': 'info',
  'compaction-began': 'info',
  'compaction-ended': 'info',
  'compaction-failed': 'warning',
  'directory-lost': 'warning',
  'directory-redundant': 'warning',
  'directory-error': 'warning',
  'replica-stopped': 'warning',
  'replica-differs': 'warning',
  'shard-recopied': 'info',
  'shard-differs': 'warning',
  'message-dropped': 'warning',
  'job-failed': 'warning',
  'spill-failed': 'warning',
  'stream-trimmed': 'warning',
  'rollovers-delayed': 'warning',
  'store-failed': 'warning',
  'store-back': 'info',
  'backup-failed': 'warning',
  'backup-incomplete': 'warning',
  'backup-damaged': 'warning',
  'backups-restarted': 'warning',
  'archive-gap': 'warning',
  'restore-failed': 'warning',
  'import-failed': 'warning',
  'import-declined': 'warning',
  'import-reassigned': 'info',
  'export-failed': 'warning',
  'table-replicated': 'info',
  'table-recopied': 'info',
} as const satisfies Record<string, EventLevel>;

export type EventName = keyof typeof EVENT_LEVELS;

export function isOfTopology(event: string): boolean {
  return event in OF_TOPOLOGY;
}
