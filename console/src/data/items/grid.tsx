import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import { counted, formatCount } from '../../format.ts';
import { Button, ErrorNotice, ErrorState, Icon, Loading } from '../../ui/index.ts';
import { previewOf } from '../values/preview.ts';
import { ValueCell } from '../values/value-cell.tsx';
import type { Item } from '../values/wire.ts';
import { type SizedColumn, VirtualTable } from '../virtual-table.tsx';
import type { Pager } from './pages.ts';

const COLUMNS_MAX = 40;
/** The widths come from the first items, so that they stay while more are loaded. */
const MEASURED_ITEMS = 100;
/** A character of the fixed-width font, in which all but strings and numbers are shown. */
const CODE_CHARACTER_WIDTH = 7.6;
/** The padding of a cell, with some room to spare. */
const CELL_PADDING = 40;
const KEY_ICON_WIDTH = 12;
const WIDTH_MIN = 80;
const WIDTH_MAX = 300;

interface GridProps {
  readonly label: string;
  /** These attributes come first, and are marked. */
  readonly keyNames: readonly string[];
  /** A column before those of the attributes. */
  readonly lead?: SizedColumn<Item>;
  readonly onOpen?: (item: Item) => void;
}

/** The keys, and then the other attributes in the order of their appearance, as many as a grid shows. */
export function columnNames(items: readonly Item[], keyNames: readonly string[]): string[] {
  const names = new Set(keyNames);
  for (const item of items) {
    for (const name of item.keys()) if (names.add(name).size === COLUMNS_MAX) return [...names];
  }
  return [...names];
}

export function ItemGrid(props: GridProps & { items: readonly Item[]; onEnd?: () => void }) {
  const { items, keyNames, lead, onOpen } = props;
  const sized = useMemo(
    () => columnNames(items, keyNames).map((name) => ({ name, width: widthOf(name, items) })),
    [items, keyNames.join()],
  );
  const columns = sized.map(
    ({ name, width }, i): SizedColumn<Item> => ({
      id: `attribute ${name}`,
      width,
      header: (
        <span title={name}>
          {keyNames.includes(name) && <Icon name="key" size={13} />}
          {name}
        </span>
      ),
      cell(item) {
        const value = item.get(name);
        if (i > 0 || !onOpen) return <ValueCell value={value} />;
        return (
          <button type="button" class="link" onClick={() => onOpen(item)}>
            {(value && previewOf(value).trim()) || 'Open'}
          </button>
        );
      },
    }),
  );
  if (columns.length === 0)
    return <p class="card-body muted">The items have none of these attributes.</p>;
  return (
    <VirtualTable
      label={props.label}
      columns={lead ? [lead, ...columns] : columns}
      rows={items}
      onOpen={onOpen}
      onRange={(start, end) => start > 0 && end === items.length && props.onEnd?.()}
    />
  );
}

/** The items of a pager in all their states. Scrolling to the end loads more. */
export function PagedGrid(props: GridProps & { pager: Pager; empty: ComponentChildren }) {
  const { pager, empty, ...grid } = props;
  const { items, next, scanned, skipped, isLoading, error } = pager.results.value;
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
    columnNames(items, grid.keyNames).length === COLUMNS_MAX
      ? `· the first ${COLUMNS_MAX} attributes are shown`
      : '',
  ];
  return (
    <>
      {items.length > 0 ? (
        <ItemGrid
          {...grid}
          items={items}
          onEnd={() => !pager.isFull && error === undefined && pager.more()}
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
        {next && (
          <Button small busy={isLoading} onClick={() => pager.more()}>
            {pager.isFull ? 'Next page' : 'Load more'}
          </Button>
        )}
      </div>
    </>
  );
}

const ruler = document.createElement('canvas').getContext('2d') as CanvasRenderingContext2D;

function widthOf(name: string, items: readonly Item[]): number {
  const { fontSize, fontFamily } = getComputedStyle(document.body);
  ruler.font = `500 ${fontSize} ${fontFamily}`;
  // In a table, all digits have the width of the zero.
  const measured = (text: string) => ruler.measureText(text.replace(/\d/g, '0')).width;
  const widths = items.slice(0, MEASURED_ITEMS).map((item) => {
    const value = item.get(name);
    if (!value) return 0;
    const text = previewOf(value);
    return value.type === 'S' || value.type === 'N'
      ? measured(text)
      : CODE_CHARACTER_WIDTH * text.length;
  });
  const width = CELL_PADDING + Math.max(measured(name.slice(0, 100)) + KEY_ICON_WIDTH, ...widths);
  return Math.round(Math.min(Math.max(width, WIDTH_MIN), WIDTH_MAX));
}
