import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { jsonFault } from '../../../src/base/json/index.ts';

test.each([
  ['', 'line 1, column 1: expected a value, found the end of the file'],
  ['{"a": 1,\n}', 'line 2, column 1: expected a name in double quotes, found "}"'],
  ['{"a": 1\n "b": 2}', 'line 2, column 2: expected "," or "}", found "\\""'],
  ['[1,]', 'line 1, column 4: expected a value, found "]"'],
  ['{"🚢" 1}', 'line 1, column 6: expected ":", found "1"'],
  ['["a\n"]', 'line 1, column 4: expected the closing double quote, found the end of the line'],
  ['["C:\\x"]', 'line 1, column 5: expected an escape of JSON, such as \\\\ for a backslash'],
  ['{"a":\u00a01}', 'line 1, column 6: expected a value, found the character U+00A0'],
  ['{} // note', 'line 1, column 4: expected the end of the file, found "/"'],
])('the fault in %j has line and column', (text, fault) => {
  expect(jsonFault(text)).toContain(fault);
});

test('deep nesting is a fault, and no overflow of the stack', () => {
  expect(jsonFault('['.repeat(100_000))).toContain('too many levels');
});

test('every text that JSON.parse refuses has a position', async () => {
  const isJson = (text: string) => {
    try {
      JSON.parse(text);
      return true;
    } catch {
      return false;
    }
  };
  const inserted = fc.constantFrom('', ...'{}[],:"\\ \n\t0-.eu\u007f');
  const agrees = fc.property(fc.json(), fc.nat(), fc.nat(2), inserted, (json, n, cut, added) => {
    const at = n % (json.length + 1);
    for (const text of [json, json.slice(0, at) + added + json.slice(at + cut)])
      if (!isJson(text)) expect(jsonFault(text), text).toMatch(/^line \d+, column \d+: expected/);
  });
  await fc.assert(agrees, { numRuns: 3_000 });
});
