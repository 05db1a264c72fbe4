// The console works with the server's own values, which keep every digit and take any name. These functions are the border to the API.
import {
  type AttributeValue,
  attributeMapText,
  equalValues,
  type Item,
  parseAttributeMap,
} from '../../../../src/state/item/index.ts';

export type { AttributeValue, Item };

/** An item in the JSON of the API. */
export type WireItem = Readonly<Record<string, unknown>>;

export function fromWire(wire: WireItem): Item {
  const parsed = parseAttributeMap(wire);
  if (!parsed.ok) throw new Error(`The node sent an invalid item: ${parsed.problem.message}`);
  return parsed.value;
}

export function toWire(item: Item): WireItem {
  return JSON.parse(attributeMapText(item)) as WireItem;
}

/** The names of the attributes that differ, including those that only one item has. */
export function changedNames(before: Item, after: Item): string[] {
  return [...new Set([...before.keys(), ...after.keys()])].filter((name) => {
    const [a, b] = [before.get(name), after.get(name)];
    return !a || !b || !equalValues(a, b);
  });
}

/** The attributes with these names, as far as the item has them. */
export function picked(item: Item, names: readonly string[]): Item {
  return new Map(
    names.flatMap((name) => {
      const value = item.get(name);
      return value ? [[name, value] as const] : [];
    }),
  );
}
