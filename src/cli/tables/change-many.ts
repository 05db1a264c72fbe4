import { createHash } from 'node:crypto';
import { timeText } from '../../cluster/backups/index.ts';
import { type ApiClient, errorSummary } from '../../tools/client/index.ts';
import type { Members } from '../../tools/formats/index.ts';
import { BulkWrite, itemOf, Table, TableReplaced } from '../../tools/transfer/index.ts';
import { QUOTES, refuseConstants, riskyNames } from '../many-items/mistakes.ts';
import { searchFor } from '../many-items/search.ts';
import { Statement } from '../many-items/statement.ts';
import { print, printJson, printPage } from '../output/print.ts';
import { pluralized } from '../output/progress.ts';
import type { Session } from '../transfer/session.ts';
import { gridOf } from './grid.ts';

const SAMPLE_ITEMS = 5;
const SAMPLE_ITEMS_MAX = 100;

export interface ManyItemsFlags {
  readonly endpoint: string;
  readonly allowAbsent?: boolean;
  readonly values?: readonly Members[];
  readonly limit?: number;
  readonly yes?: boolean;
  readonly maxUnits?: number;
  readonly state?: string;
}

/** An UPDATE or DELETE of `flotilla sql` without the whole key. The exit code is 1 if a matching item is left, also by a preview. */
export async function changeMany(
  api: ApiClient,
  session: Session,
  text: string,
  flags: ManyItemsFlags,
  isJson: boolean,
): Promise<void> {
  const { yes, limit = SAMPLE_ITEMS, values } = flags;
  if (yes && flags.limit) throw new Error('--limit only sets the size of the sample, and no write');
  const statement = new Statement(text, values);
  refuseConstants(statement.where.terms);
  const table = await Table.find(api, statement.table);
  if (!table) throw new Error(`there is no table ${statement.table}`);
  const key = statement.update?.find(({ path }) => table.keyNames.includes(path[0]));
  if (key) throw new Error(`${key.path[0]} is a part of the key, which cannot be updated`);

  const job = createHash('sha256')
    .update(JSON.stringify([table.name, table.description['TableId'], statement.text]))
    .digest('hex');
  const search = await searchFor(table, statement);
  const verb = statement.update ? 'updated' : 'deleted';
  // A line break would be printed as an escape.
  const shown = /\p{C}/u.test(text) ? statement.printed() : { text, parameters: values ?? [] };
  const undoOf = (from: number, to: number | undefined) =>
    [
      `flotilla undo ${table.name} --from ${timeText(from)} --to ${to ? timeText(to) : 'now'}`,
      `--statement ${quoted(shown.text)}`,
      ...(shown.parameters.length > 0
        ? ['--parameters', quoted(JSON.stringify(shown.parameters))]
        : []),
    ].join(' ');
  const running = new BulkWrite(table, {
    search,
    ...statement.printed(table.keyNames),
    endsMatch: statement.ends(statement.where),
    hasLeft: (item) => statement.hasLeft(itemOf(item)),
    job,
    endpoint: flags.endpoint,
    progressFile: flags.state ?? `flotilla-sql-${table.name.slice(0, 200)}-${job.slice(0, 8)}.json`,
    unitsPerSecond: flags.maxUnits,
    onBegin: (from) =>
      session.notice(`if you stop it, this reverses it: ${undoOf(from, undefined)}`),
    onFailure: (key, reason) =>
      session.noticeOnce(`not ${verb}: ${JSON.stringify(key)}: ${reason}`),
    notice: session.notice,
  });
  const { status } = running;
  // An attribute that the update fills in or removes may well be absent.
  const known = [...table.keyNames, ...(statement.update ?? []).map(({ path }) => path[0])];
  const absentOf = async (names: readonly string[]) => {
    const asked = flags.allowAbsent ? [] : names.filter((name) => !known.includes(name));
    const [name] = await running.absent(asked);
    return name === undefined
      ? undefined
      : `no item that is searched has an attribute ${JSON.stringify(name)}`;
  };
  const mistake = await absentOf(riskyNames(statement.where.terms));
  if (mistake) throw new Error(`${mistake}. ${QUOTES}. If the name is right, add --allow-absent`);
  const expected = search.queries ? 0 : Number(table.description['ItemCount']);
  session.showProgress(() => {
    const whole = expected > status.read ? ` of about ${expected}` : '';
    const done = yes ? `${status.changed} ${verb}` : `${status.matched} found`;
    return `${pluralized(status.read, 'item')}${whole} read, ${done}`;
  });
  if (!yes) {
    const sample = await running.preview(Math.min(limit, SAMPLE_ITEMS_MAX));
    const { matched, read } = status;
    const all = matched > 0 && matched === read && !search.queries ? ', which is all of them' : '';
    session.endProgress();
    if (isJson) printJson({ table: table.name, isDone: false, matched, sample });
    else {
      if (sample.length > 0) printPage(gridOf(sample.map(itemOf)));
      print(`${pluralized(matched, 'item')} to be ${verb}${all}, found by ${search.way}`);
    }
    if (matched > 0) session.fail('nothing was written. To do it, repeat the command with --yes');
    return;
  }
  const period = await running.run().catch((error: unknown) => {
    if (error instanceof TableReplaced || !running.canResume) throw error;
    session.fail(`${errorSummary(session.stop.signal.reason ?? error)}; the same command resumes`);
  });
  if (!period) return;
  const { from, to } = period;
  session.endProgress();
  const { changed, skipped, failed } = status;
  const undo = from && changed > 0 ? undoOf(from, to) : undefined;
  if (isJson)
    printJson({ table: table.name, isDone: true, [verb]: changed, skipped, failed, undo });
  else {
    const others = skipped > 0 ? `, ${skipped} left alone since they no longer matched` : '';
    print(`${pluralized(changed, 'item')} ${verb}${others}`);
    if (undo) print(`to reverse it: ${undo}`);
  }
  if (failed > 0) session.fail(`${pluralized(failed, 'item')} could not be ${verb}`);
}

function quoted(text: string): string {
  return /^[^"$`\\!]*$/.test(text) ? `"${text}"` : `'${text.replaceAll("'", `'\\''`)}'`;
}
