import { type Case, cases, contains, equals, invalid, type Row, refuses } from './case.ts';
import { ARN, MADE, NAME } from './own-table.ts';

/** The answers that do not depend on a backup store. test/worlds/backups.test.ts has backups and restores that succeed. */

const CONSTRAINT = invalid(/failed to satisfy constraint/);
const NO_TABLE = refuses('TableNotFoundException', 'Table not found: missing');
const NO_BACKUP = refuses('BackupNotFoundException', /^Backup not found: /);
const NO_RECOVERY = refuses('PointInTimeRecoveryUnavailableException', /is not enabled/);
const DISABLED = contains({
  ContinuousBackupsDescription: {
    PointInTimeRecoveryDescription: { PointInTimeRecoveryStatus: 'DISABLED' },
  },
});
const MISSING_ARN = 'arn:aws:dynamodb:local:000000000000:table/missing';
const ID = '01489602797149-73d8d5bc';
const BAD_NAMES = ['', 'ab', 'with space', 'a/b/c', 'x'.repeat(256)];

function badNames(parameter: string, others: object): Row[] {
  return BAD_NAMES.map((name) => [
    `${parameter} "${name.slice(0, 12)}"`,
    { ...others, [parameter]: name },
    CONSTRAINT,
  ]);
}

function ofBackups(others: object = {}): Row[] {
  const arns = {
    'a missing table': `${MISSING_ARN}/backup/${ID}`,
    'another region and account': `arn:aws:dynamodb:eu-west-1:123456789012:table/missing/backup/${ID}`,
    'an id of another form': `${MISSING_ARN}/backup/nightly`,
    'no id': `${MISSING_ARN}/backup/`,
    'a path as the id': `${MISSING_ARN}/backup/../${ID}`,
    'a table': MISSING_ARN,
    'an export': `${MISSING_ARN}/export/${ID}`,
  };
  return [
    ...Object.entries(arns).map(
      ([title, BackupArn]): Row => [`the ARN of ${title}`, { ...others, BackupArn }, NO_BACKUP],
    ),
    [
      'a table without that backup',
      { ...others, BackupArn: `${ARN}/backup/${ID}` },
      NO_BACKUP,
      MADE,
    ],
    ['no ARN', { ...others }, CONSTRAINT],
    ['an ARN of 1025 characters', { ...others, BackupArn: 'x'.repeat(1025) }, CONSTRAINT],
  ];
}

const recovery = (PointInTimeRecoveryEnabled: boolean, RecoveryPeriodInDays?: number) => ({
  PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled, RecoveryPeriodInDays },
});
const NONE = equals({ BackupSummaries: [] });
const COPY = { TargetTableName: 'copy' };
const LATEST = { ...COPY, UseLatestRestorableTime: true };

export const backups: readonly Case[] = [
  ...cases('CreateBackup', 'derived', [
    ...badNames('BackupName', { TableName: 'missing' }),
    ...badNames('TableName', { BackupName: 'nightly' }),
    ['a missing table', { TableName: 'missing', BackupName: 'nightly' }, NO_TABLE],
    ['a missing table by its ARN', { TableName: MISSING_ARN, BackupName: 'nightly' }, NO_TABLE],
  ]),
  ...cases('DescribeBackup', 'derived', ofBackups()),
  ...cases('DeleteBackup', 'derived', ofBackups()),
  ...cases('RestoreTableFromBackup', 'derived', [
    ...ofBackups(COPY),
    ...badNames('TargetTableName', { BackupArn: `${MISSING_ARN}/backup/${ID}` }),
  ]),
  ...cases('ListBackups', 'derived', [
    ...['USER', 'SYSTEM', 'AWS_BACKUP', 'ALL'].map(
      (BackupType): Row => [
        `of the type ${BackupType}`,
        { TableName: NAME, BackupType },
        NONE,
        MADE,
      ],
    ),
    ['of a missing table', { TableName: 'missing' }, NONE],
    [
      'in a range of time',
      { TimeRangeLowerBound: 1, TimeRangeUpperBound: 2 },
      NONE,
      { isRaw: true },
    ],
    [
      'after a backup',
      { TableName: 'missing', ExclusiveStartBackupArn: `${MISSING_ARN}/backup/${ID}` },
      NONE,
    ],
    ['an unknown type', { BackupType: 'OTHER' }, CONSTRAINT],
    ['a limit of 0', { Limit: 0 }, CONSTRAINT],
    ['a limit of 101', { Limit: 101 }, CONSTRAINT],
  ]),
  ...cases('DescribeContinuousBackups', 'derived', [
    ...badNames('TableName', {}),
    ['no table', {}, CONSTRAINT],
    ['by an ARN', { TableName: ARN }, DISABLED, MADE],
    ['a missing table by its ARN', { TableName: MISSING_ARN }, NO_TABLE],
  ]),
  ...cases('UpdateContinuousBackups', 'derived', [
    ...badNames('TableName', recovery(true)),
    ['off while it is off', { TableName: NAME, ...recovery(false) }, DISABLED, MADE],
    ['a missing table', { TableName: 'missing', ...recovery(true) }, NO_TABLE],
    ['no specification', { TableName: 'missing' }, CONSTRAINT],
    ['a period of 0 days', { TableName: 'missing', ...recovery(true, 0) }, CONSTRAINT],
    ['a period of 36 days', { TableName: 'missing', ...recovery(true, 36) }, CONSTRAINT],
  ]),
  ...cases('RestoreTableToPointInTime', 'derived', [
    ...badNames('TargetTableName', { ...LATEST, SourceTableName: 'missing' }),
    ['a table without recovery', { ...LATEST, SourceTableName: NAME }, NO_RECOVERY, MADE],
    ['the same by its ARN', { ...LATEST, SourceTableArn: ARN }, NO_RECOVERY, MADE],
    ['a missing table', { ...LATEST, SourceTableName: 'missing' }, NO_TABLE],
    ['no source', LATEST, invalid(/exactly one of SourceTableArn and SourceTableName/)],
    ['no time', { ...COPY, SourceTableName: 'missing' }, invalid(/Either one of RestoreDateTime/)],
  ]),
];
