import { appendFileSync, closeSync, openSync, statSync } from 'node:fs';
import { sizeText } from '../../base/bytes/index.ts';
import { errorSummary } from '../../tools/client/index.ts';
import { FormatError } from '../../tools/formats/index.ts';
import { declareTables, Ignored } from '../../tools/tables/index.ts';
import {
  Import,
  type ImportOptions,
  type Problem,
  TableReplaced,
} from '../../tools/transfer/index.ts';
import { print, printJson } from '../output/print.ts';
import { pluralized, timeText } from '../output/progress.ts';
import { type ClusterFlags, Session } from './session.ts';

const PROBLEMS_SHOWN = 20;
/** The limit without a report file, since further bad rows would not be shown. */
const BAD_ROWS_MAX = 1_000;

const REMEDIES = {
  encoding: 'name the encoding, as in --encoding windows-1252',
  types: 'give the column a type with --types NAME=S or --types NAME=N',
  decimal: 'add --decimal point or --decimal comma, or --types NAME=S for text',
  header:
    'if there is none, name the columns with --columns; if it has another delimiter, add --delimiter',
  expansion: 'if you trust the file, raise --max-expansion',
  partial: 'scan the remaining pages, or add --allow-partial to import this part',
};

export interface KeyFlag {
  readonly name: string;
  readonly type: string;
}

interface ImportFlags
  extends ClusterFlags,
    Pick<
      ImportOptions,
      'table' | 'format' | 'encoding' | 'delimiter' | 'types' | 'decimal' | 'duplicates'
    > {
  readonly create?: readonly KeyFlag[];
  readonly createFrom?: string;
  readonly columns?: readonly string[];
  readonly verbatim?: boolean;
  readonly overwrite?: boolean;
  readonly allowPartial?: boolean;
  readonly skipBadRows?: boolean;
  readonly report?: string;
  readonly dryRun?: boolean;
  readonly state?: string;
  readonly maxExpansion?: number;
}

export async function importFiles(paths: readonly string[], flags: ImportFlags): Promise<void> {
  const session = new Session(flags);
  let running: Import | undefined;
  const explain = (error: unknown) => {
    const remedy =
      error instanceof FormatError && error.remedy ? `: ${REMEDIES[error.remedy]}` : '';
    const hasWritten = running?.status.phase === 'writing' && !(error instanceof TableReplaced);
    return `${errorSummary(error)}${remedy}${hasWritten ? '; the same command resumes the import' : ''}`;
  };
  await session.run(async () => {
    const { table, report } = flags;
    const reported = report === undefined ? undefined : openReport(report, paths);
    const problems: Problem[] = [];
    running = new Import(await session.connectToCluster(flags), {
      ...flags,
      paths,
      definition: await definitionOf(flags, session),
      header: flags.columns,
      isVerbatim: flags.verbatim,
      expansionMax: flags.maxExpansion,
      overwrites: flags.overwrite ?? false,
      allowsPartial: flags.allowPartial,
      skipsBadRows: flags.skipBadRows ?? false,
      isDryRun: flags.dryRun ?? false,
      badRowsMax: report === undefined ? BAD_ROWS_MAX : Number.POSITIVE_INFINITY,
      progressFile: flags.state ?? `flotilla-import-${encodeURIComponent(table)}.json`,
      stopping: session.stop.signal,
      notice: session.noticeOnce,
      onTypedJson: (columns) => session.noticeOnce(typedJsonHint(columns)),
      onProblem(problem) {
        if (reported !== undefined) appendFileSync(reported, `${JSON.stringify(problem)}\n`);
        if (problems.length === PROBLEMS_SHOWN)
          return session.noticeOnce(
            `more are ${report ? `in ${report}` : 'listed with --report FILE'}`,
          );
        problems.push(problem);
        session.notice(`${problem.file}: line ${problem.line}: ${problem.reason}`);
      },
    });
    session.showProgress(progressOf(running));
    const result = await running.run();
    session.endProgress();
    if (reported !== undefined) closeSync(reported);
    if (flags.json) printJson({ table, ...result, problems }, 2);
    const { outcome, rows, imported, bad, duplicates } = result;
    const left = [
      bad > 0 && pluralized(bad, 'bad row'),
      duplicates > 0 && pluralized(duplicates, 'duplicate key'),
    ]
      .filter(Boolean)
      .join(' and ');
    if (outcome === 'refused') {
      const ways = [
        bad > 0 && !flags.skipBadRows && '--skip-bad-rows',
        duplicates > 0 && !flags.duplicates && '--duplicates first or last',
      ];
      return session.fail(
        `nothing was imported, because of ${left}: correct the file, or add ${ways.filter(Boolean).join(' and ')}`,
      );
    }
    const done =
      outcome === 'checked'
        ? `checked ${pluralized(rows, 'row')} for`
        : `imported ${pluralized(imported, 'item')} into`;
    if (!flags.json) print(`${done} ${table}${left && `, without ${left}`}`);
    if (outcome === 'partial') session.fail(`the table has refused ${pluralized(bad, 'row')}`);
  }, explain);
}

