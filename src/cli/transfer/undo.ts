import { timeText } from '../../cluster/backups/index.ts';
import { type ApiClient, errorSummary } from '../../tools/client/index.ts';
import type { Members } from '../../tools/formats/index.ts';
import {
  Table,
  TableReplaced,
  type UndoCounts,
  type UndoStep,
  undo,
} from '../../tools/transfer/index.ts';
import { Statement } from '../many-items/statement.ts';
import { fail } from '../output/fail.ts';
import { print, printJson } from '../output/print.ts';
import { pluralized } from '../output/progress.ts';
import { type FilterFlags, filterOf } from './filter-flags.ts';
import { type ClusterFlags, Session } from './session.ts';

export interface GivenTime<Time> {
  readonly text: string;
  readonly time: Time;
}

interface UndoFlags extends ClusterFlags, FilterFlags {
  readonly from: GivenTime<number>;
  readonly to: GivenTime<number | 'now'>;
  readonly statement?: string;
  readonly parameters?: readonly Members[];
  readonly yes?: boolean;
  readonly state?: string;
}

const ACTION_WIDTH = 'unchanged'.length;

/** `flotilla undo`. With `--yes`, the exit code is 1 if an item could not be put back. */
export async function undoChanges(name: string, flags: UndoFlags): Promise<void> {
  const { from, to, yes, json, state = `flotilla-undo-${encodeURIComponent(name)}.json` } = flags;
  if (yes && ![from, to].every(({ text }) => /^\d{4}-/.test(text)))
    fail(
      '--yes needs exact times, since a repetition would otherwise undo later writes. Leave out --yes for a preview, which prints them',
    );
  if (flags.parameters && flags.statement === undefined) fail('--parameters needs --statement');
  const period = {
    from: from.time,
    to: to.time === 'now' ? undefined : to.time,
    filter: filterOf(flags),
  };
  let times: { readonly from: string; readonly to: string } | undefined;
  const work = async (api: ApiClient, session: Session) => {
    const table = await Table.find(api, name);
    if (!table) throw new Error(`there is no table ${name}`);
    const statement =
      flags.statement === undefined ? undefined : new Statement(flags.statement, flags.parameters);
    if (statement && statement.table !== name) throw new Error(`the statement is not for ${name}`);
    const counts = await undo(table, {
      period,
      statement,
      isPreview: !yes,
      progressFile: state,
      onBegin(first, end, isResumed) {
        times = { from: timeText(first), to: timeText(end) };
        const verb = yes
          ? isResumed
            ? 'resuming the undo of'
            : 'undoing'
          : 'a preview of undoing';
        session.notice(`${verb} the changes of ${name} from ${times.from} to ${times.to}`);
      },
      onStep: (step) => (json ? printJson(step) : print(lineOf(step))),
      notice: session.notice,
    });
    const summary = { table: name, ...times, isDone: yes === true, counts };
    if (json) printJson(summary);
    else print(summaryOf(counts, yes === true));
    const left = counts.conflict + counts.invalid;
    const exact = `--from ${times?.from} --to ${times?.to}`;
    if (yes && left > 0) session.fail(`${pluralized(left, 'item')} could not be put back`);
    if (!yes)
      session.notice(`nothing was written. To do it, repeat the command with ${exact} --yes`);
  };
  await Session.onCluster(flags, work, (error) => {
    const reason = errorSummary(error);
    return yes && times && !(error instanceof TableReplaced)
      ? `${reason}; the same command resumes`
      : reason;
  });
}

function lineOf({ action, key, attributes, reason }: UndoStep): string {
  const detail = reason ?? attributes?.map((name) => JSON.stringify(name)).join(', ') ?? '';
  return `${action.padEnd(ACTION_WIDTH)}  ${JSON.stringify(key)}  ${detail}`.trimEnd();
}

function summaryOf(counts: UndoCounts, isDone: boolean): string {
  const { revert, recreate, delete: deleted, unchanged, conflict, invalid } = counts;
  return [
    `${pluralized(revert + recreate + deleted, 'item')} ${isDone ? 'put back' : 'to put back'}`,
    ...(unchanged > 0 ? [`${unchanged} as before already`] : []),
    ...(conflict > 0 ? [`${conflict} changed since and left alone`] : []),
    ...(invalid > 0 ? [`${invalid} refused by the table`] : []),
  ].join(', ');
}
