import { isMembers, type Members, mapMembers } from '../formats/index.ts';
import type { Expansion } from './expansion.ts';
import { type Intrinsics, UNRESOLVED } from './intrinsics.ts';

const LOOP = 'Fn::ForEach::';

/** Expands each `Fn::ForEach`, at any depth. A loop that cannot be expanded stays, as a call of {@link UNRESOLVED}. */
export function withoutLoops(value: unknown, intrinsics: Intrinsics): unknown {
  if (Array.isArray(value)) return value.map((one) => withoutLoops(one, intrinsics));
  if (!isMembers(value)) return value;
  const taken = new Set(Object.keys(value));
  const entries = Object.entries(value).flatMap(([name, member]): [string, unknown][] => {
    if (!name.startsWith(LOOP)) return [[name, withoutLoops(member, intrinsics)]];
    try {
      const made = iterationsOf(member, intrinsics).flatMap((one) => Object.entries(one));
      for (const [key] of made) {
        if (taken.has(key) && !key.startsWith(LOOP)) throw new Error(`it repeats the key ${key}`);
        taken.add(key);
      }
      return made;
    } catch (error) {
      intrinsics.expansion.add();
      return [[name, { [UNRESOLVED]: (error as Error).message }]];
    }
  });
  return Object.fromEntries(entries);
}

function iterationsOf(loop: unknown, intrinsics: Intrinsics): Members[] {
  const [name, collection, fragment] = [loop].flat();
  const [identifier, elements] = [intrinsics.evaluate(name), intrinsics.evaluate(collection)];
  if (typeof identifier !== 'string' || !Array.isArray(elements) || !isMembers(fragment))
    throw new Error('expected an identifier, a list and an object');
  return elements.map(
    (element) =>
      withoutLoops(
        bound(fragment, identifier, String(element), intrinsics.expansion),
        intrinsics,
      ) as Members,
  );
}

/** Replaces the identifier in keys, `Ref` and `Fn::Sub`. The form `&{…}` keeps only letters and digits. */
function bound(value: unknown, identifier: string, element: string, expansion: Expansion): unknown {
  expansion.add(typeof value === 'string' ? value.length : 0, 2);
  const inner = (one: unknown) => bound(one, identifier, element, expansion);
  const filled = (text: string) => {
    expansion.add(text.length + (text.split(`{${identifier}}`).length - 1) * element.length, 0);
    return text
      .replaceAll(`\${${identifier}}`, () => element)
      .replaceAll(`&{${identifier}}`, element.replace(/[^a-z\d]/gi, ''));
  };
  if (Array.isArray(value)) return value.map(inner);
  if (!isMembers(value)) return value;
  if (value['Ref'] === identifier) return element;
  const [text, variables = {}] = [value['Fn::Sub']].flat();
  if (typeof text === 'string') {
    const result = filled(text);
    return /[$&]\{/.test(result) ? { 'Fn::Sub': [result, inner(variables)] } : result;
  }
  const entries = Object.entries(mapMembers(value, inner));
  return Object.fromEntries(entries.map(([key, one]) => [filled(key), one]));
}
