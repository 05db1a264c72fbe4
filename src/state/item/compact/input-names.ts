import { toLatin1, utf8Text } from '../../../base/bytes/index.ts';
import { afterVarint, varintAt } from '../compact-format.ts';
import type { Layout, Shape } from './layout.ts';

/** Up to this many names are compared in pairs. */
const COMPARED_NAMES_MAX = 32;
const ARRAY_INDEX = /^(?:0|[1-9]\d*)$/;
const ARRAY_INDEX_MAX = 2 ** 32 - 2;
const [ZERO, NINE] = [0x30, 0x39];

/**
 * Whether JSON.parse would leave the names of all maps as the layout has them. It keeps only the last value of a name that occurs twice, and
 * moves names like "7" to the front.
 */
export function hasPlainNames(layout: Layout): boolean {
  const { bytes } = layout;
  for (let at = 0, i = 0; at < bytes.length; at = afterVarint(bytes, at) + varintAt(bytes, at)) {
    const shape = layout.shape(i++);
    if (!areIndexesFirst(bytes, shape) || !areDistinct(bytes, shape)) return false;
  }
  return true;
}

function areIndexesFirst(bytes: Uint8Array, shape: Shape): boolean {
  let previous = -1;
  for (let i = 0; i < shape.length; i += 2) {
    const index = indexIn(bytes, shape[i] as number, shape[i + 1] as number);
    if (index !== undefined && index <= previous) return false;
    previous = index ?? Number.POSITIVE_INFINITY;
  }
  return true;
}

function indexIn(bytes: Uint8Array, start: number, end: number): number | undefined {
  const first = bytes[start] as number;
  if (first < ZERO || first > NINE || end - start > 10) return undefined;
  const name = utf8Text(bytes.subarray(start, end));
  return ARRAY_INDEX.test(name) && Number(name) <= ARRAY_INDEX_MAX ? Number(name) : undefined;
}

function areDistinct(bytes: Uint8Array, shape: Shape): boolean {
  if (shape.length > 2 * COMPARED_NAMES_MAX) {
    const names = new Set<string>();
    for (let i = 0; i < shape.length; i += 2)
      names.add(toLatin1(bytes.subarray(shape[i], shape[i + 1])));
    return 2 * names.size === shape.length;
  }
  for (let i = 2; i < shape.length; i += 2) {
    const start = shape[i] as number;
    const length = (shape[i + 1] as number) - start;
    for (let j = 0; j < i; j += 2) {
      const other = shape[j] as number;
      if ((shape[j + 1] as number) - other !== length) continue;
      let same = 0;
      while (same < length && bytes[start + same] === bytes[other + same]) same++;
      if (same === length) return false;
    }
  }
  return true;
}
