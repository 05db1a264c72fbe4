import type { ApiClient } from '../client/index.ts';
import { membersOf } from '../formats/index.ts';

/** CloudFormation has this among the properties of a table or a replica. It takes a call of UpdateContinuousBackups. */
export const RECOVERY = 'PointInTimeRecoverySpecification';

/** DynamoDB's default period of point-in-time recovery. */
export const RECOVERY_DAYS = 35;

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

/** Turns on point-in-time recovery, or changes its period. */
export async function enableRecovery(
  api: ApiClient,
  TableName: string,
  RecoveryPeriodInDays: number,
): Promise<void> {
  await api.call('UpdateContinuousBackups', {
    TableName,
    [RECOVERY]: { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays },
  });
}
