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
  ['jsonl', 'jsonl'],
  ['ndjson', 'jsonl'],
]);

interface ExportFlags
  extends ClusterFlags,
    FilterFlags,
    Pick<ExportOptions, 'columns' | 'delimiter' | 'segments' | 'eventual'> {
  readonly output?: string;
  readonly format?: ExportOptions['format'];
  readonly verbatim?: boolean;
  readonly from?: number;
  readonly to?: number | 'now';
}

export async function exportTable(table: string, flags: ExportFlags): Promise<void> {
  const output = flags.output === '-' ? undefined : flags.output;
  const [, extension = '', gz] = /(?:\.(\w+?))?(\.gz)?$/.exec(output?.toLowerCase() ?? '') ?? [];
  const format = flags.format ?? FORMATS_BY_EXTENSION.get(extension) ?? 'dynamodb-json';
  if (['zst', 'zstd', 'zip', 'xz', 'bz2', 'xlsx', 'parquet'].includes(extension))
    fail(
      `an export cannot be a .${extension} file: use .json, .ion, .jsonl or .csv, with or without .gz`,
    );
  if (flags.json && output === undefined)
    fail('--json needs --output; for items in plain JSON, use --format json');
  if (format !== 'csv' && (flags.columns ?? flags.delimiter ?? flags.verbatim))
    fail('--columns, --delimiter and --verbatim are only for CSV');
  const { from, to } = flags;
  const filter = filterOf(flags);
  if (from === undefined && (to ?? filter) !== undefined)
    fail('--to, --key, --filter, --names and --values need --from');
  if (from !== undefined && (format === 'csv' || format === 'aws'))
    fail(`changes cannot have the format ${format}: use dynamodb-json, ion, json or jsonl`);
  const period =
    from === undefined ? undefined : { from, to: to === 'now' ? undefined : to, filter };
  const noun = period ? 'change' : 'item';
  await Session.onCluster(flags, async (api, session) => {
    const running = new Export(api, {
      ...flags,
      table,
      format,
      period,
      mayLoseTypes: flags.format !== undefined,
      output,
      isCompressed: gz !== undefined || extension === 'gz',
      delimiter: flags.delimiter ?? (extension === 'tsv' ? '\t' : undefined),
      isVerbatim: flags.verbatim,
      print: printData,
      notice: session.notice,
    });
    const { status } = running;
    // The line would be mixed with the items.
    if (output !== undefined || !process.stdout.isTTY) {
      session.showProgress(() => {
        const whole = status.expected > status.items ? ` of about ${status.expected}` : '';
        return `exporting: ${pluralized(status.items, noun)}${whole}, ${sizeText(status.bytes)} written`;
      });
    }
    await running.run();
    session.endProgress();
    const { items, bytes } = status;
    const times = period && { from: timeText(period.from), to: timeText(status.to ?? 0) };
    const what = `${pluralized(items, noun)}${times ? ` (--from ${times.from} --to ${times.to})` : ''}`;
    if (flags.json) printJson({ table, output, format, items, bytes, ...times }, 2);
    else if (output !== undefined) print(`exported ${what} to ${output}, ${sizeText(bytes)}`);
    // The next export begins where this one has ended.
    else if (times) session.notice(`exported ${what}`);
  });
}
