import { parseArgs } from 'node:util';
import { figure } from './tables.ts';

/** An option that takes a list with commas. */
export interface List<Member> {
  readonly usual: readonly Member[];
  /** Undefined for a list of counts. */
  readonly names?: readonly Member[];
}

/** An option that takes any positive number. */
export interface Decimal {
  readonly decimal: number;
}

/** Each option has the type of its default. A number stands for a count; with the default 0, the scenario chooses. */
export type Defaults = Readonly<
  Record<string, number | string | boolean | Decimal | List<string | number>>
>;

type ValueOf<Default> =
  Default extends List<infer Member>
    ? readonly Member[]
    : Default extends boolean
      ? boolean
      : Default extends number | Decimal
        ? number
        : string;

export type Options<Given> = { readonly [Name in keyof Given]: ValueOf<Given[Name]> };

export function someOf<const Name extends string>(
  names: readonly Name[],
  usual: readonly NoInfer<Name>[] = names,
): List<Name> {
  return { names, usual };
}

export function counts(...usual: readonly number[]): List<number> {
  return { usual };
}

export function namesOf<Name extends string>(table: Readonly<Record<Name, unknown>>): Name[] {
  return Object.keys(table) as Name[];
}

/** Throws if an option is unknown or has a wrong value. */
export function parseOptions<Given extends Defaults>(
  defaults: Given,
  args: string[],
): Options<Given> {
  const entries = Object.entries(defaults);
  const types = entries.map(
    ([name, usual]) => [name, { type: typeof usual === 'boolean' ? 'boolean' : 'string' }] as const,
  );
  const { values } = parseArgs({ args, options: Object.fromEntries(types) });
  return Object.fromEntries(
    entries.map(([name, usual]) => [name, parseValue(name, usual, values[name])]),
  ) as Options<Given>;
}

function parseValue(
  name: string,
  usual: Defaults[string],
  given: string | boolean | undefined,
): unknown {
  const count = (text: string) => {
    if (/^[1-9]\d*$/.test(text)) return Number(text);
    throw new RangeError(`--${name} takes whole numbers above 0, not ${text}`);
  };
  if (typeof usual === 'object' && 'decimal' in usual) {
    const value = Number(given ?? usual.decimal);
    if (value > 0 && Number.isFinite(value)) return value;
    throw new RangeError(`--${name} takes a number above 0, not ${given}`);
  }
  if (typeof given !== 'string') return given ?? (typeof usual === 'object' ? usual.usual : usual);
  if (typeof usual !== 'object') return typeof usual === 'number' ? count(given) : given;
  return given.split(',').map((text) => {
    if (!usual.names) return count(text);
    if (usual.names.includes(text)) return text;
    throw new RangeError(`--${name} takes some of ${usual.names.join()}, not ${text}`);
  });
}

/** One line for each option, with its default. */
export function usageOf(defaults: Defaults): string {
  const describe = (usual: Defaults[string]) => {
    if (typeof usual === 'boolean') return '';
    if (typeof usual !== 'object') return usual || '…';
    if ('decimal' in usual) return figure(usual.decimal);
    const others = usual.names?.filter((name) => !usual.usual.includes(name)).join();
    return `${usual.usual.join() || '…'}${others ? `   (may name ${others})` : ''}`;
  };
  return Object.entries(defaults)
    .map(([name, usual]) => `  --${name} ${describe(usual)}`)
    .join('\n');
}
