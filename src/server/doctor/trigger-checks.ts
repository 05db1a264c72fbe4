import type { TriggerReport } from '../../base/monitor/index.ts';
import type { ClusterStatus } from '../../cluster/node/index.ts';
import { type Finding, ok, orOk, problem, unknown, warning } from './finding.ts';

/** Twice the longest batch window, and far less than the 24 hours for which records stay. */
const LAG_SECONDS = { warning: 600, problem: 3_600 };
/** With the pauses between them, ten calls take more than a minute. */
const FAILURES = { warning: 3, problem: 10 };
const GIVEN_UP_SECONDS = 3_600;

export function checkTriggers({ nodes }: ClusterStatus): readonly Finding[] {
  const all = nodes.flatMap(({ vitals }) => vitals?.triggers ?? []);
  if (all.length === 0) return [ok('no trigger keeps checkpoints here')];
  const { reports, error } = all.find((one) => one.reports ?? one.error) ?? {};
  if (error !== undefined)
    return [unknown(`the checkpoints of the triggers cannot be read: ${error}`)];
  // This is no `unknown`, since a rolling upgrade waits for the doctor.
  if (!reports)
    return [
      warning(
        "the controller's leader has not measured the triggers yet",
        'A new leader needs some seconds. flotilla streams status measures them now.',
      ),
    ];
  const fine =
    ['no trigger keeps checkpoints here', 'the trigger runs and keeps up'][reports.length] ??
    `${reports.length} triggers run and keep up`;
  return orOk(reports.flatMap(findingsOfTrigger), fine);
}

function findingsOfTrigger(report: TriggerReport): Finding[] {
  const { table, name, checkpointTable, isRunning, lagSeconds, hasLost, failures, givenUp } =
    report;
  const subject = `the trigger ${name} of ${table}`;
  const option =
    checkpointTable === 'flotilla-triggers' ? '' : ` --checkpoint-table ${checkpointTable}`;
  const see = `flotilla streams status${option} shows its last error.`;
  const quoted = /^[\w.-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`;
  const forget = `If it is retired, run flotilla streams forget ${table} ${quoted}${option}`;
  const lag = lagSeconds ?? 0;
  const waiting =
    lag > 0
      ? `, and a record has waited for ${lag < 120 ? `${lag} s` : `${Math.floor(lag / 60)} min`}`
      : '';
  const findings: Finding[] = [];
  if (lagSeconds === null) findings.push(unknown(`the lag of ${subject} cannot be measured`));
  if (!isRunning)
    findings.push(
      (lag >= LAG_SECONDS.warning ? problem : warning)(
        `${subject} is not running${waiting}${hasLost ? '; records that it has not read may have expired' : ''}`,
        `Start it, since records expire after 24 hours. ${forget}`,
      ),
    );
  else if (failures >= FAILURES.warning)
    findings.push(
      (failures >= FAILURES.problem || lag >= LAG_SECONDS.problem ? problem : warning)(
        `${subject} has failed ${failures} times in a row${waiting}`,
        `${see} Correct the handler, since records expire after 24 hours.`,
      ),
    );
  else if (lag >= LAG_SECONDS.warning)
    findings.push(
      (lag >= LAG_SECONDS.problem ? problem : warning)(
        `${subject} is behind${waiting}`,
        `Records expire after 24 hours. Make the handler faster, or its batches larger. ${see}`,
      ),
    );
  if (givenUp && givenUp.seconds < GIVEN_UP_SECONDS)
    findings.push(
      warning(
        `${subject} has given up records within the last hour, ${givenUp.records} in all`,
        `${see} Without --on-failure, these records are not kept for it.`,
      ),
    );
  return findings;
}
