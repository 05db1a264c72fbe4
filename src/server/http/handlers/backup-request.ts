import { MalformedError, utf8Text } from '../../../base/bytes/index.ts';
import {
  checked,
  integer,
  listOf,
  matches,
  optional,
  orMessage,
  parsedJson,
  pick,
  refine,
  type Shape,
  shape,
  string,
  text,
} from '../../../base/schema/index.ts';
import type { BackupRequest, ClusterSource } from '../../../cluster/backups/index.ts';
import { DAY_MS, isId } from '../../../cluster/backups/index.ts';

const NAME = text(/^[a-zA-Z0-9_.-]{3,255}$/);
const ID = refine(string, 'an id', isId);
const TABLES = optional(listOf(NAME, 1, Infinity));
/** A time is in milliseconds, with the microseconds of a timestamp as its fraction. */
const TIME = shape<number | 'latest'>(
  'a time',
  (value) =>
    value === 'latest' || (typeof value === 'number' && value >= 1 && value <= 2 ** 53 / 1000),
);
const SCHEDULE = refine(
  pick({ everyMs: optional(integer(1_000, 366 * DAY_MS)), keep: optional(integer(1, 100_000)) }),
  'a schedule',
  ({ everyMs, keep }) => everyMs !== undefined || keep !== undefined,
);
const BACKUP = pick({ backup: ID });
const ARCHIVE = pick({ archive: ID, head: NAME, stamp: integer(1) });
const SOURCE: Shape<ClusterSource> = (value, place) =>
  (matches(value, BACKUP) ? BACKUP : ARCHIVE)(value, place);

/** Reads a request from a body of JSON, without members that do not belong to it. If it is malformed, the result says in one line why. */
export function readBackupRequest(body: Uint8Array): BackupRequest | string {
  return orMessage(() => requestOf(Object(parsedJson(utf8Text(body), 'the body'))));
}

function requestOf(given: Readonly<Record<string, unknown>>): BackupRequest {
  const { kind, name, id, schedule, source, backup, time, archive } = given;
  const tables = checked(given['tables'], TABLES, 'tables must be a list of names of tables');
  const suffix = optional(string)(given['suffix'], 'suffix') ?? '';
  switch (kind) {
    case 'create': {
      const message = 'the name of a backup has 3 to 255 letters, digits, "_", "." and "-"';
      return { kind, name: checked(name, NAME, message), tables };
    }
    case 'delete': {
      const message = 'delete needs the id of a backup or an archive, as the list shows it';
      return { kind, id: checked(id, ID, message) };
    }
    case 'schedule': {
      if (schedule === undefined || schedule === null) return { kind };
      const message =
        'a schedule needs everyMs, from a second to a year, or keep, from 1 to 100000';
      return { kind, schedule: checked(schedule, SCHEDULE, message) };
    }
    case 'plan': {
      const common = { kind, tables, suffix, withKeys: given['withKeys'] === true };
      if (time === undefined && matches(backup, NAME)) return { ...common, backup };
      if (backup === undefined && matches(time, TIME) && matches(archive, optional(ID)))
        return { ...common, time, archive };
      throw new MalformedError(
        'a restore needs the id or name of a backup, or a time and perhaps the id of an archive',
      );
    }
    case 'restore-keys':
      return { kind, source: checked(source, SOURCE, 'restore-keys needs the source of a plan') };
    case 'restore-table': {
      const message = 'restore-table needs the source of a plan and a table';
      const members = checked(given, pick({ source: SOURCE, table: NAME }), message);
      return { kind, ...members, suffix, withTtl: given['withTtl'] === true };
    }
    default:
      throw new MalformedError(
        'kind must be create, delete, schedule, plan, restore-keys or restore-table',
      );
  }
}
