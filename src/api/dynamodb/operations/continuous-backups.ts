import { MissingKeyError, StoreError, toMs, wait } from '../../../base/ports/index.ts';
import {
  type ArchivedTable,
  type Backups,
  DamagedError,
  definitionOf,
  latestOffered,
  type NamedHead,
  nextSecond,
  offeredWindows,
  RECOVERY_DAYS_MAX,
  SECOND,
  snapshotInArchive,
  type TableSnapshot,
  tablesAt,
  timeText,
  wholeSeconds,
} from '../../../cluster/backups/index.ts';
import { recordWith, type Table } from '../../../state/controller/index.ts';
import { authorizeStored, backupOperation, backupsFor, tableToBackUp } from '../backups/calls.ts';
import { isBeforeOffered } from '../backups/export-times.ts';
import { replayRestore, restoreParameters, restoreTable } from '../backups/restore.ts';
import type { Call } from '../call.ts';
import { optional, required, structure } from '../decode/collections.ts';
import { boolean, integer, string, timestamp } from '../decode/shape.ts';
import { managedTableName } from '../decode/table-name.ts';
import { ApiError, validationError } from '../errors.ts';
import { tableNameOf } from '../plan/resource.ts';
import { presentTable } from '../plan/table.ts';
import { tableIn } from '../table-calls.ts';

/** Tools such as Terraform describe the recovery of every table, and should not wait for a store that hangs. Milliseconds. */
const HEAD_MS_MAX = 3_000;

/** A new window has no whole second before the next round, which comes within this many milliseconds at the default interval. */
const ROUND_MS_MAX = 11_000;

const POLL_MS = 50;

const TableName = required(managedTableName());

export const describeContinuousBackups = backupOperation(
  'DescribeContinuousBackups',
  structure('DescribeContinuousBackupsInput', { TableName }),
  async (parameters, call) =>
    describePointInTime(call, await tableToBackUp(call, parameters.TableName), ROUND_MS_MAX),
);

const specification = structure('PointInTimeRecoverySpecification', {
  PointInTimeRecoveryEnabled: required(boolean()),
  RecoveryPeriodInDays: optional(integer({ min: 1, max: RECOVERY_DAYS_MAX })),
});

export const updateContinuousBackups = backupOperation(
  'UpdateContinuousBackups',
  structure('UpdateContinuousBackupsInput', {
    TableName,
    PointInTimeRecoverySpecification: required(specification),
  }),
  async (parameters, call) => {
    const { PointInTimeRecoveryEnabled: isOn, RecoveryPeriodInDays: days = RECOVERY_DAYS_MAX } =
      parameters.PointInTimeRecoverySpecification;
    const table = await tableToBackUp(call, parameters.TableName);
    if (table.status === 'DELETING')
      throw new ApiError('TableNotFoundException', `Table not found: ${table.spec.name}`);
    if (table.status === 'CREATING')
      throw new ApiError(
        'ContinuousBackupsUnavailableException',
        `Backups are being enabled for the table: ${table.spec.name}. Please retry later`,
      );
    if (!isOn && !table.archive) return describePointInTime(call, table, 0);
    const backups = backupsFor(call);
    await backups.setPointInTime(table, isOn ? days : undefined, call);
    await whenRestorable(backups, table);
    const changed = recordWith(backups.client.cluster.map.tables, table.id) ?? table;
    return describePointInTime(call, changed, HEAD_MS_MAX);
  },
  async (receipt, _, call) => {
    await whenRestorable(backupsFor(call), tableIn(receipt));
    return describePointInTime(call, tableIn(receipt), HEAD_MS_MAX);
  },
);

function whenRestorable(backups: Backups, { id }: Table): Promise<void> {
  return backups.settled(({ tables }) => recordWith(tables, id)?.archive?.isRestorable !== false);
}

/** Reads the head. If the table's window has just begun and has no whole second yet, it waits for the round that brings one. */
async function withWholeSecond(
  backups: Backups,
  table: Table | undefined,
  limitMs: number,
  read: () => Promise<NamedHead | undefined>,
): Promise<NamedHead | undefined> {
  const { clock, cluster } = backups.client;
  const until = clock.monotonic() + limitMs;
  for (;;) {
    const head = await read();
    const archived = head?.tables.find(({ id }) => id === table?.archive?.id);
    const from = archived?.windows.at(-1)?.[0];
    if (!archived || from === undefined || nextSecond(from) <= archived.sealed) return head;
    const isStalled = Math.abs(backups.now() - from / 1000) > SECOND / 1000 + ROUND_MS_MAX;
    if (isStalled || cluster.isStopped || clock.monotonic() >= until) return head;
    await wait(clock, POLL_MS);
  }
}

