import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { counted, formatCount } from '../../format.ts';
import { Button, ErrorNotice, ErrorState, Loading } from '../../ui/index.ts';
import type { Item } from '../values/wire.ts';
import { type SizedColumn, VirtualTable } from '../virtual-table.tsx';
import { AttributeCell } from './attribute-cell.tsx';
import { ColumnHeader } from './column-header.tsx';
import { ColumnsDialog } from './columns-dialog.tsx';
import { Differences } from './differences.ts';
import type { Pager } from './pages.ts';
import { identifierIn } from './shortened.tsx';
import { useView, type View } from './use-view.ts';
import { boundedWidth, DEFAULT_WIDTH_MAX, fullWidth } from './widths.ts';

interface RowProps {
  readonly label: string;
  /** A column before those of the attributes. */
  readonly lead?: SizedColumn<Item>;
  readonly onOpen?: (item: Item) => void;
}

interface GridProps extends RowProps {
  /** These attributes come first, are marked, and stay in view while the others scroll. */
  readonly keyNames: readonly string[];
}

export function ItemGrid({ items, keyNames, ...props }: GridProps & { items: readonly Item[] }) {
  return <Grid {...props} view={useView(items, keyNames)} />;
}

function Grid({ label, view, lead, onOpen, onEnd }: RowProps & { view: View; onEnd?: () => void }) {
  const { items, rows, shown, layout, sort } = view;
  const [focused, setFocused] = useState('');
  const active = shown.includes(focused) ? focused : shown[0];
  const fullWidths = useMemo(() => shown.map((name) => fullWidth(name, items)), [items, shown]);
  // Only a column that has to shorten a text compares its texts.
  const differences = useMemo(
    () =>
      shown.map((name) => {
        const textOf = (item: Item) =>
          identifierIn(item.get(name), view.keyNames.includes(name)) ?? [];
        let known: Differences | undefined;
        return () => {
          known ??= new Differences(items.flatMap(textOf));
          return known;
        };
      }),
    [items, shown],
  );
  const columns = shown.map((name, i): SizedColumn<Item> => {
    const chosen = layout.widths.get(name);
    const isKey = view.keyNames.includes(name);
    return {
      id: `attribute ${name}`,
      width: boundedWidth(chosen ?? Math.min(fullWidths[i] ?? 0, DEFAULT_WIDTH_MAX)),
      fullWidth: fullWidths[i],
      isFixed: chosen !== undefined,
      isSticky: isKey,
      sort: sort?.name === name ? sort.order : undefined,
      header: (
        <ColumnHeader
          name={name}
          view={view}
          isActive={name === active}
          onFocus={() => setFocused(name)}
        />
      ),
      cell: (item, width) => (
        <AttributeCell
          value={item.get(name)}
          isKey={isKey}
          width={width}
          differences={differences[i]}
          onOpen={i === 0 && onOpen ? () => onOpen(item) : undefined}
        />
      ),
    };
  });
  if (columns.length === 0)
    return <p class="card-body muted">The items have none of these attributes.</p>;
  return (
    <VirtualTable
      label={label}
      columns={lead ? [{ ...lead, isSticky: true }, ...columns] : columns}
      rows={rows}
      onOpen={onOpen}
      onRange={(start, end) => start > 0 && end === rows.length && onEnd?.()}
    />
  );
}

/** The items of a pager in all their states. Scrolling to the end loads more, unless they are sorted. The layout of a `table` is kept. */
export function PagedGrid(
  props: GridProps & { pager: Pager; empty: ComponentChildren; table?: string },
) {
  const { pager, empty, keyNames, table, ...grid } = props;
  const { items, next, scanned, skipped, isLoading, error } = pager.results.value;
  const view = useView(items, keyNames, table);
  const [isChoosing, setChoosing] = useState(false);
  const { names, shown, sort } = view;
  const isUnread = scanned === undefined && items.length === 0;
  if (error !== undefined && isUnread)
    return <ErrorState error={error} retry={() => pager.more()} />;
  if (isLoading && isUnread) return <Loading />;
  if (items.length === 0 && !next && skipped === 0) return <>{empty}</>;
  const found = skipped + items.length;
  const notes = [
    skipped > 0 && items.length > 0
      ? `Items ${formatCount(skipped + 1)} to ${formatCount(found)}`
      : counted(found, 'item'),
    next ? 'so far' : '',
    scanned !== undefined && scanned > found ? `· ${formatCount(scanned)} read` : '',
    shown.length < names.length
      ? `· ${formatCount(shown.length)} of ${counted(names.length, 'attribute')} shown`
      : '',
    sort && (next || skipped > 0) ? '· sorted only within the loaded items' : '',
  ];
  return (
    <>
      {items.length > 0 ? (
        <Grid
          {...grid}
          view={view}
          onEnd={() => !sort && !pager.isFull && error === undefined && pager.more()}
        />
      ) : (
        <p class="state muted">
          {isLoading ? 'Searching…' : 'Nothing matches in the part that was read.'}
        </p>
      )}
      <ErrorNotice error={error} />
      <div class="card-foot results-foot">
        <span class="muted" role="status">
          {notes.filter(Boolean).join(' ')}
        </span>
        <div class="row">
          {items.length > 0 && (
            <Button small icon="table" onClick={() => setChoosing(true)}>
              Columns
            </Button>
          )}
          {next && (
            <Button small busy={isLoading} onClick={() => pager.more()}>
              {pager.isFull ? 'Next page' : 'Load more'}
            </Button>
          )}
        </div>
      </div>
      {isChoosing && <ColumnsDialog view={view} onClose={() => setChoosing(false)} />}
    </>
  );
}
