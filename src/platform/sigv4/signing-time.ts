export const TIME_LENGTH = 'YYYYMMDDTHHMMSSZ'.length;

/** Writes milliseconds since the epoch as `20150830T123600Z`. */
export function formatSigningTime(ms: number): string {
  return new Date(ms).toISOString().replace(/[-:]|\.\d+/g, '');
}

/** Returns NaN unless the text is a time in that form. */
export function parseSigningTime(text: string): number {
  if (!/^\d{8}T\d{6}Z$/.test(text)) return Number.NaN;
  return Date.parse(text.replace(/(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'));
}

const HTTP_DATE = /^[A-Z][a-z]{2}, \d\d? [A-Z][a-z]{2} \d{4} \d\d:\d\d:\d\d (GMT|UTC|[+-]\d{4})$/;

/** Converts a header `Date` such as `Sun, 30 Aug 2015 12:36:00 GMT` to the form that is signed. Any other text is returned as it is. */
export function signingTimeOfDate(text: string): string {
  const ms = HTTP_DATE.test(text) ? Date.parse(text) : Number.NaN;
  return Number.isNaN(ms) ? text : formatSigningTime(ms);
}

const REFUSED_AT = /Signature (?:expired|not yet current): [^(]*\((\w{16}) [+-] /;

/** The server's time in its refusal of an early or late signature. The header Date may come from a proxy. Undefined for any other text. */
export function timeInRefusal(text: string): number | undefined {
  return parseSigningTime(REFUSED_AT.exec(text)?.[1] ?? '') || undefined;
}
