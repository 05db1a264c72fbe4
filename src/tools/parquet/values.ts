// The values of any Parquet file become typed values in the JSON of the API. The library's own conversions would round decimals and times.
import type { SchemaElement, SchemaTree } from 'hyparquet';
import { quotedExcerpt } from '../../base/bytes/index.ts';
import { encodeBase64, shortestDecimal } from '../../state/item/index.ts';
import { FormatError, type Members } from '../formats/index.ts';
import { canonicalValue, typedJson } from './columns.ts';

/** It takes a value that is not null, as `recordsOf` gives it, and throws if the API has no such value. */
export type Converter = (raw: unknown) => Members;

export const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const FRACTION_DIGITS: Readonly<Record<string, number>> = { MILLIS: 3, MICROS: 6, NANOS: 9 };
const JULIAN_DAY_OF_1970 = 2_440_588n;

/** A null is NULL in a list or a map. In a struct it is no attribute, as in a row. */
export function converterOf(node: SchemaTree, isElement = false): Converter {
  const { element, children } = node;
  const listOf = (convert: Converter) => (raw: unknown) => ({
    L: (raw as unknown[]).map((one) => orNull(convert, one)),
  });
  if (element.repetition_type === 'REPEATED' && !isElement) return listOf(converterOf(node, true));
  const kind = element.logical_type?.type ?? element.converted_type;
  if (['VARIANT', 'INTERVAL', 'BSON'].includes(kind ?? ''))
    throw new FormatError(
      `the column ${quotedExcerpt(node.path.join('.'))} has the type ${kind}: cast it to text or JSON`,
    );
  const [entry] = children;
  if (!entry) return scalarConverterOf(element, kind);
  const at = (raw: unknown, i: number) => (raw as unknown[])[i];
  if (kind === 'LIST') {
    // In files of old writers, the repeated node is itself the element.
    const isWrapper = entry.children.length === 1 && !/^array$|_tuple$/.test(entry.element.name);
    if (!isWrapper) return fieldOf(converterOf(entry));
    return fieldOf(listOf(fieldOf(converterOf(entry.children[0] as SchemaTree))));
  }
  if (kind === 'MAP' || kind === 'MAP_KEY_VALUE') {
    const [key, value] = entry.children.map((child) => converterOf(child)) as [
      Converter,
      Converter,
    ];
    return fieldOf((raw) => {
      const entries = (raw as unknown[]).map((one) => {
        const typed = key(at(one, 0));
        const canonical = canonicalValue(typed);
        const name = canonical?.type === 'N' ? canonical.value : Object.values(typed)[0];
        if (typeof name === 'object') throw new Error('a key of the map is no text and no number');
        return [name, orNull(value, at(one, 1))];
      });
      const M = Object.fromEntries(entries);
      if (Object.keys(M).length < entries.length) throw new Error('the map has a key twice');
      return { M };
    });
  }
  const fields = children.map((child) => [child.element.name, converterOf(child)] as const);
  return (raw) => ({
    M: Object.fromEntries(
      fields.flatMap(([name, convert], i) =>
        at(raw, i) === null ? [] : [[name, convert(at(raw, i))]],
      ),
    ),
  });
}

function orNull(convert: Converter, raw: unknown): Members {
  return raw === null ? { NULL: true } : convert(raw);
}

/** Converts the only field of a group. */
function fieldOf(convert: Converter): Converter {
  return (raw) => orNull(convert, (raw as unknown[])[0]);
}

function scalarConverterOf(element: SchemaElement, kind = ''): Converter {
  const { type, converted_type: converted = '', logical_type: logical } = element;
  const bytes = (raw: unknown) => raw as Uint8Array;
  const integer = (raw: unknown) => BigInt(raw as bigint);
  if (kind === 'JSON') return (raw) => typedJson(UTF8.decode(bytes(raw)));
  if (['STRING', 'UTF8', 'ENUM'].includes(kind)) return (raw) => ({ S: UTF8.decode(bytes(raw)) });
  if (kind === 'UUID')
    return (raw) => ({
      S: bytes(raw)
        .toHex()
        .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
    });
  if (kind === 'DECIMAL') {
    const scale = logical?.type === 'DECIMAL' ? logical.scale : (element.scale ?? 0);
    const unscaled = (raw: unknown) =>
      raw instanceof Uint8Array ? BigInt.asIntN(8 * raw.length, BigInt(`0x0${raw.toHex()}`)) : raw;
    return (raw) => ({ N: `${unscaled(raw)}e${-scale}` });
  }
  if (kind === 'DATE')
    return (raw) => ({ S: timeText(86_400n * integer(raw), 0).replace(/T.*/, '') });
  if (type === 'INT96')
    return (raw) => {
      const [days, nanos] = [
        (integer(raw) >> 64n) - JULIAN_DAY_OF_1970,
        BigInt.asUintN(64, integer(raw)),
      ];
      return { S: `${timeText(days * 86_400_000_000_000n + nanos, 9)}Z` };
    };
  if (kind.startsWith('TIME')) {
    const unit =
      logical && 'unit' in logical
        ? logical
        : { unit: converted.replace(/.*_/, ''), isAdjustedToUTC: true };
    const text = (raw: unknown) =>
      timeText(integer(raw), FRACTION_DIGITS[unit.unit] ?? 0) + (unit.isAdjustedToUTC ? 'Z' : '');
    return (raw) => ({
      S: kind.startsWith('TIMESTAMP')
        ? text(raw)
        : text(raw)
            .replace(/^1970-01-02T00/, '24')
            .replace(/.*T/, ''),
    });
  }
  if (kind === 'FLOAT16')
    return (raw) => floatOf(new DataView(Uint8Array.from(bytes(raw)).buffer).getFloat16(0, true));
  if (type === 'FLOAT') return (raw) => floatOf(shortestDecimal(raw as number));
  if (type === 'DOUBLE') return (raw) => floatOf(raw as number);
  if (type === 'BOOLEAN') return (raw) => ({ BOOL: Boolean(raw) });
  if (type !== 'INT32' && type !== 'INT64') return (raw) => ({ B: encodeBase64(bytes(raw)) });
  const isUnsigned = logical?.type === 'INTEGER' ? !logical.isSigned : converted.startsWith('UINT');
  return (raw) => ({
    N: String(isUnsigned ? BigInt.asUintN(type === 'INT32' ? 32 : 64, integer(raw)) : raw),
  });
}

function floatOf(value: number): Members {
  if (Number.isFinite(value)) return { N: String(value) };
  throw new Error(`DynamoDB has no number ${value}: replace it with null`);
}

/** A time in ISO 8601 without a zone, from its count of units since 1970. A unit is that of the last of `digits` after the point. */
function timeText(count: bigint, digits: number): string {
  const unit = 10n ** BigInt(digits);
  const fraction = ((count % unit) + unit) % unit;
  const date = new Date(1000 * Number((count - fraction) / unit));
  if (Number.isNaN(date.getTime())) throw new Error('the time is infinite, or too far away');
  return date.toISOString().replace(/\d+Z$/, String(fraction).padStart(digits, '0'));
}
