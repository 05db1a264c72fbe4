import { InvariantError } from '../../base/invariant/index.ts';
import { type Decimal, formatDecimal, lastExponent, scanDecimal, trimmed } from './decimal.ts';

/**
 * DynamoDB's numbers, which are exact: zero, and up to 38 significant digits with magnitudes from 1E-130 to 9.99…E+125 ("Supported
 * data types", Amazon DynamoDB Developer Guide). In all of the code, a number is its canonical text: plain notation without
 * superfluous zeros, `+` or `-0`. Equal numbers are therefore equal strings.
 */
export type NumberResult =
  | { readonly ok: true; readonly canonical: string }
  | { readonly ok: false; readonly message: string };

const MAX_DIGITS = 38;
const MIN_EXPONENT = -130;
const MAX_EXPONENT = 125;

/** A canonical text of this length has at most 15 digits. Different texts of this kind are different doubles. */
const SHORT = 15;

/** The canonical form of prices and of the elements of embeddings. */
const FRACTION = /^-?(?:0|[1-9]\d*)\.\d*[1-9]$/;

const DIGIT_ZERO = 0x30;
const DIGIT_NINE = 0x39;
const MINUS = 0x2d;

/**
 * The two ways in which DynamoDB reads the values of a request and reports their errors. BatchWriteItem still uses the older one,
 * which reads numbers like Java's BigDecimal.
 */
export type ParseMode = 'newer' | 'older';

/** Reads a number as clients write it. The time is linear in the length of the text. */
export function parseNumber(text: string, reading: ParseMode = 'newer'): NumberResult {
  const isCanonical = isSmallInteger(text) || (text.length <= MAX_DIGITS && FRACTION.test(text));
  if (isCanonical) return { ok: true, canonical: text };
  const decimal = scanDecimal(text);
  if (!decimal) return notANumber(text, reading);
  const letter = text.search(/e/i);
  if (letter < 0) return checked(decimal);
  const exponent = exponentIn(text.slice(letter + 1), reading === 'newer' ? 64 : 32);
  if (exponent === undefined) return notANumber(text, reading);
  return reading === 'newer'
    ? checked(decimal, exponent)
    : checkedAsJava(decimal, text, letter, exponent);
}

function notANumber(text: string, reading: ParseMode): NumberResult {
  const subject = text === '' && reading === 'older' ? '' : `: ${text}`;
  return refuse(`The parameter cannot be converted to a numeric value${subject}`);
}

/** Returns undefined if the exponent does not fit into this number of bits. Near the limits of 64 bits, it is rounded. */
function exponentIn(written: string, bits: 32 | 64): number | undefined {
  // Nine digits fit into 32 bits.
  if (written.length <= 9) return Number(written) | 0;
  const digits = written.replace(/^[+-]?0*/, '');
  // 2^63 has 19 digits. Longer texts are not converted, since this takes more than linear time.
  if (digits.length > 19) return undefined;
  const exponent = BigInt(digits) * (written.startsWith('-') ? -1n : 1n);
  return BigInt.asIntN(bits, exponent) === exponent ? Number(exponent) : undefined;
}

/** BigDecimal stores a scale of 32 bits. DynamoDB subtracts it from the number of digits within 32 bits, which may overflow. */
function checkedAsJava(
  decimal: Decimal,
  text: string,
  letter: number,
  exponent: number,
): NumberResult {
  const point = text.indexOf('.');
  const scale = (point < 0 ? 0 : letter - point - 1) - exponent;
  if (scale !== (scale | 0)) return notANumber(text, 'older');
  const magnitude = decimal.digits === '' ? 1 - scale : decimal.exponent + 1;
  const wrapped = (magnitude | 0) - 1;
  return checked({ ...decimal, exponent: wrapped }, wrapped);
}

/** Adds two canonical numbers. The result is exact, or the addition is refused. */
export function addNumbers(a: string, b: string): NumberResult {
  if (isSmallInteger(a) && isSmallInteger(b)) {
    return { ok: true, canonical: String(Number(a) + Number(b)) };
  }
  return sum(decimalOf(a), decimalOf(b));
}

