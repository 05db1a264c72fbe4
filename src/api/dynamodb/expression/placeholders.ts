import { byteLengthUtf8 } from '../../../base/bytes/index.ts';
import {
  type AttributeValue,
  type Parsed,
  type ParseMode,
  sizeOfValue,
  type ValueProblem,
} from '../../../state/item/index.ts';
import { accept, refuseFaulty } from '../decode/attributes.ts';
import { HASHED_LENGTH_MAX, LONG_NAMES_MAX, tooManyLongNames } from '../decode/request-limits.ts';
import { validationError } from '../errors.ts';
import { isPlaceholder } from './tokens.ts';

const NAME_BYTES_MAX = 65_535;
const NAME_TOO_LARGE = `Attribute name is too large, must be less than ${NAME_BYTES_MAX + 1} bytes`;
/** With its mark (DynamoDB Developer Guide, "Quotas: Expression parameters"). */
const PLACEHOLDER_BYTES_MAX = 255;

/** DynamoDB's messages differ by operation. Transactions use the newer ones, except for names and values that are too large. */
export type MessageStyle = ParseMode | 'transaction';

type Names = ReadonlyMap<string, string>;
type Values = ReadonlyMap<string, Parsed<AttributeValue>>;

const NONE: ReadonlyMap<string, never> = new Map<string, never>();

/**
 * The names and values for `#name` and `:value` in all expressions of one request. It remembers
 * which ones were used, since DynamoDB refuses requests with unused ones.
 */
export class Placeholders {
  readonly #names: Names;
  readonly #values: Values;
  readonly #unusedNames: Set<string>;
  readonly #unusedValues: Set<string>;
  /** The first value that is too deep for the expression that uses it. */
  #tooDeep: Parsed<AttributeValue> | undefined;
  readonly messageStyle: MessageStyle;
  #writesTooDeep = false;
  /** How often each placeholder was used after its first time. */
  #repeats: Map<string, number> | undefined;

  /** Throws ValidationException if a placeholder is malformed, or its name or value. */
  constructor(
    names: Names | undefined,
    values: Values | undefined,
    messageStyle: MessageStyle = 'newer',
  ) {
    if (names) checkNames(names, messageStyle);
    if (values) checkValues(values, messageStyle);
    this.messageStyle = messageStyle;
    this.#names = names ?? NONE;
    this.#values = values ?? NONE;
    this.#unusedNames = new Set(this.#names.keys());
    this.#unusedValues = new Set(this.#values.keys());
  }

  name(placeholder: string): string | undefined {
    const name = this.#names.get(placeholder);
    if (name !== undefined && !this.#unusedNames.delete(placeholder)) this.#repeat(placeholder);
    return name;
  }

  /**
   * `isCompared`: the value is for the condition of a write, and may be one level deeper than those that are
   * stored.
   */
  value(placeholder: string, isCompared: boolean): AttributeValue | undefined {
    const parsed = this.#values.get(placeholder);
    if (parsed && !this.#unusedValues.delete(placeholder)) this.#repeat(placeholder);
    if (parsed === undefined || parsed.ok) return parsed?.value;
    const { isBarelyTooDeep } = parsed.problem;
    if (isBarelyTooDeep && isCompared) return parsed.comparable;
    if (isBarelyTooDeep && this.messageStyle === 'transaction') this.#writesTooDeep = true;
    else this.#tooDeep ??= parsed;
    return parsed.comparable ?? { type: 'NULL' };
  }

  /** Whether an update in a transaction has a value with one level too many. DynamoDB cancels the transaction then, and refuses a deeper one. */
  get writesTooDeep(): boolean {
    return this.#writesTooDeep;
  }

  /** Must be called when every expression is parsed. Throws ValidationException. */
  requireAllUsed(): void {
    refuseUnused('ExpressionAttributeNames', this.#unusedNames);
    refuseUnused('ExpressionAttributeValues', this.#unusedValues);
    if (this.#tooDeep) accept(this.#tooDeep);
  }

  /** The size of the names and values for all uses but the first of each. */
  get repeatedBytes(): number {
    if (!this.#repeats) return 0;
    let bytes = 0;
    for (const [placeholder, times] of this.#repeats) {
      const parsed = this.#values.get(placeholder);
      const value = parsed?.ok ? parsed.value : parsed?.comparable;
      bytes +=
        times * (value ? sizeOfValue(value) : byteLengthUtf8(this.#names.get(placeholder) ?? ''));
    }
    return bytes;
  }

  #repeat(placeholder: string): void {
    this.#repeats ??= new Map();
    this.#repeats.set(placeholder, (this.#repeats.get(placeholder) ?? 0) + 1);
  }
}

/** Throws ValidationException. */
export function refuseRepeated(bytes: number, bytesMax: number): void {
  if (bytes <= bytesMax) return;
  throw validationError(
    `Names and values that expressions use more than once add ${bytes} bytes; the limit is ${bytesMax}`,
  );
}

function refuseUnused(parameter: string, unused: ReadonlySet<string>): void {
  if (unused.size === 0) return;
  const keys = [...unused].join(', ');
  throw validationError(`Value provided in ${parameter} unused in expressions: keys: {${keys}}`);
}

function checkNames(names: Names, messageStyle: MessageStyle): void {
  if (names.size === 0) throw validationError('ExpressionAttributeNames must not be empty');
  let longNames = 0;
  for (const [key, name] of names) {
    checkKey('ExpressionAttributeNames', key, '#');
    if (name.length > HASHED_LENGTH_MAX && ++longNames > LONG_NAMES_MAX) throw tooManyLongNames();
    if (name === '') {
      throw validationError(
        `ExpressionAttributeNames contains invalid value: Empty attribute name for key ${key}`,
      );
    }
    if (byteLengthUtf8(name) > NAME_BYTES_MAX) {
      const prefix =
        messageStyle === 'newer' ? '' : 'ExpressionAttributeNames contains invalid value: ';
      throw validationError(`${prefix}${NAME_TOO_LARGE} for key ${key}`);
    }
  }
}

/** Whether the error of a value is reported at once, with its placeholder. */
const NAMES_KEY: Readonly<Record<MessageStyle, (problem: ValueProblem) => boolean>> = {
  older: () => true,
  newer: ({ isVeryDeep = false }) => isVeryDeep,
  transaction: ({ kind, message, isBarelyTooDeep }) =>
    kind === 'depth' ? !isBarelyTooDeep : message === NAME_TOO_LARGE,
};

function checkValues(values: Values, messageStyle: MessageStyle): void {
  if (values.size === 0) throw validationError('ExpressionAttributeValues must not be empty');
  for (const key of values.keys()) checkKey('ExpressionAttributeValues', key, ':');
  for (const [key, parsed] of values) {
    if (parsed.ok) continue;
    const { message } = parsed.problem;
    if (!NAMES_KEY[messageStyle](parsed.problem)) {
      refuseFaulty(parsed);
    } else {
      throw validationError(
        `ExpressionAttributeValues contains invalid value: ${message} for key ${key}`,
      );
    }
  }
}

function checkKey(parameter: string, key: string, mark: '#' | ':'): void {
  const problem = !isPlaceholder(key, mark)
    ? 'Syntax error'
    : key.length > PLACEHOLDER_BYTES_MAX
      ? `It has more than ${PLACEHOLDER_BYTES_MAX} bytes`
      : undefined;
  if (problem === undefined) return;
  throw validationError(`${parameter} contains invalid key: ${problem}; key: "${key}"`);
}
