import { ACCOUNT } from './arn-scope.ts';
import { type Principal, principalArn } from './caller.ts';
import { PRINCIPAL_TAG } from './condition-keys.ts';
import type { EvaluationBudget } from './evaluation-budget.ts';
import { PolicyError } from './json.ts';

const ANY_TEXT = -1;
const ANY_CHARACTER = -2;

/** Code points, and the wildcards `*` and `?` as negative numbers. */
export type Pattern = readonly number[];

/** The values of policy variables, by their names in lower case. */
export type Variables = ReadonlyMap<string, string>;

export function variablesOf(principal: Principal): Variables {
  const { name, tags = [] } = principal;
  return new Map([
    ...tags.map(({ key, value }) => [PRINCIPAL_TAG + key.toLowerCase(), value] as const),
    ['aws:username', name],
    ['aws:principalarn', principalArn(principal)],
    ['aws:principalaccount', ACCOUNT],
    ['*', '*'],
    ['?', '?'],
    ['$', '$'],
  ]);
}

const TAG_VARIABLE = /\$\{(aws:principaltag\/[^}]+)\}/gi;

/** Whether the text has a variable for a tag that the caller lacks. It then stands for nothing. */
export function lacksTag(text: string, variables: Variables | undefined): boolean {
  return text.matchAll(TAG_VARIABLE).some(([, name = '']) => !variables?.has(name.toLowerCase()));
}

/** Whether any text in the statement has such a variable. With a negation, an Allow would otherwise allow everything. */
export function lacksTagIn(json: unknown, variables: Variables | undefined): boolean {
  if (typeof json === 'string') return lacksTag(json, variables);
  return (
    typeof json === 'object' && Object.values(json ?? {}).some((one) => lacksTagIn(one, variables))
  );
}

/** The value of a variable is never a wildcard. */
export function patternOf(text: string, variables?: Variables): Pattern {
  return splitAtVariables(text, variables).flatMap((piece, i) =>
    Array.from(piece, (character) => {
      if (i % 2 === 0 && character === '*') return ANY_TEXT;
      if (i % 2 === 0 && character === '?') return ANY_CHARACTER;
      return character.codePointAt(0) as number;
    }),
  );
}

export function substituted(text: string, variables: Variables | undefined): string {
  return splitAtVariables(text, variables).join('');
}

/** Plain text at the even positions, and the values of variables at the odd ones. */
function splitAtVariables(text: string, variables: Variables | undefined): string[] {
  const [first = '', ...others] = text.split('${');
  const pieces = [first];
  for (const other of others) {
    if (!variables) {
      throw new PolicyError(
        `${text} has a variable, which only resources and conditions of "Version": "2012-10-17" can have`,
      );
    }
    const end = other.indexOf('}');
    const name = other.slice(0, Math.max(0, end)).toLowerCase();
    // A comma would begin a default value, which policies of AWS may have.
    const isTag = name.startsWith(PRINCIPAL_TAG) && name !== PRINCIPAL_TAG && !name.includes(',');
    const value = variables.get(name) ?? (isTag ? '' : undefined);
    if (value === undefined) throw new PolicyError(`${text} has an unknown variable`);
    pieces.push(value, other.slice(end + 1));
  }
  return pieces;
}

/** Only the last `*` is ever tried again, so that the steps are at most the product of both lengths (J2). */
export function matches(pattern: Pattern, text: string, budget?: EvaluationBudget): boolean {
  budget?.spend(1);
  let position = 0;
  let afterStar = -1;
  let starEnd = 0;
  for (let at = 0; at < text.length; ) {
    budget?.spend(1);
    const wanted = pattern[position];
    if (wanted === ANY_TEXT) {
      afterStar = ++position;
      starEnd = at;
      if (position === pattern.length) return true;
    } else if (wanted === ANY_CHARACTER || wanted === text.codePointAt(at)) {
      position++;
      at = nextCharacter(text, at);
    } else if (afterStar >= 0) {
      position = afterStar;
      starEnd = nextCharacter(text, starEnd);
      at = starEnd;
    } else return false;
  }
  for (; pattern[position] === ANY_TEXT; position++) budget?.spend(1);
  return position === pattern.length;
}

/** Whether the pattern matches every text with this beginning. */
export function matchesAllFrom(pattern: Pattern, start: string, budget: EvaluationBudget): boolean {
  return pattern.at(-1) === ANY_TEXT && matches(pattern, start, budget);
}

/** Whether the pattern matches some text with this beginning. */
export function matchesAnyFrom(pattern: Pattern, start: string, budget: EvaluationBudget): boolean {
  let position = 0;
  for (const character of start) {
    budget.spend(1);
    const wanted = pattern[position++];
    if (wanted === ANY_TEXT) return true;
    if (wanted !== ANY_CHARACTER && wanted !== character.codePointAt(0)) return false;
  }
  return true;
}

function nextCharacter(text: string, at: number): number {
  return at + ((text.codePointAt(at) as number) > 0xffff ? 2 : 1);
}