function typedJsonHint(columns: readonly string[]): string {
  const types = columns.map((name) => `${name}=DYNAMODB_JSON`).join();
  const quoted = /^[\w=,.-]+$/.test(types) ? types : `'${types.replaceAll("'", "'\\''")}'`;
  return `some cells look like lists, maps or sets from DynamoDB's console: to import them as such, add --types ${quoted}`;
}

function openReport(report: string, paths: readonly string[]): number {
  const fileOf = (path: string) => {
    const stats = statSync(path, { throwIfNoEntry: false });
    return stats?.isFile() ? `${stats.dev} ${stats.ino}` : undefined;
  };
  const own = fileOf(report);
  if (own !== undefined && paths.map(fileOf).includes(own))
    throw new Error(`the report would replace ${report}, which is to be imported`);
  return openSync(report, 'w', 0o600);
}

async function definitionOf(
  { table, create, createFrom }: ImportFlags,
  session: Session,
): Promise<ImportOptions['definition']> {
  if (createFrom !== undefined) {
    const ignored = new Ignored();
    const tables = await declareTables({ tables: createFrom, extras: [] }, session.notice, ignored);
    const found = tables.length === 1 ? tables[0] : tables.find(({ name }) => name === table);
    if (!found) throw new Error(`${createFrom} has several tables, and none is ${table}`);
    if (ignored.has('ResourcePolicy', found.name))
      throw new Error(
        `the table would lack the ResourcePolicy that it has in ${createFrom}: create it with its policy first, and leave out --create-from`,
      );
    return { ...found, input: { ...found.input, TableName: table } };
  }
  if (!create) return undefined;
  const input = {
    TableName: table,
    KeySchema: create.map(({ name }, i) => ({
      AttributeName: name,
      KeyType: i === 0 ? 'HASH' : 'RANGE',
    })),
    AttributeDefinitions: create.map(({ name, type }) => ({
      AttributeName: name,
      AttributeType: type,
    })),
    BillingMode: 'PAY_PER_REQUEST',
  };
  return { input, timeToLive: undefined };
}

/** For example "writing: 120000 rows, 40 % of 1.2 GiB, 9000 rows/s, about 26 s left". */
function progressOf(running: Import): () => string {
  let first = { ...running.status, at: performance.now() };
  return () => {
    const now = { ...running.status, at: performance.now() };
    if (now.phase !== first.phase) first = now;
    const { phase, rows, bytesRead, bytes } = now;
    const share = `${Math.floor((100 * bytesRead) / Math.max(1, bytes))} % of ${sizeText(bytes)}`;
    const text = `${phase}: ${rows > 0 ? `${pluralized(rows, 'row')}, ` : ''}${share}`;
    if (rows <= first.rows || bytesRead <= first.bytesRead) return text;
    const seconds = (now.at - first.at) / 1000;
    const left = Math.ceil(((bytes - bytesRead) * seconds) / (bytesRead - first.bytesRead));
    return `${text}, ${Math.round((rows - first.rows) / seconds)} rows/s, about ${timeText(left)} left`;
  };
}
