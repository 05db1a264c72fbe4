import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { check, circlesOf, faultsOf, LAYERS } from '../../scripts/layers.mjs';

const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url));

const importOf = (specifier: string) => `import { x } from '${specifier}';`;

describe('import directions', () => {
  test('the source as it stands has no fault', () => {
    expect(check(REPOSITORY)).toEqual([]);
  });

  test.each([
    ['upwards', 'src/raft/raft.ts', importOf('../cluster/node/index.ts')],
    ['upwards, types alone', 'src/raft/x.ts', "import type { X } from '../storage/log/index.ts';"],
    [
      'upwards, re-exported',
      'src/state/item/index.ts',
      "export { X } from '../../cluster/router/index.ts';",
    ],
    [
      'upwards, dynamically',
      'src/state/store/x.ts',
      "const x = await import('../../cluster/node/index.ts');",
    ],
    [
      'of the cluster by a tool',
      'src/tools/triggers/x.ts',
      importOf('../../cluster/router/index.ts'),
    ],
    [
      'of the API by an adapter',
      'src/platform/system/x.ts',
      importOf('../../api/dynamodb/index.ts'),
    ],
    ['past an entry file', 'src/cluster/node/x.ts', importOf('../../raft/raft.ts')],
    [
      'past an entry file of the same layer',
      'src/cluster/node/x.ts',
      importOf('../group/replica.ts'),
    ],
    [
      'from a deeper folder',
      'src/api/dynamodb/plan/x.ts',
      importOf('../../../server/http/index.ts'),
    ],
    ['of old rules outside state', 'src/cluster/node/x.ts', importOf('../../state/rules/index.ts')],
    ['of Node.js', 'src/cluster/group/x.ts', importOf('node:fs')],
    ['of a package', 'src/state/store/x.ts', importOf('pino')],
    ['in an unknown layer', 'src/attic/x.ts', ''],
    ['beside the modules of a layer', 'src/base/index.ts', ''],
    [
      'over several lines',
      'src/base/bytes/x.ts',
      "import {\n  a,\n  b,\n} from '../../raft/index.ts';",
    ],
    ['of the command line by the console', 'console/src/x.ts', importOf('../../src/cli/index.ts')],
    [
      'past an entry file by the console',
      'console/src/x.ts',
      importOf('../../src/server/doctor/voters.ts'),
    ],
  ])('finds an import %s', (_, path, text) => {
    expect(faultsOf(path, text)).toHaveLength(1);
  });

  test.each([
    ['downwards', 'src/cluster/node/x.ts', importOf('../../raft/index.ts')],
    ['inside a module', 'src/api/dynamodb/plan/x.ts', importOf('../errors.ts')],
    ['of Node.js by an adapter', 'src/platform/system/x.ts', importOf('node:net')],
    ['of the public types', 'src/tools/triggers/x.ts', importOf('../../public-types.ts')],
    [
      'of a portable entry by the console',
      'console/src/x.ts',
      importOf('../../src/tools/formats/portable.ts'),
    ],
  ])('allows an import %s', (_, path, text) => {
    expect(faultsOf(path, text)).toEqual([]);
  });

  test('finds a circle of files, those of types included', () => {
    const texts = new Map([
      ['src/raft/a.ts', "import { b } from './b.ts';\nimport { d } from './d.ts';"],
      ['src/raft/b.ts', "import type { C } from './c.ts';"],
      ['src/raft/c.ts', "export { a } from './a.ts';"],
      ['src/raft/d.ts', "import { b } from './b.ts';"],
    ]);
    expect(circlesOf(texts)).toEqual([
      'a circle of imports: src/raft/a.ts → src/raft/b.ts → src/raft/c.ts → src/raft/a.ts',
    ]);
    texts.set('src/raft/c.ts', '');
    expect(circlesOf(texts)).toEqual([]);
  });

  test('finds modules of one layer that import each other', () => {
    const texts = new Map([
      ['src/state/item/a.ts', importOf('../store/index.ts')],
      ['src/state/store/b.ts', importOf('../item/index.ts')],
    ]);
    expect(circlesOf(texts)).toEqual([
      'a circle of imports: src/state/item → src/state/store → src/state/item',
    ]);
  });

  test('finds folders of one module that import each other, although no files do', () => {
    const texts = new Map([
      ['src/cli/start/a.ts', importOf('../status/b.ts')],
      ['src/cli/status/c.ts', importOf('../start/d.ts')],
    ]);
    expect(circlesOf(texts)).toEqual([
      'a circle of imports: src/cli/start → src/cli/status → src/cli/start',
    ]);
  });

  test('finds a file of more than 600 lines without a reason in its head', () => {
    const long = '\n'.repeat(601);
    expect(faultsOf('src/raft/x.ts', long)).toHaveLength(1);
    expect(faultsOf('src/raft/x.ts', `// Length: one table.\n${long}`)).toEqual([]);
  });

  test('the linter, the type checker and the manual have the same list', () => {
    const read = (file: string) => readFileSync(join(REPOSITORY, file), 'utf8');
    const names = Object.keys(LAYERS);
    const portable = names.filter((name) => LAYERS[name]?.isPortable);
    const folders = readdirSync(join(REPOSITORY, 'src')).filter((name) => !name.endsWith('.ts'));
    expect(folders).toEqual(names.toSorted());
    expect(JSON.parse(read('tsconfig.pure.json')).include).toEqual([
      'types/pure.d.ts',
      ...portable.map((name) => `src/${name}`),
    ]);
    expect(JSON.parse(read('biome.json')).overrides.at(-1).includes).toEqual(
      portable.map((name) => `src/${name}/**`),
    );
    const rows = read('ARCHITECTURE.md').matchAll(/^\| \*\*`(\w+)\/`\*\* \|/gm);
    expect(Array.from(rows, ([, name]) => name)).toEqual(names.toReversed());
  });
});

test('every rule that a test cites is stated in docs/internals/rules.md', () => {
  const rules = readFileSync(join(REPOSITORY, 'docs/internals/rules.md'), 'utf8');
  const stated = new Set([...rules.matchAll(/^- \*\*([A-Z]+\d+)\*\*/gm)].map((match) => match[1]));
  const tests = readdirSync(join(REPOSITORY, 'test'), { recursive: true, encoding: 'utf8' });
  const missing = new Set<string>();
  for (const file of tests.filter((name) => name.endsWith('.test.ts'))) {
    const text = readFileSync(join(REPOSITORY, 'test', file), 'utf8');
    for (const match of text.matchAll(/['"`[\] ]\[([A-Z]{1,2}\d{1,2})\]/g)) {
      if (!stated.has(match[1])) missing.add(`${match[1]} (${file})`);
    }
  }
  expect([...missing]).toEqual([]);
});
