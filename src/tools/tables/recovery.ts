import type { ApiClient } from '../client/index.ts';
import { membersOf } from '../formats/index.ts';

/** CloudFormation has this among the properties of a table or a replica. It takes a call of UpdateContinuousBackups. */
export const RECOVERY = 'PointInTimeRecoverySpecification';

/** DynamoDB's default period of point-in-time recovery. */
const RECOVERY_DAYS = 35;

/** The period that a specification asks for. Undefined: recovery is off. */
export function recoveryDaysOf(specification: unknown): number | undefined {
  const { PointInTimeRecoveryEnabled: isOn, RecoveryPeriodInDays: days } = membersOf(specification);
  if (isOn === undefined && days !== undefined)
    throw new Error('RecoveryPeriodInDays needs PointInTimeRecoveryEnabled');
  if (isOn !== true) return undefined;
  if (Number(days ?? RECOVERY_DAYS) >= 1) return Number(days ?? RECOVERY_DAYS);
  throw new Error(`RecoveryPeriodInDays must be at least 1, not ${days}`);
}

/** 0: recovery is off. */
export async function liveRecoveryDays(api: ApiClient, TableName: string): Promise<number> {
  const output = await api.call('DescribeContinuousBackups', { TableName });
  const { PointInTimeRecoveryStatus, RecoveryPeriodInDays = RECOVERY_DAYS } = membersOf(
    membersOf(output['ContinuousBackupsDescription'])['PointInTimeRecoveryDescription'],
  );
  return PointInTimeRecoveryStatus === 'ENABLED' ? Number(RecoveryPeriodInDays) : 0;
}
