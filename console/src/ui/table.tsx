import type { ComponentChildren } from 'preact';

export interface Column<Row> {
  readonly header: string;
  /** Only screen readers get the header, as for a column of buttons. */
  readonly hideHeader?: boolean;
  readonly align?: 'end';
  cell(row: Row): ComponentChildren;
}

/** A table of up to a few hundred rows. It scrolls sideways if it does not fit. */
export function Table<Row>(props: {
  label: string;
  columns: readonly Column<Row>[];
  rows: readonly Row[];
  rowKey(row: Row, index: number): string | number;
}) {
  const { label, columns, rows, rowKey } = props;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it.
    <div class="table-scroll" tabIndex={0}>
      <table class="table" aria-label={label}>
        <thead>
          <tr>
            {columns.map(({ header, hideHeader, align }) => (
              <th key={header} scope="col" class={align}>
                <span class={hideHeader ? 'visually-hidden' : undefined}>{header}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={rowKey(row, index)}>
              {columns.map((column) => (
                <td key={column.header} class={column.align}>
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
