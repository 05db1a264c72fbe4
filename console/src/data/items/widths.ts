// The widths of a grid's columns, in pixels.
import { previewOf } from '../values/preview.ts';
import type { Item } from '../values/wire.ts';

/** The widths come from the first items, so that they stay while more are loaded. */
const MEASURED_ITEMS = 100;
/** A character of the fixed-width font, in which all but strings and numbers are shown. */
const CODE_CHARACTER_WIDTH = 7.6;
/** The padding of a cell, with some room to spare. */
export const CELL_PADDING = 40;
const ICON_WIDTH = 12;
const WIDTH_MIN = 80;
/** The limits of a column that the user has not resized, unless there is room to spare, and of one that the user has. */
export const DEFAULT_WIDTH_MAX = 300;
const WIDTH_MAX = 2_000;

const ruler = document.createElement('canvas').getContext('2d') as CanvasRenderingContext2D;
let hasFont = false;

export function textWidth(text: string): number {
  if (!hasFont) {
    const { fontSize, fontFamily } = getComputedStyle(document.body);
    ruler.font = `500 ${fontSize} ${fontFamily}`;
    hasFont = true;
  }
  // In a table, all digits have the width of the zero.
  return ruler.measureText(text.replace(/\d/g, '0')).width;
}

/** The width at which nothing in the column is cut. */
export function fullWidth(name: string, items: readonly Item[]): number {
  const widths = items.slice(0, MEASURED_ITEMS).map((item) => {
    const value = item.get(name);
    if (!value) return 0;
    const text = previewOf(value);
    return value.type === 'S' || value.type === 'N'
      ? textWidth(text)
      : CODE_CHARACTER_WIDTH * text.length;
  });
  return boundedWidth(
    CELL_PADDING + Math.max(textWidth(name.slice(0, 100)) + ICON_WIDTH, ...widths),
  );
}

/** It is rounded up, or the widest value of a column would not fit by a fraction of a pixel. */
export function boundedWidth(width: number): number {
  return Math.ceil(Math.min(Math.max(width, WIDTH_MIN), WIDTH_MAX));
}
