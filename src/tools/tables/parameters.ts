import { nearestTo } from '../../base/options/index.ts';
import type { Members } from '../formats/index.ts';
import { attempt, Mistake } from './mistake.ts';

/** Throws unless a parameter allows this value, or this element of its list. `asBoolean` is how YAML would have read it. */
export function checkParameter(
  name: string,
  parameter: Members,
  text: string,
  asBoolean: string,
): void {
  const { Type, AllowedValues, AllowedPattern, MinLength, MaxLength, MinValue, MaxValue } =
    parameter;
  const need = (rule: string, holds: boolean, what: string) => {
    if (holds || parameter[rule] === undefined) return;
    const shown = String(parameter['NoEcho']) === 'true' ? '' : `, not "${text}"`;
    const nearest = rule === 'AllowedValues' && shown && nearestTo(text, allowed);
    const advice = nearest ? `: did you mean ${nearest}?` : '';
    throw new Mistake(
      ['Parameters', name, rule],
      `the parameter ${name} must ${what}${shown}${advice}`,
    );
  };
  const allowed = [AllowedValues].flat().map(String);
  const isNumber = /^(List<)?Number/.test(String(Type));
  const isAllowed = (one: string) =>
    one === text || one === asBoolean || (isNumber && Number(one) === Number(text));
  need('Type', !isNumber || Number.isFinite(Number(text || Number.NaN)), 'be a number');
  need('AllowedValues', allowed.some(isAllowed), `be one of ${allowed.join(', ')}`);
  // The pattern is Java's. One that JavaScript cannot compile is not checked.
  const flags = /\\[pP]\{/.test(String(AllowedPattern)) ? 'u' : '';
  const pattern = attempt(() => new RegExp(`^(?:${AllowedPattern})$`, flags));
  need('AllowedPattern', pattern?.test(text) ?? true, `match ${AllowedPattern}`);
  need('MinLength', text.length >= Number(MinLength), `have at least ${MinLength} characters`);
  need('MaxLength', text.length <= Number(MaxLength), `have at most ${MaxLength} characters`);
  need('MinValue', !isNumber || Number(text) >= Number(MinValue), `be at least ${MinValue}`);
  need('MaxValue', !isNumber || Number(text) <= Number(MaxValue), `be at most ${MaxValue}`);
}
