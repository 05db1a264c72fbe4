// Numbers in documents that are read as a whole. A number of JavaScript keeps 15 digits, and one of DynamoDB has 38.
import { ExactNumber } from '../../base/json/index.ts';

/** A number of JavaScript has all digits of such a text, and is a safe integer if it is whole. */
const SHORT = /^[-+]?[\d.]{1,15}$/;
/** Any other number in JSON. It may also match within a string, which costs only time. */
const LONG_IN_JSON = /[:,[]\s*-?(?:[\d.]{16}|[\d.]{1,15}[eE])/;

/** The value of a decimal number: a number of JavaScript if that is exact. */
export function exactNumber(text: string): number | ExactNumber {
  return SHORT.test(text) ? Number(text) : new ExactNumber(text);
}

/** Like `JSON.parse` for a valid object or list, but each number is as {@link exactNumber} returns it. */
export function exactJson(text: string): unknown {
  if (!LONG_IN_JSON.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value: unknown, context?: { source: string }) =>
    typeof value === 'number' && context ? exactNumber(context.source) : value,
  );
}
