import { forgetTrigger, type TriggerStatus, triggerStatuses } from '../../tools/triggers/index.ts';
import { print, printJson } from '../output/print.ts';
import { pluralized, timeText } from '../output/progress.ts';
import { table as grid } from '../output/table.ts';
import { type ClusterFlags, Session } from '../transfer/session.ts';

interface StatusFlags extends ClusterFlags {
  readonly checkpointTable: string;
}

/** `flotilla streams status` */
export async function showTriggers(table: string | undefined, flags: StatusFlags): Promise<void> {
  const { checkpointTable } = flags;
  await Session.onCluster(flags, async (api, session) => {
    const all = await triggerStatuses(api, checkpointTable, { table });
    const triggers = all.map(({ report, ...details }) => ({ ...report, ...details }));
    if (flags.json) printJson({ triggers }, 2);
    else if (all.length === 0)
      print(`no trigger${table ? ` of ${table}` : ''} has checkpoints in ${checkpointTable}`);
    else {
      const head = ['TABLE', 'TRIGGER', 'STATE', 'LAG', 'HOLDER'];
      print(...grid(head, all.map(cellsOf)).split('\n'), ...all.flatMap(remarksOf));
    }
    for (const { report, trouble } of all)
      if (trouble !== undefined) session.fail(`the lag of ${report.name} is not known: ${trouble}`);
  });
}

/** `flotilla streams forget` */
export async function forget(table: string, name: string, flags: StatusFlags): Promise<void> {
  await Session.onCluster(flags, async (api) => {
    await forgetTrigger(api, flags.checkpointTable, table, name);
    print(`deleted the checkpoints of the trigger ${name} of ${table}`);
  });
}

function cellsOf({ report, holder = '?' }: TriggerStatus): string[] {
  const { table, name, isRunning, failures, lagSeconds } = report;
  const running = failures > 0 ? `failing (${failures} in a row)` : 'running';
  const lag = lagSeconds === null ? '?' : timeText(lagSeconds);
  return [table, name, isRunning ? running : 'not running', lag, isRunning ? holder : '-'];
}

function remarksOf({
  report: { table, name, hasLost, givenUp },
  lastError,
}: TriggerStatus): string[] {
  const ago = (seconds: number) => `${timeText(Math.max(0, Math.round(seconds)))} ago`;
  const remarks = [
    lastError && `last error, ${ago((Date.now() - lastError.time) / 1000)}: ${lastError.message}`,
    givenUp &&
      `has given up ${pluralized(givenUp.records, 'record')}, the last ${ago(givenUp.seconds)}`,
    hasLost && 'records that it has not read may have expired',
  ];
  return remarks.flatMap((remark) => (remark ? `${name} of ${table}: ${remark}` : []));
}
