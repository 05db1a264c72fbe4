import { utf8Text } from '../../../base/bytes/index.ts';
import type { BackupRequest, ClusterSource } from '../../../cluster/backup/index.ts';
import { DAY_MS, isId } from '../../../cluster/backup/index.ts';

const NAME = /^[a-zA-Z0-9_.-]{3,255}$/;
const EVERY_MS_MIN = 1_000;

type Members = Readonly<Record<string, unknown>>;

/** Reads a request from a body of JSON, without members that do not belong to it. If it is malformed, the result says in one line why. */
export function readBackupRequest(body: Uint8Array): BackupRequest | string {
  let given: Members;
  try {
    given = membersOf(JSON.parse(utf8Text(body)));
  } catch {
    return 'the body is not JSON';
  }
  const { kind, name, tables, id, table, suffix = '' } = given;
  if (tables !== undefined && !(Array.isArray(tables) && tables.length > 0 && tables.every(isName)))
    return 'tables must be a list of names of tables';
  if (typeof suffix !== 'string') return 'suffix must be text';
  const source = readSource(membersOf(given['source']));
  switch (kind) {
    case 'create':
      return isName(name)
        ? { kind, name, tables }
        : 'the name of a backup has 3 to 255 letters, digits, "_", "." and "-"';
    case 'delete':
      return isAnId(id)
        ? { kind, id }
        : 'delete needs the id of a backup or an archive, as the list shows it';
    case 'schedule':
      return readSchedule(given['schedule']);
    case 'plan': {
      const { backup, time, archive } = given;
      const common = { kind, tables, suffix, withKeys: given['withKeys'] === true };
      if (isName(backup) && time === undefined) return { ...common, backup };
      const isOfArchive = backup === undefined && (time === 'latest' || isTime(time));
      return isOfArchive && (archive === undefined || isAnId(archive))
        ? { ...common, time, archive }
        : 'a restore needs the id or name of a backup, or a time and perhaps the id of an archive';
    }
    case 'restore-keys':
      return source ? { kind, source } : 'restore-keys needs the source of a plan';
    case 'restore-table':
      return source && isName(table)
        ? { kind, source, table, suffix, withTtl: given['withTtl'] === true }
        : 'restore-table needs the source of a plan and a table';
    default:
      return 'kind must be create, delete, schedule, plan, restore-keys or restore-table';
  }
}

function readSchedule(schedule: unknown): BackupRequest | string {
  if (schedule === undefined || schedule === null) return { kind: 'schedule' };
  const { everyMs, keep } = membersOf(schedule);
  return isWhole(everyMs, EVERY_MS_MIN, 366 * DAY_MS) && isWhole(keep, 1, 100_000)
    ? { kind: 'schedule', schedule: { everyMs, keep } }
    : 'a schedule needs everyMs, from a second to a year, and keep, from 1 to 100000';
}

function readSource({ backup, archive, head, stamp }: Members): ClusterSource | undefined {
  if (isAnId(backup)) return { backup };
  return isAnId(archive) && isName(head) && isWhole(stamp, 1, Number.MAX_SAFE_INTEGER)
    ? { archive, head, stamp }
    : undefined;
}

function membersOf(value: unknown): Members {
  return typeof value === 'object' && value !== null ? (value as Members) : {};
}

function isName(value: unknown): value is string {
  return typeof value === 'string' && NAME.test(value);
}

function isAnId(value: unknown): value is string {
  return typeof value === 'string' && isId(value);
}

/** In milliseconds, with the microseconds of a stamp as its fraction. */
function isTime(value: unknown): value is number {
  return typeof value === 'number' && value >= 1 && value <= 2 ** 53 / 1000;
}

function isWhole(value: unknown, least: number, most: number): value is number {
  return Number.isInteger(value) && Number(value) >= least && Number(value) <= most;
}
