/** Returns a function that derives a value from an immutable object, and computes it only once for each object. */
export function derived<Source extends object, Value extends object>(
  derive: (source: Source) => Value,
): (source: Source) => Value {
  const values = new WeakMap<Source, Value>();
  return (source) => {
    let value = values.get(source);
    if (!value) {
      value = derive(source);
      values.set(source, value);
    }
    return value;
  };
}
