import { useState } from 'preact/hooks';
import { type ColumnType, FormatError } from '../../../../src/tools/formats/portable.ts';
import { counted, formatBytes, formatCount } from '../../format.ts';
import { href } from '../../router.ts';
import {
  Button,
  Card,
  Checkbox,
  ErrorNotice,
  Icon,
  Notice,
  Progress,
  SelectField,
  useLoad,
} from '../../ui/index.ts';
import { checkSameTable, hasItems, writeAll } from '../calls.ts';
import { ItemGrid } from '../items/grid.tsx';
import { useJob } from '../job.ts';
import { keyNamesOf, keyRulesOf, type TableProps } from '../tables/description.ts';
import { type Checked, type Choices, checkFile, importFile } from './import.ts';

const ENCODINGS = [
  ['', 'Unicode'],
  ['windows-1252', 'Western (Windows-1252)'],
  ['windows-1250', 'Central European (Windows-1250)'],
  ['windows-1251', 'Cyrillic (Windows-1251)'],
  ['shift_jis', 'Japanese (Shift JIS)'],
  ['gb18030', 'Chinese (GB 18030)'],
  ['euc-kr', 'Korean (EUC-KR)'],
] as const;
const DECIMALS = [
  ['', 'Detect'],
  ['point', 'Point, as in 1.5'],
  ['comma', 'Comma, as in 1,5'],
] as const;
const COLUMN_TYPES: readonly (readonly [ColumnType, string])[] = [
  ['S', 'String'],
  ['N', 'Number'],
  ['BOOL', 'Boolean'],
  ['B', 'Binary, in Base64'],
  ['JSON', 'JSON'],
  ['DYNAMODB_JSON', 'DynamoDB JSON'],
  ['SS', 'String set'],
  ['NS', 'Number set'],
  ['BS', 'Binary set'],
];

export function ImportCard(props: TableProps) {
  const [chosen, setChosen] = useState<{ file: File; count: number }>();
  const choose = (input: HTMLInputElement) => {
    const file = input.files?.[0];
    if (file) setChosen({ file, count: (chosen?.count ?? 0) + 1 });
    // The same file can then be chosen again, after the user has corrected it.
    input.value = '';
  };
  return (
    <Card title="Import" description="All rows are checked and previewed before any is written.">
      <label class={chosen ? 'drop chosen' : 'drop'}>
        <input
          type="file"
          aria-label="File to import"
          onChange={(event) => choose(event.currentTarget)}
        />
        <Icon name="upload" size={20} />
        <strong class="anywhere">{chosen?.file.name ?? 'Choose a file, or drop it here'}</strong>
        <span class="field-hint">
          {chosen
            ? `${formatBytes(chosen.file.size)} · click to choose another file`
            : 'JSON, JSON lines, DynamoDB JSON, CSV or Ion, also with gzip'}
        </span>
      </label>
      {chosen && <FileImport key={chosen.count} {...props} file={chosen.file} />}
    </Card>
  );
}

