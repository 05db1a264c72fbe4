import type { Item } from '../../state/item/index.ts';
import { plainText } from '../../tools/formats/index.ts';
import { clipped, table } from '../output/table.ts';

/** A row for each item, and a column for each attribute. */
export function gridOf(items: readonly Item[]): string {
  const columns = [...new Set(items.flatMap((item) => [...item.keys()]))];
  const cellOf = (item: Item, name: string) => {
    const value = item.get(name);
    if (!value) return '';
    const text = value.type === 'S' && value.value !== '' ? value.value : plainText(value);
    return process.stdout.isTTY ? clipped(text) : text;
  };
  return table(
    columns,
    items.map((item) => columns.map((name) => cellOf(item, name))),
  );
}
