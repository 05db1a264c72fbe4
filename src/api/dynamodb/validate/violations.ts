import type { ArnScope } from '../../policy/index.ts';
import { type ApiError, validationError } from '../errors.ts';

/** DynamoDB reports no more than ten. */
const VIOLATIONS_MAX = 10;
const PATH_LENGTH_MAX = 1024;

/**
 * Collects the broken constraints of a request's parameters. DynamoDB names all of them in one
 * message.
 */
export class Violations {
  readonly #found: string[] = [];
  /** The region that an ARN must name. */
  readonly arnScope: ArnScope;

  constructor(arnScope: ArnScope) {
    this.arnScope = arnScope;
  }

  get count(): number {
    return this.#found.length;
  }

  get first(): string | undefined {
    return this.#found[0];
  }

  /** `value` as Java prints it (undefined: absent); `path` like `keySchema.1.member.keyType`. */
  add(value: string | undefined, path: string, constraint: string): void {
    const shown = value === undefined ? 'null' : `'${value}'`;
    const shownPath = path.slice(0, PATH_LENGTH_MAX);
    this.addText(`Value ${shown} at '${shownPath}' failed to satisfy constraint: ${constraint}`);
  }

  /**
   * Adds an error in the words of newer checks: the parameter as requests spell it, without its
   * value.
   */
  addUnseen(parameter: string, constraint: string): void {
    this.addText(`Value at '${parameter}' failed to satisfy constraint: ${constraint}`);
  }

  addText(text: string): void {
    if (this.#found.length < VIOLATIONS_MAX) this.#found.push(text);
  }

  clear(): void {
    this.#found.length = 0;
  }

  /** Throws ValidationException if there are any. */
  throwIfAny(): void {
    const count = this.#found.length;
    if (count === 0) return;
    const noun = count === 1 ? 'error' : 'errors';
    throw validationError(`${count} validation ${noun} detected: ${this.#found.join('; ')}`);
  }
}

const SKETCH_LENGTH_MAX = 4096;

/**
 * The text of a value, up to the length that a message shows. No response repeats megabytes of its
 * request, and the rest is not even printed.
 */
export class TruncatedText {
  #text = '';

  get text(): string {
    return this.#text;
  }

  /** Whether any further text would be cut off. */
  get isFull(): boolean {
    return this.#text.length >= SKETCH_LENGTH_MAX;
  }

  add(text: string): this {
    const room = SKETCH_LENGTH_MAX - this.#text.length;
    if (room > 0) this.#text += text.length > room ? text.slice(0, room) : text;
    return this;
  }

  /** `opening`, then each value with `between` in between, then `closing`. */
  addAll<T>(
    opening: string,
    values: Iterable<T>,
    closing: string,
    each: (value: T) => void,
    between = ', ',
  ): this {
    this.add(opening);
    let separator = '';
    for (const value of values) {
      if (this.isFull) break;
      this.add(separator);
      each(value);
      separator = between;
    }
    return this.add(closing);
  }
}

export function onlyError(message: string): ApiError {
  return validationError(`1 validation error detected: ${message}`);
}

/** Parameter names in messages begin with a small letter. */
export function memberName(field: string): string {
  return field.charAt(0).toLowerCase() + field.slice(1);
}

export function lengthAtMost(max: number): string {
  return `Member must have length less than or equal to ${max}`;
}

export function lengthAtLeast(min: number): string {
  return `Member must have length greater than or equal to ${min}`;
}
