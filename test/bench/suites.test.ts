import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { tableOfSuite } from '../../bench/harness/command.ts';
import { parseOptions } from '../../bench/harness/options.ts';
import { MACHINE } from '../../bench/harness/run.ts';
import { isCurrent, PARTS } from '../../bench/report/command.ts';
import { filesOf, readReport } from '../../bench/report/publish.ts';
import { SOAK } from '../../bench/soak/suite.ts';
import { BENCH } from '../../bench/suite.ts';

const README = 'bench/README.md';
/** What both the benchmarks and the soak runs may import. */
const SHARED = /^bench\/(harness\/|load\/|systems\/|report\/|shapes\.ts)/;

test('the README has the tables that the scenarios declare', () => {
  const text = readFileSync(README, 'utf8');
  let generated = text;
  for (const suite of [BENCH, SOAK]) {
    const part = new RegExp(`(<!-- ${suite.script}: .*-->\\n)[^]*?(<!-- /${suite.script} -->)`);
    expect(text).toMatch(part);
    generated = generated.replace(
      part,
      (_, begin, end) => `${begin}\n${tableOfSuite(suite)}\n\n${end}`,
    );
  }
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync(README, generated);
  else expect(text).toBe(generated);
});

test('the pages and charts show the stored figures, as `report --rewrite` writes them', () => {
  for (const [path, text] of Object.entries(filesOf('.', readReport('.'))))
    expect(readFileSync(path, 'utf8'), path).toBe(text);
});

test('every scenario has a tiny size, and takes the arguments of that size and of the report', () => {
  for (const { script, scenarios } of [BENCH, SOAK]) {
    for (const [name, { tiny, defaults }] of Object.entries(scenarios)) {
      const prefix = `${script} ${name} `;
      const ofReport = Object.entries(PARTS)
        .map(([part, command]) => `${command} --publish ${part}`)
        .filter((command) => command.startsWith(prefix))
        .map((command) => command.slice(prefix.length));
      expect(tiny, name).not.toEqual([]);
      for (const args of [...tiny, ...ofReport])
        expect(() => parseOptions(defaults, args.split(' ')), prefix + args).not.toThrow();
    }
  }
});

test('a report measures a part again if its command, the machine, Node.js or the source has changed', () => {
  const stored = {
    command: 'npm run bench -- steady --rounds 3',
    commit: 'present',
    machine: MACHINE,
    versions: { 'Node.js': process.versions.node },
    rows: [],
  };
  const isKept = (changes: object) =>
    isCurrent('bench steady --rounds 3', { ...stored, ...changes }, (one) => one === 'present');
  expect(isKept({})).toBe(true);
  expect(isKept({ command: 'npm run bench -- steady' })).toBe(false);
  expect(isKept({ versions: { 'Node.js': '20.20.2' } })).toBe(false);
  expect(isKept({ machine: '64 cores' })).toBe(false);
  expect(isKept({ commit: 'earlier' })).toBe(false);
  expect(isCurrent('bench steady', undefined)).toBe(false);
});

test('benchmarks and soak runs import only the shared harness, which imports neither', () => {
  const sideOf = (path: string) =>
    SHARED.test(path) ? 'shared' : path.startsWith('bench/soak/') ? 'soak' : 'bench';
  const imports = readdirSync('bench', { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => join('bench', name))
    .flatMap((from) =>
      Array.from(readFileSync(from, 'utf8').matchAll(/from '(\.[^']+)'/g), ([, path = '']) => ({
        from,
        to: join(dirname(from), path),
      })),
    )
    .filter(({ to }) => to.startsWith('bench/'));
  expect(imports.length).toBeGreaterThan(0);
  expect(imports.filter(({ from, to }) => !['shared', sideOf(from)].includes(sideOf(to)))).toEqual(
    [],
  );
});