/** The times are left out while there is nothing to restore. If the store is unavailable, they are the last ones that this node has read. */
async function describePointInTime(
  { backups }: Call,
  table: Table,
  waitMs: number,
): Promise<object> {
  const { archive } = table;
  const head =
    archive &&
    backups &&
    (await withWholeSecond(backups, table, waitMs, () =>
      backups
        .within(HEAD_MS_MAX, backups.head(backups.client.cluster.map))
        .catch((error: unknown) => {
          if ([StoreError, DamagedError, MissingKeyError].some((kind) => error instanceof kind))
            return backups.catalogue.knownHead(backups.client.cluster.map.backups?.archive?.name);
          throw error;
        }),
    ));
  const isOffered = head && !backups?.isAhead(head);
  const archived = isOffered ? head.tables.find(({ id }) => id === archive?.id) : undefined;
  const [earliest, latest] =
    (archived &&
      wholeSeconds(archived)
        .at(-1)
        ?.map((ms) => ms / 1000)) ??
    [];
  return {
    ContinuousBackupsDescription: {
      ContinuousBackupsStatus: 'ENABLED',
      PointInTimeRecoveryDescription: {
        PointInTimeRecoveryStatus: archive ? 'ENABLED' : 'DISABLED',
        RecoveryPeriodInDays: archive?.days,
        EarliestRestorableDateTime: earliest,
        LatestRestorableDateTime: latest,
      },
    },
  };
}

const restoreInput = structure('RestoreTableToPointInTimeInput', {
  SourceTableArn: optional(string({ min: 1, max: 1024 })),
  SourceTableName: optional(managedTableName()),
  UseLatestRestorableTime: optional(boolean()),
  RestoreDateTime: optional(timestamp()),
  ...restoreParameters,
});

/** Unlike in DynamoDB, the source may be a table that has been deleted. */
export const restoreTableToPointInTime = backupOperation(
  'RestoreTableToPointInTime',
  restoreInput,
  async (parameters, call) => {
    const {
      SourceTableArn: arn,
      SourceTableName,
      UseLatestRestorableTime: isLatest = false,
      RestoreDateTime: seconds,
    } = parameters;
    const name = arn === undefined ? SourceTableName : tableNameOf(call, arn);
    if (name === undefined || (SourceTableName ?? name) !== name)
      throw validationError(
        'Invalid Request: exactly one of SourceTableArn and SourceTableName must be specified',
      );
    if (isLatest === (seconds !== undefined))
      throw validationError(
        isLatest
          ? 'Invalid Request: Both RestoreDateTime and UseLatestRestorableTime cannot be set for point-in-time restore request. Please specify either RestoreDateTime time or UseLatestRestorableTime'
          : 'Invalid Request: Either one of RestoreDateTime or UseLatestRestorableTime must be specified, but not both',
      );
    const present = await presentTable(call, name);
    // A caller without the right learns nothing about the archive.
    const found = await findSnapshot(call, name, present, seconds).catch((error: unknown) => {
      authorizeStored(call, name, present, undefined);
      throw error;
    });
    authorizeStored(call, name, present, found.definition);
    return restoreTable(call, found, parameters);
  },
  replayRestore,
);

async function findSnapshot(
  { backups }: Call,
  name: string,
  present: Table | undefined,
  seconds: number | undefined,
): Promise<TableSnapshot> {
  const head =
    backups &&
    (await withWholeSecond(backups, present, ROUND_MS_MAX, () =>
      backups.head(backups.client.cluster.map),
    ));
  const isLive = ({ id }: ArchivedTable) => id === present?.archive?.id;
  const isOff = ({ uuid, id }: ArchivedTable) =>
    uuid === present?.uuid && id !== present.archive?.id;
  const named =
    head?.tables
      .filter((table) => table.name === name && !isOff(table))
      .sort((a, b) => a.id - b.id) ?? [];
  // The latest time of a table that exists is never that of an earlier table with its name.
  const tables = seconds === undefined ? (present ? named.filter(isLive) : named.slice(-1)) : named;
  if (!backups || !head || !tables.some(({ windows }) => windows.length > 0)) {
    if (!present) throw new ApiError('TableNotFoundException', `Table not found: ${name}`);
    const reason = present.archive ? 'is still being prepared' : 'is not enabled';
    throw new ApiError(
      'PointInTimeRecoveryUnavailableException',
      `Point in time recovery ${reason} for table '${name}'`,
    );
  }
  if (seconds === undefined ? backups.isAhead(head) : backups.isInDoubt(head))
    throw new ApiError(
      'PointInTimeRecoveryUnavailableException',
      `Point in time recovery is not available for table '${name}' while the clocks disagree or have just jumped`,
    );
  const stamp =
    seconds === undefined
      ? (latestOffered(head, tables, SECOND) ?? 0)
      : Math.round(SECOND * seconds);
  const [table] = tablesAt(tables, stamp);
  if (!table || isBeforeOffered(table, stamp)) {
    const [earliest = 0, latest = 0] = tables.flatMap((one) => offeredWindows(one)).at(-1) ?? [];
    const [asked, from, to] = [toMs(stamp), earliest, latest].map(quotedTime);
    throw new ApiError(
      'InvalidRestoreTimeException',
      `RestoreDateTime ${asked} must be within EarliestRestorableDateTime ${from} and LatestRestorableDateTime ${to} for table '${name}'`,
    );
  }
  const snapshot = await snapshotInArchive(backups.catalogue.access, head.archive, table, stamp);
  return present && isLive(table) ? { ...snapshot, definition: definitionOf(present) } : snapshot;
}

/** The last time that JavaScript can format, in milliseconds. */
const TIME_MAX = 8.64e15;

function quotedTime(ms: number): string {
  return `'${timeText(Math.max(0, Math.min(ms, TIME_MAX))).replace('.000Z', 'Z')}'`;
}
