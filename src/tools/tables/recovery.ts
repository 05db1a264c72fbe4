import type { ApiClient } from '../client/index.ts';
import { type Members, membersOf } from '../formats/index.ts';

/** CloudFormation has this among the properties of a table or a replica. It takes a call of UpdateContinuousBackups. */
export const RECOVERY = 'PointInTimeRecoverySpecification';

/** DynamoDB's default period of point-in-time recovery. */
const RECOVERY_DAYS = 35;

/** The period that a specification asks for. Undefined: recovery is off. */
export function recoveryDaysOf(specification: unknown): number | undefined {
  if (specification === undefined) return undefined;
  const {
    PointInTimeRecoveryEnabled = false,
    RecoveryPeriodInDays = RECOVERY_DAYS,
    ...unknown
  } = membersOf(specification);
  const isValid =
    typeof specification === 'object' &&
    typeof PointInTimeRecoveryEnabled === 'boolean' &&
    typeof RecoveryPeriodInDays === 'number' &&
    Object.keys(unknown).length === 0;
  if (isValid) return PointInTimeRecoveryEnabled ? RecoveryPeriodInDays : undefined;
  throw new Error(
    `${RECOVERY} takes PointInTimeRecoveryEnabled, as true or false, and a number in RecoveryPeriodInDays`,
  );
}

/** The period in an output of DescribeContinuousBackups. 0: recovery is off. */
export function describedRecoveryDays({ ContinuousBackupsDescription }: Members): number {
  const { PointInTimeRecoveryStatus, RecoveryPeriodInDays = RECOVERY_DAYS } = membersOf(
    membersOf(ContinuousBackupsDescription)['PointInTimeRecoveryDescription'],
  );
  return PointInTimeRecoveryStatus === 'ENABLED' ? Number(RecoveryPeriodInDays) : 0;
}

export async function recoveryOf(api: ApiClient, TableName: string): Promise<number> {
  return describedRecoveryDays(await api.call('DescribeContinuousBackups', { TableName }));
}

/** Turns on point-in-time recovery, or lengthens its period. A longer period stays, since a shorter one would delete the table's history. */
export async function enableRecovery(
  api: ApiClient,
  TableName: string,
  RecoveryPeriodInDays: number,
): Promise<void> {
  if ((await recoveryOf(api, TableName)) >= RecoveryPeriodInDays) return;
  await api.call('UpdateContinuousBackups', {
    TableName,
    [RECOVERY]: { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays },
  });
}
