import {
  elementScroll,
  observeElementOffset,
  observeElementRect,
  Virtualizer,
} from '@tanstack/virtual-core';
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';

/** As in styles/data.css. */
const ROW_HEIGHT = 38;
const OVERSCAN_ROWS = 8;
/** Sticky columns leave so many pixels to the others, which is enough for the widest default column of a grid. */
const SCROLLING_WIDTH_MIN = 320;

export interface SizedColumn<Row> {
  readonly id: string;
  readonly header: ComponentChildren;
  /** In pixels. The columns grow in proportion if there is room, unless they are `isFixed`. */
  readonly width: number;
  /** The width at which none of its values is cut. Spare room goes first to the columns that lack some of it. */
  readonly fullWidth?: number | undefined;
  readonly isFixed?: boolean;
  /** Whether it stays in view while the others scroll, if there is room. Such columns must come first. */
  readonly isSticky?: boolean;
  /** Whether it stays at the right edge while the others scroll, if there is room. Only the last column may. */
  readonly isPinned?: boolean;
  readonly align?: 'end';
  /** Set if the rows are in the order of this column. */
  readonly sort?: 'ascending' | 'descending' | undefined;
  cell(row: Row, width: number): ComponentChildren;
}

/** A table of any length, of which only the visible rows are in the document. */
export function VirtualTable<Row>(props: {
  label: string;
  columns: readonly SizedColumn<Row>[];
  rows: readonly Row[];
  rowKey?(row: Row): string;
  /** A shortcut for the mouse. The row must also have a link or a button that does the same. */
  onOpen?: ((row: Row) => void) | undefined;
  /** Gets the range of the rendered rows, without its end. */
  onRange?(start: number, end: number): void;
}) {
  const { rows, onOpen, onRange } = props;
  const scroller = useRef<HTMLDivElement>(null);
  const [, setRenders] = useState(0);
  const render = () => setRenders((count) => count + 1);
  // The virtualizer reports only other rows, but the columns depend on the width.
  const observeSize: typeof observeElementRect = (instance, onRect) =>
    observeElementRect(instance, (rect) => {
      onRect(rect);
      render();
    });
  const options = {
    count: rows.length,
    overscan: OVERSCAN_ROWS,
    initialRect: { width: 0, height: innerHeight },
    estimateSize: () => ROW_HEIGHT,
    getScrollElement: () => scroller.current,
    scrollToFn: elementScroll,
    observeElementRect: observeSize,
    observeElementOffset,
    onChange: render,
  };
  const [virtualizer] = useState(() => new Virtualizer<HTMLDivElement, Element>(options));
  virtualizer.setOptions(options);
  useLayoutEffect(() => virtualizer._didMount(), []);
  useLayoutEffect(() => virtualizer._willUpdate());
  const shown = virtualizer.getVirtualItems();
  const start = shown[0]?.index ?? 0;
  const end = start + shown.length;
  useEffect(() => onRange?.(start, end), [start, end, rows.length]);

  const room = virtualizer.scrollRect?.width ?? 0;
  const columns = widened(props.columns, room);
  const width = columns.reduce((sum, column) => sum + column.width, 0);
  const flexible = columns.reduce((sum, one) => sum + (one.isFixed ? 0 : one.width), 0);
  const scale = Math.max(1, 1 + (room - width) / flexible);
  const overflows = width > room;
  const sticky = stickyColumns(overflows ? columns : [], room);
  const places = columns.map(({ align, isPinned, width: own }, i) => {
    const left = sticky.lefts[i];
    const classes = [
      align,
      left !== undefined && 'sticky',
      isPinned && overflows && own <= room - SCROLLING_WIDTH_MIN && 'sticky pinned',
      i === sticky.lefts.length - 1 && 'edge',
    ];
    return { class: classes.filter(Boolean).join(' ') || undefined, left };
  });
  const style = {
    minWidth: `${width}px`,
    width: flexible === 0 ? `${width}px` : undefined,
    '--above': `${start * ROW_HEIGHT}px`,
    '--below': `${(rows.length - end) * ROW_HEIGHT}px`,
  };
  const open = (event: MouseEvent, row: Row) => {
    const isOnControl = (event.target as Element).closest('a, button, label');
    if (!isOnControl && getSelection()?.isCollapsed !== false) onOpen?.(row);
  };
  return (
    <div
      ref={scroller}
      class="table-scroll virtual"
      style={{ scrollPaddingLeft: `${sticky.width}px` }}
      // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it.
      tabIndex={0}
    >
      <table class="table" aria-label={props.label} aria-rowcount={rows.length + 1} style={style}>
        <thead>
          <tr aria-rowindex={1}>
            {columns.map(({ id, header, width, isFixed, sort }, at) => (
              <th
                key={id}
                scope="col"
                class={places[at]?.class}
                aria-sort={sort}
                style={{
                  width: `${isFixed || overflows ? width : Math.floor(width * scale) - 1}px`,
                  left: places[at]?.left,
                }}
              >
                {header}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.slice(start, end).map((row, i) => (
            <tr
              key={props.rowKey?.(row) ?? start + i}
              aria-rowindex={start + i + 2}
              class={onOpen && 'opens'}
              onClick={(event) => open(event, row)}
            >
              {columns.map((column, at) => (
                <td key={column.id} class={places[at]?.class} style={{ left: places[at]?.left }}>
                  {column.cell(row, column.width)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Shares the room that the columns leave among those whose values are cut. */
function widened<Row>(columns: readonly SizedColumn<Row>[], room: number) {
  const lackOf = ({ width, fullWidth = width, isFixed }: SizedColumn<Row>) =>
    isFixed ? 0 : Math.max(0, fullWidth - width);
  const spare = columns.reduce((left, { width }) => left - width, room);
  const lacking = columns.reduce((sum, column) => sum + lackOf(column), 0);
  if (spare <= 0 || lacking === 0) return columns;
  const share = Math.min(1, spare / lacking);
  return columns.map((column) => ({
    ...column,
    width: column.width + Math.floor(share * lackOf(column)),
  }));
}

/** The left edges of the sticky columns that fit into `room` pixels, and the width of them all. */
function stickyColumns<Row>(columns: readonly SizedColumn<Row>[], room: number) {
  const lefts: string[] = [];
  let width = 0;
  for (const column of columns) {
    if (!column.isSticky || width + column.width > room - SCROLLING_WIDTH_MIN) break;
    lefts.push(`${width}px`);
    width += column.width;
  }
  return { lefts, width };
}
