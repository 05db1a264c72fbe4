import { mix128, state128, utf8, utf8Text } from '../../../base/bytes/index.ts';
import type { TableId } from '../../../state/controller/index.ts';
import {
  type AttributeValue,
  attributeMapText,
  decodeBase64,
  encodeAttributeMap,
  encodeBase64,
  type Item,
  parseAttributeMap,
} from '../../../state/item/index.ts';
import { validationError } from '../errors.ts';

/** Where the next page of a SELECT begins. */
export interface Position {
  /** The position of the read in the plan of the statement. */
  readonly read: number;
  /** The key attributes after which the read resumes. Undefined to start at its beginning. */
  readonly after: Item | undefined;
}

/**
 * Everything that the plan of a statement depends on. A token is only valid for the same request: for
 * another one, it would skip items or return them twice.
 */
export interface TokenScope {
  readonly statement: string;
  readonly parameters: readonly AttributeValue[];
  readonly table: TableId;
}

const VERSION = 1;

/** Gives the NextToken: JSON in Base64. Any node can read it. */
export function encodeToken({ read, after }: Position, scope: TokenScope): string {
  const key = after ? attributeMapText(after) : 'null';
  return encodeBase64(utf8(`[${VERSION},"${digestOf(scope)}",${read},${key}]`));
}

/** Throws ValidationException for a text that is not a token, and for the token of another request. */
export function decodeToken(token: string, scope: TokenScope): Position {
  const decoded = decodeBase64(token);
  const parts = decoded.ok ? parseParts(decoded.bytes) : undefined;
  if (parts === undefined) throw validationError('Invalid NextToken');
  const [digest, read, after] = parts;
  if (digest !== digestOf(scope)) throw validationError('NextToken does not match request');
  return { read, after };
}

function parseParts(bytes: Uint8Array): [string, number, Item | undefined] | undefined {
  let json: unknown;
  try {
    json = JSON.parse(utf8Text(bytes));
  } catch {
    return undefined;
  }
  if (!Array.isArray(json) || json.length !== 4) return undefined;
  const [version, digest, read, key] = json as unknown[];
  if (version !== VERSION || typeof digest !== 'string') return undefined;
  if (typeof read !== 'number' || !Number.isInteger(read) || read < 0) return undefined;
  if (key === null) return [digest, read, undefined];
  const parsed = parseAttributeMap(key);
  return parsed.ok ? [digest, read, parsed.value] : undefined;
}

function digestOf({ statement, parameters, table }: TokenScope): string {
  const state = state128();
  mix128(state, utf8(`${table} ${statement}`));
  mix128(state, encodeAttributeMap(new Map([['', { type: 'L', value: parameters }]])));
  return Array.from(state, (word) => word.toString(16)).join('-');
}