/** Subtracts two canonical numbers. The result is exact, or the subtraction is refused. */
export function subtractNumbers(a: string, b: string): NumberResult {
  if (isSmallInteger(a) && isSmallInteger(b)) {
    return { ok: true, canonical: String(Number(a) - Number(b)) };
  }
  const subtrahend = decimalOf(b);
  return sum(decimalOf(a), { ...subtrahend, negative: !subtrahend.negative });
}

/** Compares two canonical numbers by value. The result is negative, zero or positive. */
export function compareNumbers(a: string, b: string): number {
  if (a === b) return 0;
  const negative = a.charCodeAt(0) === MINUS;
  if (negative !== (b.charCodeAt(0) === MINUS)) return negative ? -1 : 1;
  const larger = compareMagnitudes(a, b);
  return negative ? -larger : larger;
}

/** Returns the decimal of a canonical text. Throws for any other text. */
export function decimalOf(canonical: string): Decimal {
  const decimal = scanDecimal(canonical);
  if (!decimal) throw new InvariantError('a number is not canonical');
  return decimal;
}

// If sign and number of integer digits are the same, canonical texts have the order of their numbers.
function compareMagnitudes(a: string, b: string): number {
  const longer = integerLength(a) - integerLength(b);
  if (longer !== 0) return longer;
  return a < b ? -1 : 1;
}

function integerLength(canonical: string): number {
  const dot = canonical.indexOf('.');
  return dot < 0 ? canonical.length : dot;
}

function sum(a: Decimal, b: Decimal): NumberResult {
  if (a.digits === '') return checked(b);
  if (b.digits === '') return checked(a);
  const high = Math.max(a.exponent, b.exponent);
  const low = Math.min(lastExponent(a), lastExponent(b));
  // The first and the last digit are too far apart for an exact result. Digits cancel only at the front, between numbers of the
  // same length, and then both have at most 38 digits. This check avoids writing out a sum such as 1E125 + 1E-130.
  if (high - low > MAX_DIGITS) return refuse(TOO_PRECISE);
  const total = scaled(a, low) + scaled(b, low);
  const negative = total < 0n;
  const digits = String(negative ? -total : total);
  return checked(trimmed(negative, digits, low + digits.length - 1));
}

function scaled(decimal: Decimal, low: number): bigint {
  const magnitude = BigInt(decimal.digits + '0'.repeat(lastExponent(decimal) - low));
  return decimal.negative ? -magnitude : magnitude;
}

const TOO_PRECISE = 'Attempting to store more than 38 significant digits in a Number';

/** Checks the range. Zero has no exponent of its own, so the exponent in its text is checked. */
function checked(decimal: Decimal, written = 0): NumberResult {
  const exponent = decimal.digits === '' ? written : decimal.exponent;
  if (exponent > MAX_EXPONENT) {
    return refuse(
      'Number overflow. Attempting to store a number with magnitude larger than supported range',
    );
  }
  if (exponent < MIN_EXPONENT) {
    return refuse(
      'Number underflow. Attempting to store a number with magnitude smaller than supported range',
    );
  }
  if (decimal.digits.length > MAX_DIGITS) return refuse(TOO_PRECISE);
  return { ok: true, canonical: formatDecimal(decimal) };
}

function refuse(message: string): NumberResult {
  return { ok: false, message };
}

/** Whether the text is a canonical integer of at most 15 digits, as nearly all numbers are. */
function isSmallInteger(text: string): boolean {
  const negative = text.charCodeAt(0) === MINUS;
  const start = negative ? 1 : 0;
  const digits = text.length - start;
  if (digits === 0 || digits > SHORT) return false;
  if (text.charCodeAt(start) === DIGIT_ZERO) return text.length === 1;
  for (let i = start; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < DIGIT_ZERO || unit > DIGIT_NINE) return false;
  }
  return true;
}

/** The nearest number that a double can hold. One of up to 15 digits is its own. */
export function nearestDouble(canonical: string): string {
  const nearest = canonical.length > 15 ? parseNumber(String(Number(canonical))) : undefined;
  return nearest?.ok ? nearest.canonical : canonical;
}
