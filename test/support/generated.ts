/** Replaces the part `name` of the document, which stands between two comments. */
export function withTable(
  document: string,
  name: string,
  rows: readonly (readonly string[])[],
): string {
  const [before = '', rest = ''] = document.split(new RegExp(`(?<=<!-- ${name}: .*-->\\n)`));
  const after = rest.slice(rest.indexOf(`<!-- /${name} -->`));
  const lines = rows.map((cells) => `| ${cells.join(' | ')} |\n`);
  return `${before}\n${lines.join('')}\n${after}`;
}
