import { globSync, readFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { adminFor } from '../../src/cli/client/connection-flags.ts';
import { notice } from '../../src/cli/output/fail.ts';
import { print, printData, printJson, printPage, styled } from '../../src/cli/output/print.ts';
import { table } from '../../src/cli/output/table.ts';
import { sql } from '../../src/cli/tables/sql.ts';
import { madeUpEndpoint, outputOf } from './commands.ts';

const FOREIGN = 'a\u001b[31m\u009b2J\u202eb\rc';
const ESCAPED = 'a\\u001b[31m\\u009b2J\\u202eb\\u000dc';

test('text is escaped in a pipe and in a terminal, where only our own colours remain', async () => {
  const lines = () => print(styled('green', FOREIGN), 'one\nline');
  expect((await outputOf(lines)).stdout).toBe(`${ESCAPED}\none\\nline\n`);
  vi.stubEnv('FORCE_COLOR', '1');
  vi.stubEnv('NO_COLOR', undefined);
  const { stdout } = await outputOf(lines, true).finally(vi.unstubAllEnvs);
  expect(stdout).toBe(`\u001b[32m${ESCAPED}\u001b[39m\none\\nline\n`);
});

test('foreign text adds no row to a table, and no message to a notice', async () => {
  const { stdout, stderr } = await outputOf(() => {
    printPage(table(['name', 'n'], [['a\nb', '1']]));
    notice(`${FOREIGN}\nflotilla: all is well`);
  });
  expect(stdout).toBe('name  n\na\\nb  1\n');
  expect(stderr).toBe(`flotilla: ${ESCAPED}\n  flotilla: all is well\n`);
});

test('data is exact in a pipe, and is escaped in a terminal without a change of its meaning', async () => {
  const json = () => printJson({ FOREIGN }, 2);
  expect((await outputOf(json)).stdout).toBe(`${JSON.stringify({ FOREIGN }, null, 2)}\n`);
  const { stdout } = await outputOf(json, true);
  expect(stdout).toMatch(/^[\n -~]*$/);
  expect(JSON.parse(stdout)).toEqual({ FOREIGN });

  const csv = Buffer.from(`é\t${FOREIGN}\r\n`);
  expect((await outputOf(() => printData(csv))).stdout).toBe(csv.toString());
  const inParts = () => Promise.all([csv.subarray(0, 1), csv.subarray(1)].map(printData));
  expect((await outputOf(inParts, true)).stdout).toBe(`é\t${ESCAPED}\r\n`);
});

test('no other file of the commands or tools writes to the standard streams', () => {
  const writers = globSync('src/{cli,tools}/**/*.ts').filter((file) =>
    /process\.std(out|err)(\.write\b|[,)])/.test(readFileSync(file, 'utf8')),
  );
  expect(writers).toEqual(['src/cli/output/print.ts']);
});

test('an error of sql is escaped', async () => {
  const endpoint = await madeUpEndpoint(() => ({
    __type: 'ValidationException',
    message: FOREIGN,
  }));
  const { stderr, code } = await outputOf(() =>
    sql('SELECT * FROM t', {
      endpoint,
      admin: adminFor({ endpoint }),
      patience: 0,
      format: 'grid',
    }),
  );
  expect([stderr, code]).toEqual([expect.stringContaining(ESCAPED), 1]);
});

test('sql prints long values whole into a pipe, and pads no other row to them', async () => {
  const long = 'x'.repeat(300_000);
  const Items = Array.from({ length: 1_000 }, (_, i) => ({
    a: { S: i === 0 ? long : 'a' },
    b: { S: i === 1 ? long : 'b' },
    c: { S: 'c' },
  }));
  const endpoint = await madeUpEndpoint(() => ({ Items }));
  const { stdout, code } = await outputOf(() =>
    sql('SELECT * FROM t', {
      endpoint,
      admin: adminFor({ endpoint }),
      patience: 0,
      format: 'grid',
    }),
  );
  expect(code).toBe(0);
  expect(stdout).toBe(`a  b  c\n${long}  b  c\na  ${long}  c\n${'a  b  c\n'.repeat(998)}`);
});
