import type { Members } from '../formats/index.ts';
import { booleanOf, type Ignored, type Intrinsics, readAt } from '../tables/index.ts';

/** The properties of a function or a trigger. Each is evaluated only when it is asked for, and the others can be listed. */
export class Properties {
  readonly #members: Members;
  readonly #intrinsics: Intrinsics;
  readonly #unused: Set<string>;

  constructor(members: Members, intrinsics: Intrinsics) {
    this.#members = members;
    this.#intrinsics = intrinsics;
    this.#unused = new Set(Object.keys(members));
  }

  /** The value as the template has it. */
  raw(name: string): unknown {
    this.#unused.delete(name);
    return this.#members[name];
  }

  value(name: string): unknown {
    return readAt(name, () => this.#intrinsics.evaluate(this.raw(name))) ?? undefined;
  }

  text(name: string): string | undefined {
    const value = this.value(name);
    if (typeof value === 'object') throw new Error(`${name} must be text`);
    return value === undefined ? undefined : String(value);
  }

  flag(name: string): boolean | undefined {
    const text = this.text(name);
    if (text === undefined || booleanOf(text) !== undefined) return booleanOf(text);
    throw new Error(`${name} must be true or false, not ${text}`);
  }

  integer(name: string, least: number, most: number): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const value = Number(text);
    if (/^-?\d+(\.0*)?$/.test(text) && value >= least && value <= most) return value;
    throw new Error(`${name} must be a whole number from ${least} to ${most}, not ${text}`);
  }

  /** In Lambda, -1 means that there is no limit. */
  limit(name: string, least: number, most: number): number | undefined {
    return this.text(name) === '-1' ? undefined : this.integer(name, least, most);
  }

  listUnused(ignored: Ignored, owner: string): void {
    for (const name of this.#unused) ignored.add(name, owner);
  }
}
