import { useMemo, useState } from 'preact/hooks';
import { attributeMapText } from '../../../../src/state/item/index.ts';
import { counted } from '../../format.ts';
import { href, setQuery, useRoute } from '../../router.ts';
import { Button, Card, ConfirmDialog, Dialog, EmptyState, toast } from '../../ui/index.ts';
import { writeAll } from '../calls.ts';
import { keyNamesOf, type TableProps } from '../tables/description.ts';
import { changedNames, type Item, picked, toWire } from '../values/wire.ts';
import type { SizedColumn } from '../virtual-table.tsx';
import { ExportForm } from './export-form.tsx';
import { PagedGrid } from './grid.tsx';
import { attributeNames, COLUMNS_MAX } from './grid-view.ts';
import { ItemDialog, NEW_ITEM } from './item-dialog.tsx';
import { usePager } from './pages.ts';
import { dependsOn, queryOf, requestOf, type Search, searchIn } from './search.ts';
import { SearchForm } from './search-form.tsx';

/** The URL has the search that was run last, and in `item` the key of the item that is open. */
export function ItemsTab({ table, reload }: TableProps) {
  const { query } = useRoute();
  const search = searchIn(query);
  const searchText = JSON.stringify(search);
  const [edited, setEdited] = useState<{ of: string; draft: Search }>();
  const draft = edited?.of === searchText ? edited.draft : search;
  const [runs, setRuns] = useState(0);
  const runKey = `${runs} ${searchText}`;
  const pager = usePager(() => requestOf(table, search), runKey);
  const { items } = pager.results.value;
  const [selection, setSelection] = useState({ runKey, items: new Set<Item>() });
  const selected = useMemo(
    () => (selection.runKey === runKey ? items.filter((item) => selection.items.has(item)) : []),
    [selection, items],
  );
  const select = (chosen: Iterable<Item>) => setSelection({ runKey, items: new Set(chosen) });
  const [dialog, setDialog] = useState<'export' | 'delete'>();

  const tableKey = keyNamesOf(table);
  const keyNames = [...new Set([...keyNamesOf(table, search.index), ...tableKey])];
  const suggested = useMemo(
    () => attributeNames(items, keyNames).slice(0, COLUMNS_MAX),
    [items, keyNames.join()],
  );
  const keyText = (item: Item) => attributeMapText(picked(item, tableKey));
  const opened = query.get('item');
  const written = (key: Item, item: Item | undefined) => {
    const text = keyText(key);
    // The rows may have changed while the write was in flight.
    const at = pager.results.value.items.findIndex((one) => keyText(one) === text);
    const row = pager.results.value.items[at];
    // Only the table can tell whether an item still matches.
    if (row && !(item && dependsOn(table, search, changedNames(row, item))))
      pager.edit((held) => (item ? held.with(at, item) : held.toSpliced(at, 1)));
    else setRuns((count) => count + 1);
    reload();
  };
  const deleteSelected = async (signal: AbortSignal) => {
    const keys = selected.map((item) => toWire(picked(item, tableKey)));
    await writeAll(
      table.TableName,
      keys.map((Key) => ({ DeleteRequest: { Key } })),
      signal,
    );
    pager.edit((held) => held.filter((item) => !selection.items.has(item)));
    toast(`Deleted ${counted(keys.length, 'item')}`);
    reload();
  };

  const create = (
    <Button icon="plus" onClick={() => setQuery({ item: NEW_ITEM })}>
      Create item
    </Button>
  );
  const isEverything = search.mode === 'scan' && !search.index && search.filters.length === 0;
  const empty = isEverything ? (
    <EmptyState
      icon="table"
      title="This table is empty"
      actions={
        <Button icon="upload" href={href(['tables', table.TableName, 'transfer'])}>
          Import a file
        </Button>
      }
    >
      Create an item, or import items from JSON or CSV.
    </EmptyState>
  ) : (
    <EmptyState icon="search" title="No item matches">
      Values are compared with their type, so the string 1 does not equal the number 1.
    </EmptyState>
  );
  const actions = (
    <>
      {selected.length > 0 && (
        <Button variant="danger" icon="trash" onClick={() => setDialog('delete')}>
          Delete {counted(selected.length, 'item')}
        </Button>
      )}
      <Button icon="download" disabled={items.length === 0} onClick={() => setDialog('export')}>
        Export
      </Button>
      {create}
    </>
  );
  return (
    <>
      <SearchForm
        table={table}
        draft={draft}
        names={suggested}
        onChange={(changed) => setEdited({ of: searchText, draft: changed })}
        onRun={() => {
          setQuery(queryOf(draft));
          setEdited(undefined);
          setRuns(runs + 1);
        }}
      />
      <Card flush title="Items" actions={actions}>
        <PagedGrid
          key={`${table.TableName} ${runKey}`}
          table={table.TableName}
          label="Items"
          pager={pager}
          keyNames={keyNames}
          lead={selectionColumn(items, selected, select)}
          empty={empty}
          onOpen={(item) => setQuery({ item: keyText(item) })}
        />
      </Card>
      {opened !== null && (
        <ItemDialog
          key={opened}
          table={table}
          keyText={opened}
          onWritten={written}
          onClose={() => setQuery({ item: undefined }, { replace: true })}
        />
      )}
      {dialog === 'export' && (
        <Dialog title="Export the results" onClose={() => setDialog(undefined)}>
          <p class="muted">The file gets every item that matches, also those not loaded yet.</p>
          <ExportForm table={table} request={() => requestOf(table, search)} />
        </Dialog>
      )}
      {dialog === 'delete' && (
        <ConfirmDialog
          title={`Delete ${counted(selected.length, 'item')}?`}
          action="Delete"
          danger
          onConfirm={deleteSelected}
          onClose={() => setDialog(undefined)}
        >
          <p>The items are deleted even if they have changed since they were loaded.</p>
        </ConfirmDialog>
      )}
    </>
  );
}

function selectionColumn(
  items: readonly Item[],
  selected: readonly Item[],
  select: (items: Iterable<Item>) => void,
): SizedColumn<Item> {
  const box = (label: string, checked: boolean, toggled: () => readonly Item[]) => (
    <label class="select">
      <input type="checkbox" checked={checked} onChange={() => select(toggled())} />
      <span class="visually-hidden">{label}</span>
    </label>
  );
  const isAll = selected.length === items.length;
  return {
    id: 'selection',
    width: 40,
    isFixed: true,
    header: box('Select all loaded items', isAll, () => (isAll ? [] : items)),
    cell(item) {
      const isSelected = selected.includes(item);
      return box('Select this item', isSelected, () =>
        isSelected ? selected.filter((one) => one !== item) : [...selected, item],
      );
    },
  };
}
