// The parts of `.ci/release`. test/release-passes.ts records which of their files have passed.
import { filesOf, type Project } from './tiers.ts';

type Row = readonly [name: string, projects: readonly Project[], pattern: RegExp];

/** The first row that matches a test file has it. A part should take at most 20 minutes on two cores: divide one that takes longer. */
const ROWS: readonly Row[] = [
  ['units', ['unit'], /./],
  ['upgrades', ['process'], /\/process\/(released-|older-release|upgrade|way-back)/],
  ['recipes', ['process'], /^test\/(deploy|console|process\/(archive|package|tutorial|readme))/],
  ['operations', ['process'], /^test\/process\//],
  ['tools', ['process'], /^test\/(tools|cli)\//],
  ['servers', ['process'], /./],
  ['timed', ['alone'], /./],
  ['worlds-a-l', ['sim'], /^test\/worlds\/[a-l]/],
  ['worlds-m-z', ['sim'], /^test\/worlds\//],
  ['histories', ['sim', 'mit'], /./],
];

/** The test files of each part that Vitest runs. */
export function testParts(): { name: string; projects: readonly Project[]; files: string[] }[] {
  const taken = new Set<string>();
  return ROWS.map(([name, projects, pattern]) => {
    const all = projects.flatMap((project) => filesOf(project, 'release'));
    const files = all.filter((file) => pattern.test(file) && !taken.has(file));
    for (const file of files) taken.add(file);
    return { name, projects, files };
  });
}
