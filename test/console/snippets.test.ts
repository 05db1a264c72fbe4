import { expect, test } from 'vitest';
import { snippetOf } from '../../console/src/data/code/snippets.ts';

const TARGET = { endpoint: 'http://127.0.0.1:8000', region: 'local', requiresKeys: true };
const commandOf = (Statement: string) =>
  snippetOf('cli', { operation: 'ExecuteStatement', input: { Statement } }, TARGET);

test.each(['cli', 'javascript', 'python'] as const)(
  'the code for %s has no character that a terminal would take for a key',
  (language) => {
    const text = 'a\u0003\u0015\t\r\u001b\u007f\u009b';
    const input = { Statement: text, Parameters: [{ S: text }] };
    const code = snippetOf(language, { operation: 'ExecuteStatement', input }, TARGET);
    expect(code.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
    expect(code).toContain(String.raw`"a\u0003\u0015\t\r\u001b\u007f\u009b"`);
  },
);

test('the CLI does not take a statement for the name of a file', () => {
  expect(commandOf('file://notes.txt')).toContain(
    `--cli-input-json '{"Statement":"file://notes.txt"}'`,
  );
  expect(commandOf('SELECT *\nFROM t')).toContain(`--statement 'SELECT *\nFROM t'`);
});
