import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FEATURES, FLOOR_LEVEL, NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { LAST_RELEASED } from '../support/released.ts';

test('[V5] the floor is the level of the last release, and every feature is above it', () => {
  expect(FLOOR_LEVEL).toBe(LAST_RELEASED);
  expect(NEWEST_LEVEL - FLOOR_LEVEL).toBeLessThanOrEqual(1);
  const features = Object.entries<readonly [number, string]>(FEATURES);
  expect(features.filter(([, [level]]) => level <= FLOOR_LEVEL)).toEqual([]);
});

test('[V5] no code compares the level of a map or a group with a number', () => {
  const COMPARISON = /\b(map|group|machine|status|node|before|after)\??\.level [<>=!]=?=? \d/;
  const files = ['src', 'console/src'].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).flatMap((name) =>
      /\.tsx?$/.test(name) ? `${folder}/${name}` : [],
    ),
  );
  expect(files.length).toBeGreaterThan(0);
  expect(files.filter((file) => COMPARISON.test(readFileSync(file, 'utf8')))).toEqual([]);
});

test('docs/upgrading.md has the levels of this release and of the last one', () => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
  const text = readFileSync('docs/upgrading.md', 'utf8');
  expect(text).toContain(`| ${version} | ${NEWEST_LEVEL} |`);
  expect(text).toContain(`--max-level ${FLOOR_LEVEL}`);
});
