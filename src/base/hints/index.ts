/**
 * The format of routing hints, which nodes write and clients read. docs/internals/routing.md specifies it for other languages.
 *
 * In and out: the texts of one header, in a request and in its response.
 * Promised: a hint is printable ASCII. Reading one never throws, and refuses whatever does not have this form.
 */

/** In a request, it has the version of the route that the client knows. In the response, it has a hint if that version is outdated. */
export const ROUTE_HEADER = 'x-flotilla-route';
/** The version that a client sends if it knows no route for its key. */
export const NO_ROUTE = 'none';
/** By default, nginx refuses a response whose headers have more than 4 KB together. */
export const HINT_BYTES_MAX = 3_000;

/** Where the keys of a table or an index are served. */
export interface RouteHint {
  /** It changes when a table or an index of the same name is created again. */
  readonly id: number;
  /** The attributes of the partition key: one, or up to four for a global index. */
  readonly key: readonly HintedAttribute[];
  /** The first range of the first route has the key of the request. */
  readonly routes: readonly HintedRoute[];
}

export interface HintedAttribute {
  readonly name: string;
  readonly type: 'S' | 'N' | 'B';
}

export interface HintedRoute {
  readonly version: string;
  /** The names of the nodes with a replica. The leader comes first. */
  readonly nodes: readonly string[];
  readonly ranges: readonly HintedRange[];
}

/** Hashes as 16 hexadecimal digits. The end is exclusive, and empty for the last range. */
export type HintedRange = readonly [start: string, end: string];

/** The header of a request. It speaks of the request's first key, or of the first key in `table`. */
export function routeHeader(version: string, table?: string): string {
  return table === undefined ? version : `${version} ${table}`;
}

export function parseRouteHeader(text: string): { version: string; table: string | undefined } {
  const space = text.indexOf(' ');
  if (space < 0) return { version: text, table: undefined };
  return { version: text.slice(0, space), table: text.slice(space + 1) };
}

export function hintText(hint: RouteHint): string {
  return JSON.stringify(hint).replace(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

export function parseHint(text: string): RouteHint | undefined {
  try {
    const hint: RouteHint = JSON.parse(text);
    const isHint =
      text.length <= HINT_BYTES_MAX &&
      typeof hint.id === 'number' &&
      hint.key.length > 0 &&
      hint.key.every(
        ({ name, type }) => typeof name === 'string' && isTextOfForm(type, /^[SNB]$/),
      ) &&
      hint.routes.every(isRoute);
    return isHint ? hint : undefined;
  } catch {
    return undefined;
  }
}

function isRoute({ version, nodes, ranges }: HintedRoute): boolean {
  const hash = /^[\da-f]{16}$/;
  return (
    isTextOfForm(version, /^[\w.-]+$/) &&
    nodes.every((node) => typeof node === 'string') &&
    ranges.every(
      ([start, end]) =>
        isTextOfForm(start, hash) && (end === '' || (isTextOfForm(end, hash) && start < end)),
    )
  );
}

function isTextOfForm(value: unknown, form: RegExp): boolean {
  return typeof value === 'string' && form.test(value);
}
