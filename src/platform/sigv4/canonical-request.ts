/** The parts of a request that a signature covers, as they were sent. */
export interface SignedRequest {
  readonly method: string;
  readonly path: string;
  readonly query: string;
  /** The body before it was inflated. */
  readonly sentBody: Uint8Array;
  /** All values of a header, whose name is in lower case, joined by `,`. They have no spaces at their ends, and no tabs. */
  headerValues(name: string): string | undefined;
  /** Identifies the connection: all of its requests share this object. */
  readonly source?: object;
  /** Only a `POST /` whose headers are printable ASCII has it. */
  readonly plainHead?: PlainHead;
}

/** The bytes of a head, and the offsets of the usual headers' values in them. None of these headers was sent twice. */
export interface PlainHead {
  readonly view: DataView;
  readonly start: number;
  /** The headers by their names in lower case. This is the same for all heads. */
  readonly places: ReadonlyMap<string, number>;
  /** Two numbers for each place: the offsets from `start` at which the value begins and ends, or 0 and 0. */
  readonly spans: readonly number[];
}

/** The names of the signed headers, with the parts of the canonical request that follow from them alone. */
export class HeaderList {
  readonly lines: readonly { readonly name: string; readonly start: string }[];
  readonly end: string;

  constructor(names: readonly string[]) {
    // Unlike a template, `join` makes one piece of text, which is copied faster.
    this.lines = names.map((name) => ({ name, start: ['\n', name, ':'].join('') }));
    this.end = ['', '', names.join(';'), ''].join('\n');
  }
}

/** The text that is signed (A1). `bodyHash` is in hexadecimal digits. */
export function canonicalRequest(
  request: Omit<SignedRequest, 'sentBody'>,
  { lines, end }: HeaderList,
  bodyHash: string,
  service?: string,
): string {
  // S3 alone signs a path as it is sent.
  const path = service === 's3' ? request.path : canonicalPath(request.path);
  let text = `${request.method}\n${path}\n${canonicalQuery(request.query)}`;
  for (const { name, start } of lines) text = text + start + (request.headerValues(name) ?? '');
  text = text + end + bodyHash;
  // Only the values of headers can have spaces.
  return text.includes('  ') ? text.replace(/ +/g, ' ') : text;
}

/** The path was encoded once by the client. It is normalized and encoded again. */
function canonicalPath(path: string): string {
  if (path === '/') return path;
  const segments: string[] = [];
  for (const segment of path.split('/')) {
    if (segment === '..') segments.pop();
    else if (segment !== '' && segment !== '.') segments.push(uriEncoded(segment));
  }
  return `/${segments.join('/')}${segments.length > 0 && path.endsWith('/') ? '/' : ''}`;
}

/** The query is read as handlers read it, so that two queries with one signature have one meaning. */
function canonicalQuery(query: string): string {
  if (query === '') return query;
  const order = (a: string, b: string) => Number(a > b) - Number(a < b);
  return [...new URLSearchParams(query)]
    .filter(([name]) => name !== 'X-Amz-Signature')
    .map(([name, value]) => [uriEncoded(name), uriEncoded(value)] as const)
    .sort((a, b) => order(a[0], b[0]) || order(a[1], b[1]))
    .map((pair) => pair.join('='))
    .join('&');
}

/** Encodes everything but the unreserved characters of RFC 3986. */
export function uriEncoded(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
