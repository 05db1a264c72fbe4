// Which requests change something. Whatever is not known to read counts as a change.

const READING_OPERATION = /\.(?:Describe|List|Get|BatchGet|TransactGet|Query|Scan|Search)\w*$/;
const READING_STATEMENT = /^\{"Statement":"select\b/i;

export function mayChange(method: string, target: string | undefined, body: string): boolean {
  if (method === 'GET') return false;
  return !READING_OPERATION.test(target ?? '') && !READING_STATEMENT.test(body);
}
