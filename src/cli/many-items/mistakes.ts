import { type Condition, namesInCondition } from '../../state/item/index.ts';
import { meets } from './statement.ts';

// Finds the typing mistakes that are valid PartiQL, and that make a condition true for all items or for none.

export const QUOTES = `A text has single quotes, as in 'eu', and a name has double quotes or none`;

/** The conditions that NOT, AND and OR combine, each with whether it is negated. */
function leavesOf(one: Condition, isNegated = false): [Condition, boolean][] {
  if (one.kind === 'not') return leavesOf(one.term, !isNegated);
  if (!('terms' in one) || one.terms.length === 0) return [[one, isNegated]];
  return one.terms.flatMap((term) => leavesOf(term, isNegated));
}

/** Throws if a condition names no attribute, as in `'region' <> 'eu'`. Programs write `1 = 1` on purpose. */
export function refuseConstants(terms: readonly Condition[]): void {
  for (const [one] of terms.flatMap((term) => leavesOf(term))) {
    const left = one.kind === 'compare' && one.left.kind === 'value' ? one.left.value : undefined;
    if (namesInCondition(one).length === 0 && left?.type !== 'N')
      throw new Error(`a part of the condition names no attribute. ${QUOTES}`);
  }
}

/**
 * The names that give a wrong result if they are mistyped. Either their absence makes an item match, as in `regoin <> 'eu'`, or they
 * stand where a text may be meant, as in `region = "eu"`.
 */
export function riskyNames(terms: readonly Condition[]): string[] {
  return terms
    .flatMap((term) => leavesOf(term))
    .flatMap(([one, isNegated]) => {
      const names = namesInCondition(one);
      return names.length > 1 || meets(one, new Map()) !== isNegated ? names : [];
    });
}
