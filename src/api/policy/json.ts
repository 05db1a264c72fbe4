/** Something is wrong with a policy. The message is for its author. */
export class PolicyError extends Error {}

/** Parses a policy. A name that an object has twice is refused, because the first one, perhaps a condition, would be lost. */
export function parseJson(text: string): unknown {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw new PolicyError('The policy is not valid JSON');
  }
  const open: Set<string>[] = [];
  let lastString = '';
  for (let i = 0; i < text.length; i++) {
    if (text[i] === '{') open.push(new Set());
    else if (text[i] === '}') open.pop();
    else if (text[i] === '"') {
      const start = i++;
      while (text[i] !== '"') i += text[i] === '\\' ? 2 : 1;
      lastString = JSON.parse(text.slice(start, i + 1));
    } else if (text[i] === ':') {
      if (open.at(-1)?.has(lastString)) throw new PolicyError(`${lastString} is given twice`);
      open.at(-1)?.add(lastString);
    }
  }
  return json;
}

/** The members of an object that is not empty. With `known`, it may have no others. */
export function membersOf(
  json: unknown,
  what: string,
  known?: readonly string[],
): Map<string, unknown> {
  if (typeof json !== 'object' || json === null || Array.isArray(json)) {
    throw new PolicyError(`${what} must be an object`);
  }
  const members = new Map(Object.entries(json));
  if (members.size === 0) throw new PolicyError(`${what} is empty`);
  for (const name of members.keys()) {
    if (known && !known.includes(name))
      throw new PolicyError(`${what} cannot have the member ${name}`);
  }
  return members;
}

/** IAM takes one value in place of a list. */
export function asList(json: unknown, what: string): readonly unknown[] {
  if (json === undefined) throw new PolicyError(`${what} is missing`);
  if (!Array.isArray(json)) return [json];
  if (json.length === 0) throw new PolicyError(`${what} is empty`);
  return json;
}

/** Booleans and integers count as their texts. Other numbers may have lost digits. */
export function asStrings(json: unknown, what: string): string[] {
  return asList(json, what).map((each) => {
    if (typeof each === 'string' || typeof each === 'boolean' || Number.isSafeInteger(each))
      return String(each);
    throw new PolicyError(`${what} must be a string or a list of strings`);
  });
}
