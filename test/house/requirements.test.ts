import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ROUTES } from '../../src/server/http/routes.ts';

const read = (path: string) => readFileSync(path, 'utf8');

const ROWS = [
  ...read('docs/internals/security-tests.md').matchAll(/^\| ([A-Z-]+\d) \|.*\|(.*)\|$/gm),
].map(([, rule = '', tests = '']) => ({
  rule,
  files: tests.match(/test\/[\w./-]+/g) ?? [],
}));

test('docs/internals/security-tests.md has a row for each rule about security', () => {
  const rules =
    read('docs/internals/rules.md').match(/(?<=^- \*\*)([ABJNWZ]|SEC-[A-Z])\d(?=\*\*)/gm) ?? [];
  expect(rules.length).toBeGreaterThan(30);
  expect(ROWS.map(({ rule }) => rule).sort()).toEqual(rules.sort());
});

test('each file in such a row has a test that is named after the rule', () => {
  const unproven = ROWS.filter(({ rule, files }) => {
    const name = new RegExp(`['"\`](\\[[\\w-]+\\] )*\\[${rule}\\] `);
    return files.length === 0 || !files.every((file) => name.test(read(file)));
  });
  expect(unproven).toEqual([]);
});

test('docs/administration-api.md names the action of each path', () => {
  const lines = read('docs/administration-api.md').split('\n');
  const undocumented = ROUTES.filter(
    ({ path, access }) =>
      typeof access === 'object' &&
      !lines.some((line) => line.includes(path) && line.includes(access.action)),
  );
  expect(undocumented).toEqual([]);
});

test('[SEC-P1] each package has a fixed version and a hash, and none may run a script', () => {
  const { dependencies, optionalDependencies, devDependencies, allowScripts } = JSON.parse(
    read('package.json'),
  );
  for (const version of Object.values({
    ...dependencies,
    ...optionalDependencies,
    ...devDependencies,
  }))
    expect(version).toMatch(/^\d+\.\d+\.\d+$/);
  type Locked = { integrity?: string; resolved?: string; hasInstallScript?: true; os?: string[] };
  const { '': _own, ...packages } = JSON.parse(read('package-lock.json')).packages as Record<
    string,
    Locked
  >;
  for (const [path, { integrity, resolved, hasInstallScript, os = ['linux'] }] of Object.entries(
    packages,
  )) {
    expect(integrity, path).toMatch(/^sha512-/);
    expect(resolved, path).toBeUndefined();
    const name = path.replace(/.*node_modules\//, '');
    if (hasInstallScript && os.includes('linux')) expect(allowScripts[name], path).toBe(false);
  }
});

test('[SEC-P1] npm is told to take no release that is younger than a week', () => {
  expect(read('.npmrc').split('\n')).toContain('min-release-age=7');
});
