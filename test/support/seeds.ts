// The seeds of all randomised tests. They are the same in every run, unless SEEDS or FIRST_SEED asks for others, as .ci/nightly does.
import { includesTier } from '../tiers.ts';

function numberOf(variable: string): number | undefined {
  const text = process.env[variable];
  if (text === undefined) return undefined;
  if (!/^[1-9]\d{0,14}$/.test(text))
    throw new Error(`${variable} is a whole number above 0, and not "${text}"`);
  return Number(text);
}

export const FIRST_SEED = numberOf('FIRST_SEED') ?? 1;

/** Returns consecutive seeds from {@link FIRST_SEED} on. The tiers before `release` take half of `count`, and the variable SEEDS replaces it. */
export function seeds(count: number): number[] {
  const usual = includesTier('release') ? count : Math.ceil(count / 2);
  return Array.from({ length: numberOf('SEEDS') ?? usual }, (_, i) => FIRST_SEED + i);
}