function FileImport({ table, reload, file }: TableProps & { file: File }) {
  const [choices, setChoices] = useState<Choices>({ keys: keyRulesOf(table) });
  const [rows, setRows] = useState(0);
  const [skipsBad, setSkipsBad] = useState(false);
  const [overwrites, setOverwrites] = useState(false);
  const [allowsPartial, setAllowsPartial] = useState(false);
  // A table that cannot be scanned may have items.
  const mayHaveItems = (signal: AbortSignal) => hasItems(table.TableName, signal).catch(() => true);
  const { data: isFilled, reload: checkAgain } = useLoad(mayHaveItems, []);
  const { encoding, decimal, types = new Map<string, ColumnType>() } = choices;
  const { data: checked, error } = useLoad(
    (signal) => checkFile(file, choices, signal, setRows),
    [encoding, decimal, ...[...types].flat()],
  );
  const job = useJob('import', async (signal, onCount) => {
    if (!checked) return;
    await checkSameTable(table, signal);
    if (!overwrites && (await mayHaveItems(signal))) {
      checkAgain();
      throw new Error(
        'The table has got items since the file was chosen. To import it, confirm that they may be replaced.',
      );
    }
    const write = async (requests: readonly object[]) => {
      await Promise.all([
        writeAll(table.TableName, requests, signal),
        checkSameTable(table, signal),
      ]);
    };
    await importFile(file, checked.options, signal, write, onCount).finally(reload);
    await checkSameTable(table, signal);
  });
  const setTypes = (names: readonly string[], type: ColumnType) =>
    setChoices({
      ...choices,
      types: new Map([...types, ...names.map((name) => [name, type] as const)]),
    });
  const setType = (name: string, type: ColumnType) => setTypes([name], type);
  const keyNames = keyNamesOf(table);
  const remedy = error instanceof FormatError ? error.remedy : undefined;

  if (checked && job.outcome === 'done') {
    const show = (
      <Button small href={href(['tables', table.TableName])}>
        Show the items
      </Button>
    );
    const title = `Imported ${counted(checked.good - checked.duplicates, 'item')}`;
    return <Notice tone="good" title={title} actions={show} />;
  }
  return (
    <>
      <fieldset class="choices" disabled={job.isBusy}>
        {(remedy === 'encoding' || encoding) && (
          <SelectField<string>
            label="Encoding"
            options={ENCODINGS}
            value={encoding ?? ''}
            onChange={(one) => setChoices({ ...choices, encoding: one || undefined })}
          />
        )}
        {(remedy === 'decimal' || decimal) && (
          <SelectField
            label="Decimal mark"
            options={DECIMALS}
            value={decimal ?? ''}
            onChange={(one) => setChoices({ ...choices, decimal: one || undefined })}
          />
        )}
        {[...(checked?.columns ?? [])]
          .filter(([name]) => !choices.keys.some((key) => key.name === name))
          .map(([name, { type }]) => (
            <SelectField
              key={name}
              label={`Type of ${name}`}
              options={COLUMN_TYPES}
              value={type}
              onChange={(one) => setType(name, one)}
            />
          ))}
      </fieldset>
      {error !== undefined && <Unreadable error={error} onType={setType} />}
      {!checked && error === undefined && (
        <p class="row muted" role="status">
          <span class="spinner" /> Checking the file{rows > 0 && `: ${counted(rows, 'row')}`}
        </p>
      )}
      {checked && checked.typedJsonColumns.length > 0 && (
        <Notice
          tone="warning"
          title="Some cells look like lists, maps or sets from DynamoDB's console"
          actions={
            <Button
              small
              disabled={job.isBusy}
              onClick={() => setTypes(checked.typedJsonColumns, 'DYNAMODB_JSON')}
            >
              Read them as DynamoDB JSON
            </Button>
          }
        >
          They are in the {checked.typedJsonColumns.length === 1 ? 'column' : 'columns'}{' '}
          {checked.typedJsonColumns.join(', ')}.
        </Notice>
      )}
      {checked && <Findings checked={checked} keyNames={keyNames} />}
      {checked && checked.bad > 0 && checked.good > 0 && (
        <Checkbox label="Skip the bad rows" checked={skipsBad} onChange={setSkipsBad} />
      )}
      {checked?.isPartial && (
        <Checkbox
          label="Import this part of the table"
          checked={allowsPartial}
          onChange={setAllowsPartial}
        />
      )}
      {checked && checked.good > 0 && isFilled && (
        <Checkbox
          label="Replace items that have the same key"
          checked={overwrites}
          onChange={setOverwrites}
        />
      )}
      <ErrorNotice error={job.error} />
      {(job.outcome === 'stopped' || job.error !== undefined) && job.count > 0 && (
        <Notice tone="warning">
          The import ended after at least {counted(job.count, 'row')}. Importing again starts with
          the first row.
        </Notice>
      )}
      {checked && job.isBusy && <Progress label="Import" value={job.count / checked.good} />}
      {checked && checked.good > 0 && (
        <div class="row">
          <Button
            variant="primary"
            icon="upload"
            disabled={
              (checked.bad > 0 && !skipsBad) ||
              (checked.isPartial && !allowsPartial) ||
              (isFilled !== false && !overwrites)
            }
            busy={job.isBusy}
            onClick={job.run}
          >
            Import {counted(checked.good - checked.duplicates, 'item')}
          </Button>
          {job.isBusy && <Button onClick={job.stop}>Stop</Button>}
          <span class="field-hint">
            {job.isBusy
              ? `${formatCount(job.count)} written. Leaving this page stops the import.`
              : isFilled && 'The table has items. Those with other keys stay as they are.'}
          </span>
        </div>
      )}
    </>
  );
}

function Unreadable(props: { error: unknown; onType(column: string, type: ColumnType): void }) {
  const { error, onType } = props;
  if (!(error instanceof FormatError)) return <ErrorNotice error={error} />;
  const { column } = error;
  const choices = column !== undefined && (
    <>
      <Button small onClick={() => onType(column, 'S')}>
        Read it as strings
      </Button>
      <Button small onClick={() => onType(column, 'N')}>
        Read it as numbers
      </Button>
    </>
  );
  return (
    <Notice tone="bad" title="The file cannot be read" actions={choices}>
      {error.message}
    </Notice>
  );
}

function Findings({ checked, keyNames }: { checked: Checked; keyNames: readonly string[] }) {
  const { good, bad, duplicates, problems, notices, preview } = checked;
  return (
    <>
      {good + bad === 0 && <Notice tone="warning">The file has no rows.</Notice>}
      {bad > 0 && (
        <Notice tone="bad" title={`${counted(bad, 'row')} cannot be imported`}>
          <ul>
            {problems.map(({ line, problem }, i) => (
              <li key={i}>
                Line {line}: {problem}
              </li>
            ))}
            {bad > problems.length && <li>And {formatCount(bad - problems.length)} more.</li>}
          </ul>
        </Notice>
      )}
      {duplicates > 0 && (
        <Notice tone="warning">
          {counted(duplicates, 'row repeats', 'rows repeat')} an earlier key. The last row with a
          key is the one that stays.
        </Notice>
      )}
      {notices.map((notice) => (
        <Notice key={notice}>About this file: {notice}.</Notice>
      ))}
      {good > 0 && (
        <div class="stack tight">
          <h3>
            Preview of {good > preview.length && `the first ${preview.length} of `}
            {counted(good, 'row')}
          </h3>
          <div class="framed preview">
            <ItemGrid label="Preview" items={preview} keyNames={keyNames} />
          </div>
        </div>
      )}
    </>
  );
}
