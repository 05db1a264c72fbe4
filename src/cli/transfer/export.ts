import { sizeText } from '../../base/bytes/index.ts';
import { timeText } from '../../cluster/backups/index.ts';
import { Export, type ExportOptions } from '../../tools/transfer/index.ts';
import { fail } from '../output/fail.ts';
import { print, printData, printJson } from '../output/print.ts';
import { pluralized } from '../output/progress.ts';
import { type FilterFlags, filterOf } from './filter-flags.ts';
import { type ClusterFlags, Session } from './session.ts';

const FORMATS_BY_EXTENSION = new Map<string, ExportOptions['format']>([
  ['csv', 'csv'],
  ['tsv', 'csv'],
  ['ion', 'ion'],
  ['parquet', 'parquet'],
  ['jsonl', 'jsonl'],
  ['ndjson', 'jsonl'],
]);

interface ExportFlags
  extends ClusterFlags,
    FilterFlags,
    Pick<ExportOptions, 'columns' | 'delimiter' | 'segments' | 'eventual' | 'scan' | 'feed'> {
  readonly output?: string;
  readonly format?: ExportOptions['format'];
  readonly verbatim?: boolean;
  readonly from?: number;
  readonly to?: number | 'now';
}

export async function exportTable(table: string, flags: ExportFlags): Promise<void> {
  const output = flags.output === '-' ? undefined : flags.output;
  const [, extension = '', gz] = /(?:\.(\w+?))?(\.gz)?$/.exec(output?.toLowerCase() ?? '') ?? [];
  const { from, feed } = flags;
  const usual = feed === undefined ? 'dynamodb-json' : 'parquet';
  const format = flags.format ?? FORMATS_BY_EXTENSION.get(extension) ?? usual;
  if (['zst', 'zstd', 'zip', 'xz', 'bz2', 'xlsx'].includes(extension))
    fail(
      `an export cannot be a .${extension} file: use .parquet, or .json, .ion, .jsonl or .csv with or without .gz`,
    );
  const isCompressed = gz !== undefined || extension === 'gz';
  if (format === 'parquet' && isCompressed) fail('Parquet is compressed already: leave out .gz');
  if (flags.json && (output ?? feed) === undefined)
    fail('--json needs --output; for items in plain JSON, use --format json');
  if (format !== 'csv' && (flags.columns ?? flags.delimiter ?? flags.verbatim))
    fail('--columns, --delimiter and --verbatim are only for CSV');
  if ((from ?? feed) !== undefined && (format === 'csv' || format === 'aws'))
    fail(
      `changes cannot have the format ${format}: use parquet, dynamodb-json, ion, json or jsonl`,
    );
  await Session.onCluster(flags, async (api, session) => {
    const running = new Export(api, {
      ...flags,
      table,
      format,
      to: flags.to === 'now' ? undefined : flags.to,
      needsArchive: (from ?? flags.to ?? feed) !== undefined,
      filter: filterOf(flags),
      mayLoseTypes: flags.format !== undefined,
      output,
      isCompressed,
      delimiter: flags.delimiter ?? (extension === 'tsv' ? '\t' : undefined),
      isVerbatim: flags.verbatim,
      print: printData,
      notice: session.notice,
    });
    const { status } = running;
    const counted = () => pluralized(status.items, status.from === undefined ? 'item' : 'change');
    // The line would be mixed with the items.
    if ((output ?? feed) !== undefined || !process.stdout.isTTY) {
      session.showProgress(() => {
        const whole = status.expected > status.items ? ` of about ${status.expected}` : '';
        return `exporting: ${counted()}${whole}, ${sizeText(status.bytes)} written`;
      });
    }
    const path = await running.run();
    session.endProgress();
    const { items, bytes } = status;
    const [first, to] = [status.from, status.to].map((time) => time && timeText(time));
    const times = first ? ` (--from ${first} --to ${to})` : to ? ` as of ${to}` : '';
    const what = `exported ${counted()}${times}`;
    if (flags.json) printJson({ table, output: path, format, items, bytes, from: first, to }, 2);
    else if (path !== undefined) print(`${what} to ${path}, ${sizeText(bytes)}`);
    else if (feed !== undefined) print(what);
    // The next export begins where this one has ended.
    else if (times) session.notice(what);
  });
}
