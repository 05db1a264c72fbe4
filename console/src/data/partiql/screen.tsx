import { useLayoutEffect, useState } from 'preact/hooks';
import { pause } from '../../api/index.ts';
import { counted, formatBytes } from '../../format.ts';
import { setQuery, useRoute } from '../../router.ts';
import {
  Button,
  Card,
  CodeBlock,
  CopyButton,
  Dialog,
  EmptyState,
  ErrorState,
  Notice,
  Page,
  useLoad,
} from '../../ui/index.ts';
import { describeTable, listTables } from '../calls.ts';
import { CodeButton } from '../code/code-button.tsx';
import { Editor } from '../editor/editor.tsx';
import { PagedGrid } from '../items/grid.tsx';
import { usePager } from '../items/pages.ts';
import { indexesOf, keyNamesOf, keysOf, type TableDescription } from '../tables/description.ts';
import { itemText } from '../values/text.ts';
import type { Item } from '../values/wire.ts';
import { useHistory } from './history.ts';
import { fixes, type Select, selectIn } from './statement.ts';

const TYPING_PAUSE_MS = 200;

const requestOf = (Statement: string) => ({ operation: 'ExecuteStatement', input: { Statement } });

/** A statement in the URL is shown, but never run by itself: it could be a DELETE in a link from elsewhere. */
export function PartiqlScreen() {
  const linked = useRoute().query.get('statement') ?? '';
  const [text, setText] = useState(linked);
  useLayoutEffect(() => setText((old) => (old.trim() === linked ? old : linked)), [linked]);
  const [ran, setRan] = useState({ count: 0, statement: '' });
  const history = useHistory();
  const tables = useLoad(listTables, []).data ?? [];
  const statement = text.trim();
  const select = selectIn(statement);
  const table = useTable(select?.table, TYPING_PAUSE_MS);
  // Another run would abandon the request of a write, and hide its outcome.
  const [isWriting, setWriting] = useState(false);
  const run = () => {
    if (statement === '' || isWriting) return;
    setWriting(select === undefined);
    history.add(statement);
    setQuery({ statement });
    setRan({ count: ran.count + 1, statement });
  };
  const example = `SELECT * FROM "${tables[0] ?? 'table'}"`;
  return (
    <Page
      title="PartiQL"
      description="Read and change items with SELECT, INSERT, UPDATE and DELETE."
    >
      <div class="workbench">
        <Card>
          <Editor
            label="Statement"
            language="partiql"
            placeholder="Write a statement"
            names={() => tables}
            value={text}
            onChange={setText}
            onSubmit={run}
          />
          {select && table && <ScanWarning select={select} table={table} />}
          <div class="row spread">
            <span class="field-hint">
              Quote "names" and 'strings'. Ctrl+Enter runs the statement.
            </span>
            <div class="row">
              <CodeButton disabled={statement === ''} request={() => requestOf(statement)} />
              <Button
                variant="primary"
                icon="play"
                disabled={statement === ''}
                busy={isWriting}
                onClick={run}
              >
                Run
              </Button>
            </div>
          </div>
        </Card>
        <History {...history} onChoose={setText} />
        <Card flush title="Results">
          {ran.count > 0 ? (
            <Results key={ran.count} statement={ran.statement} onEnd={() => setWriting(false)} />
          ) : (
            <EmptyState
              icon="terminal"
              title="Run a statement to see its results"
              actions={
                tables.length > 0 &&
                statement === '' && (
                  <Button onClick={() => setText(example)}>Insert an example</Button>
                )
              }
            />
          )}
        </Card>
      </div>
    </Page>
  );
}

function useTable(name: string | undefined, delayMs: number): TableDescription | undefined {
  return useLoad(
    async (signal) => {
      await pause(delayMs, signal);
      return name === undefined ? undefined : describeTable(name, signal);
    },
    [name],
  ).data;
}

function ScanWarning({ select, table }: { select: Select; table: TableDescription }) {
  const keys = keysOf(table, select.index).filter((key) => key.isPartition);
  if (keys.every(({ name }) => fixes(select.where, name))) return null;
  const index = indexesOf(table).find((one) => one.IndexName === select.index);
  const items = counted((index ?? table).ItemCount, 'item');
  const bytes = formatBytes(index?.IndexSizeBytes ?? table.TableSizeBytes);
  return (
    <Notice tone="warning" title={`This statement scans the whole ${index ? 'index' : 'table'}`}>
      It may read {items} ({bytes}). To read by key, compare{' '}
      <code>{keys.map(({ name }) => name).join(', ')}</code> with = or IN.
    </Notice>
  );
}

function Results({ statement, onEnd }: { statement: string; onEnd(): void }) {
  const select = selectIn(statement);
  const pager = usePager(() => requestOf(statement), statement, select !== undefined);
  const table = useTable(select?.table, 0);
  const [opened, setOpened] = useState<Item>();
  const { items, error, next } = pager.results.value;
  const hasEnded = next === undefined || error !== undefined;
  useLayoutEffect(() => {
    if (hasEnded) onEnd();
  }, [hasEnded]);
  // A write whose response was lost may have taken effect, so only the user runs it again.
  if (!select && error !== undefined) return <ErrorState error={error} />;
  const keyNames = table ? keyNamesOf(table, select?.index) : [];
  const openedText = opened && itemText(opened, 'plain');
  return (
    <>
      <PagedGrid
        label="Results"
        pager={pager}
        keyNames={keyNames.filter((name) => items[0]?.has(name))}
        onOpen={setOpened}
        empty={
          select ? (
            <EmptyState icon="search" title="No item matches" />
          ) : (
            <EmptyState icon="check" tone="good" title="The statement succeeded" />
          )
        }
      />
      {openedText && (
        <Dialog
          title="Result"
          wide
          footer={<CopyButton text={openedText} />}
          onClose={() => setOpened(undefined)}
        >
          <CodeBlock text={openedText} />
        </Dialog>
      )}
    </>
  );
}

function History(props: {
  statements: readonly string[];
  clear(): void;
  onChoose(statement: string): void;
}) {
  const { statements } = props;
  const clear = statements.length > 0 && (
    <Button variant="quiet" small label="Clear the history" onClick={props.clear}>
      Clear
    </Button>
  );
  return (
    <Card flush title="History" actions={clear}>
      {statements.length === 0 ? (
        <p class="card-body muted">The statements that you run are kept in this browser.</p>
      ) : (
        <ul class="history" aria-label="History">
          {statements.map((statement) => (
            <li key={statement}>
              <button type="button" title={statement} onClick={() => props.onChoose(statement)}>
                <span>{statement}</span>
              </button>
            </li>
          ))}
        </ul>
      )}
    </Card>
  );
}
