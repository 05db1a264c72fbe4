import {
  type AttributeValue,
  encodeBase64,
  type Item,
  ItemView,
  type Parsed,
  type ParseMode,
  parseAttributeMap,
  parseAttributeValue,
} from '../../../state/item/index.ts';
import { serializationError, validationError } from '../errors.ts';
import type { TruncatedText } from '../validate/violations.ts';
import type { Shape } from './shape.ts';

/**
 * One attribute value, `{"S": …}`. Wrong JSON types are reported at once, and other errors by
 * {@link accept}.
 */
export function attributeValue(reading?: ParseMode): Shape<Parsed<AttributeValue>> {
  return {
    decode: (json) => refuseWrongJson(parseAttributeValue(json, reading)),
    check() {},
    print(parsed, sketch) {
      if (parsed.ok) printValue(parsed.value, sketch);
    },
  };
}

/** Names and attribute values: an item or a key. */
export function attributeMap(reading?: ParseMode): Shape<Parsed<Item>> {
  return {
    decode: (json) =>
      json instanceof ItemView
        ? { ok: true, value: json }
        : refuseWrongJson(parseAttributeMap(json, reading)),
    check() {},
    print(parsed, sketch) {
      if (parsed.ok) printItem(parsed.value, sketch);
    },
  };
}

function refuseWrongJson<T>(parsed: Parsed<T>): Parsed<T> {
  if (!parsed.ok && parsed.problem.kind === 'serialization') {
    throw serializationError(parsed.problem.message);
  }
  return parsed;
}

/**
 * Returns the value, or throws the ValidationException that parsing it gave. That one is reported
 * after broken constraints.
 */
export function accept<T>(parsed: Parsed<T>, prefix = ''): T {
  if (parsed.ok) return parsed.value;
  throw validationError(prefix + parsed.problem.message);
}

/**
 * Throws the error of {@link accept}, unless it is about the depth. DynamoDB reports that one after
 * everything that can be found without the table.
 */
export function refuseFaulty(parsed: Parsed<unknown>): void {
  if (!parsed.ok && parsed.problem.kind !== 'depth') accept(parsed);
}

function printItem(item: Item, sketch: TruncatedText): void {
  sketch.addAll('{', item, '}', ([name, value]) => {
    sketch.add(name).add('=');
    printValue(value, sketch);
  });
}

const JAVA_FIELDS = {
  S: 's',
  N: 'n',
  B: 'b',
  SS: 'sS',
  NS: 'nS',
  BS: 'bS',
  M: 'm',
  L: 'l',
  NULL: 'nULL',
  BOOL: 'bOOL',
} as const;

function printValue(value: AttributeValue, sketch: TruncatedText): void {
  sketch.addAll('AttributeValue(', Object.entries(JAVA_FIELDS), ')', ([type, field]) => {
    sketch.add(`${field}=`);
    if (type === value.type) printContent(value, sketch);
    else sketch.add('null');
  });
}

function printContent(value: AttributeValue, sketch: TruncatedText): void {
  switch (value.type) {
    case 'NULL':
      sketch.add('true');
      break;
    case 'B':
      sketch.add(encodeBase64(value.value));
      break;
    case 'SS':
    case 'NS':
      sketch.addAll('[', value.value, ']', (member) => sketch.add(member));
      break;
    case 'BS':
      sketch.addAll('[', value.value, ']', (member) => sketch.add(encodeBase64(member)));
      break;
    case 'L':
      sketch.addAll('[', value.value, ']', (member) => printValue(member, sketch));
      break;
    case 'M':
      printItem(value.value, sketch);
      break;
    default:
      sketch.add(String(value.value));
  }
}
