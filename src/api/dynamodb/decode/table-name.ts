import { ARN_FORMAT, isArn, refuseForeignArn, tableNameOfArn, violatedConstraint } from '../arn.ts';
import { lengthAtLeast, lengthAtMost, type Violations } from '../validate/violations.ts';
import { decodeString, printed, printText, type Shape } from './shape.ts';

const LENGTH_MIN = 3;
const LENGTH_MAX = 255;
const PATTERN = 'Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+';
const ALLOWED = /^[a-zA-Z0-9_.-]+$/;

/** How DynamoDB checks a name. The rules and the messages differ between operations. */
interface NameRules {
  /** The length that counts. An emoji is one character, and two UTF-16 units. */
  readonly lengthOf: (name: string) => number;
  /** The errors that are reported if both length and pattern are wrong. */
  readonly told: 'length first' | 'length' | 'pattern first';
  /** Reports an empty name, as the only error. If undefined, an empty name is just too short. */
  readonly empty?: (path: string, violations: Violations) => void;
  /** Whether an error of the name is reported alone (`Shape.decisive`). */
  readonly decisive: boolean;
  readonly mayBeArn: boolean;
}

const reportEmpty = (path: string, violations: Violations) =>
  violations.add('', path, lengthAtLeast(1));
const reportEmptyUnseen = (_path: string, violations: Violations) =>
  violations.addUnseen('TableName', lengthAtLeast(1));

const OF_ITEMS: NameRules = {
  lengthOf: countCharacters,
  told: 'length',
  empty: reportEmptyUnseen,
  decisive: true,
  mayBeArn: true,
};

const OF_TABLES: NameRules = {
  ...OF_ITEMS,
  lengthOf: (name) => name.length,
  told: 'length first',
  empty: reportEmpty,
};

/** A table by its name or its ARN, for operations on items. Responses name the table as the request does. */
export function tableName(): Shape<string> {
  return name(OF_ITEMS);
}

/** The table name of UpdateItem. */
export function updatedTableName(): Shape<string> {
  return name({ ...OF_ITEMS, told: 'pattern first' });
}

/** The table name of a write in the older validation, which has checked before that it is not empty. */
export function olderTableName(): Shape<string> {
  return name(OF_TABLES);
}

/** The table name of a member of a transaction. */
export function memberTableName(): Shape<string> {
  return name({ ...OF_ITEMS, empty: reportEmpty, decisive: false });
}

/** The table name of operations on tables themselves. An ARN decodes to the name. */
export function managedTableName(): Shape<string> {
  return {
    ...name(OF_TABLES),
    decode: (json) => tableNameOfArn(decodeString(json)),
    admit(json, own) {
      if (typeof json === 'string' && isArn(json)) refuseForeignArn(json, own);
    },
  };
}

/** The name of an index, or of the table after which ListTables continues. */
export function otherName(): Shape<string> {
  const told = 'length first';
  return name({ lengthOf: countCharacters, told, decisive: false, mayBeArn: false });
}

function name({ lengthOf, told, empty, decisive, mayBeArn }: NameRules): Shape<string> {
  const shape: Shape<string> = {
    ...(decisive && { decisive }),
    decode: decodeString,
    check(value, path, violations) {
      if (isTableName(value)) return;
      if (mayBeArn && isArn(value)) {
        const broken = violatedConstraint(value, violations.arnScope);
        if (broken) violations.add(printed(shape, value), path, broken);
        return;
      }
      if (value === '' && empty) {
        empty(path, violations);
        return;
      }
      const length = lengthOf(value);
      const wrong = [
        ...(length < LENGTH_MIN ? [lengthAtLeast(LENGTH_MIN)] : []),
        ...(length > LENGTH_MAX ? [lengthAtMost(LENGTH_MAX)] : []),
        ...(ALLOWED.test(value) ? [] : [PATTERN]),
      ];
      if (told === 'length') wrong.splice(1);
      if (told === 'pattern first') wrong.reverse();
      for (const constraint of wrong) violations.add(printed(shape, value), path, constraint);
    },
    print: printText,
  };
  return shape;
}

function countCharacters(text: string): number {
  let count = 0;
  for (const _ of text) count++;
  return count;
}

export function isTableName(name: string): boolean {
  return name.length >= LENGTH_MIN && name.length <= LENGTH_MAX && ALLOWED.test(name);
}

/** The constraints of the keys of a batch's RequestItems, if this one breaks any. */
export function tableNameKeys(
  key: string,
  { arnScope }: Violations,
): readonly string[] | undefined {
  if (isTableName(key)) return undefined;
  if (!isArn(key)) return [lengthAtMost(LENGTH_MAX), lengthAtLeast(LENGTH_MIN), PATTERN];
  if (violatedConstraint(key, arnScope) === undefined) return undefined;
  return [`Valid resource name or resource arn must be given. Valid resource arn ${ARN_FORMAT}`];
}
