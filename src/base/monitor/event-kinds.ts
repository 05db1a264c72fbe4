export type EventLevel = 'info' | 'warning';

/**
 * All events by the name in their field `event`, with their levels. Programs match on these names, so that none may change. The
 * table in docs/internals/events.md says when each is logged.
 */
export const EVENT_LEVELS = {
  'node-started': 'info',
  'node-frozen': 'warning',
  'node-rolled-back': 'warning',
  'node-unfit': 'warning',
  'node-fit': 'info',
  'cluster-formed': 'info',
  'disk-full': 'warning',
  'disk-freed': 'info',
  'replica-stopped': 'warning',
  'replica-differs': 'warning',
  'shard-recopied': 'info',
  'shard-differs': 'warning',
  'job-failed': 'warning',
  'stream-trimmed': 'warning',
  'store-failed': 'warning',
  'store-back': 'info',
  'backup-failed': 'warning',
  'backup-incomplete': 'warning',
  'backup-damaged': 'warning',
  'backups-restarted': 'warning',
  'archive-gap': 'warning',
  'restore-failed': 'warning',
  'import-failed': 'warning',
  'export-failed': 'warning',
  'table-replicated': 'info',
  'table-recopied': 'info',
} as const satisfies Record<string, EventLevel>;

export type EventName = keyof typeof EVENT_LEVELS;
