import { execFile } from 'node:child_process';
import {
  appendFile,
  cp,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rm,
  stat,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { call, FlotillaProcess, freePorts, until } from './processes.ts';

/** What people install, made of what is committed, and used outside of the repository. */
const REPOSITORY = join(import.meta.dirname, '../..');
const TSC = join(REPOSITORY, 'node_modules/.bin/tsc');
/** As in a shell: npm tells what it runs, these tests too, what the .npmrc of this repository says. */
const { npm_config_ignore_scripts: _, ...env } = process.env;

/** One PutItem and GetItem against a cluster in memory. */
const PROGRAM = `
import { startCluster } from 'flotilla';
import { Raft } from 'flotilla/raft';
import { VirtualTime } from 'flotilla/sim';
const cluster = await startCluster();
const call = async (operation, parameters) => {
  const answer = await fetch(cluster.endpoints[1], {
    method: 'POST',
    headers: { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.' + operation },
    body: JSON.stringify({ TableName: 'Ships', ...parameters }),
  });
  return { status: answer.status, body: await answer.json() };
};
await call('CreateTable', {
  AttributeDefinitions: [{ AttributeName: 'name', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'name', KeyType: 'HASH' }],
  BillingMode: 'PAY_PER_REQUEST',
});
const Item = { name: { S: 'Vasa' }, guns: { N: '64' } };
while ((await call('PutItem', { Item })).status !== 200);
const found = await call('GetItem', { Key: { name: Item.name }, ConsistentRead: true });
await cluster.stop();
console.log(JSON.stringify({ found, exports: [typeof Raft, typeof VirtualTime] }));
`;

const TYPED = `import { type Cluster, startCluster } from 'flotilla';
const cluster: Cluster = await startCluster({ nodes: 1 });
export const first: string | undefined = cluster.endpoints[0];
`;

let root: string;
let clone: string;
/** Empty projects that have the package from there, by where it is from. */
const projects = { tarball: '', 'git URL': '' };
const SOURCES = ['tarball', 'git URL'] as const;

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'flotilla-package-'));
  clone = join(root, 'clone');
  await run(root, 'git', ['clone', '--quiet', '--no-local', '--depth=1', REPOSITORY, clone]);
  const pack = async () => {
    // The git URL shows a build from nothing. This one reuses the build of the tests, as far as that has the committed sources.
    await cp(join(REPOSITORY, 'dist'), join(clone, 'dist'), { recursive: true });
    await writeFile(join(clone, 'dist/outdated.js'), '');
    await run(clone, 'npm', ['pack', '--pack-destination', root]);
    const [tarball = 'none'] = (await readdir(root)).filter((name) => name.endsWith('.tgz'));
    return install('tarball', join(root, tarball));
  };
  const url = `git+${pathToFileURL(clone)}`;
  await Promise.all(SOURCES.map((from) => (from === 'tarball' ? pack() : install(from, url))));
}, 900_000);
afterAll(() => rm(root, { recursive: true, force: true }));

async function run(cwd: string, command: string, args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(command, args, { cwd, env, maxBuffer: 1 << 26 })).stdout;
}

async function install(from: keyof typeof projects, spec: string): Promise<void> {
  const project = join(root, `from ${from}`);
  await mkdir(project);
  await writeFile(join(project, 'package.json'), '{ "private": true, "type": "module" }');
  await run(project, 'npm', ['install', '--no-audit', '--no-fund', spec]);
  projects[from] = project;
}

test.each(SOURCES)('the %s gives the library, with its types', async (from) => {
  const project = projects[from];
  await writeFile(join(project, 'program.js'), PROGRAM);
  expect(JSON.parse(await run(project, process.execPath, ['program.js']))).toEqual({
    found: { status: 200, body: { Item: { name: { S: 'Vasa' }, guns: { N: '64' } } } },
    exports: ['function', 'function'],
  });

  // The compiler has nothing to say of the first file, and one thing of the second.
  await writeFile(join(project, 'typed.ts'), TYPED);
  await writeFile(join(project, 'wrong.ts'), TYPED.replace('nodes: 1', "nodes: 'one'"));
  const options = ['--noEmit', '--strict', '--module', 'nodenext', '--target', 'es2022'];
  const checked = run(project, TSC, [...options, '--types', '', 'typed.ts', 'wrong.ts']);
  await expect(checked).rejects.toMatchObject({
    stdout: expect.stringMatching(
      /^wrong\.ts.*Type 'string' is not assignable to type 'number'\.\n$/,
    ),
  });
});

test.each(SOURCES)('the %s gives the command and the console', async (from) => {
  const project = projects[from];
  expect(await run(project, 'npx', ['--no-install', 'flotilla', '--version'])).toMatch(
    /^\d+\.\d+\.\d+\n$/,
  );
  const [http = 0, peer = 0] = await freePorts(2);
  const node = new FlotillaProcess(
    [
      ...['start', '--node', 'a', '--data', join(project, 'data')],
      ...['--http', `127.0.0.1:${http}`, '--peer', `127.0.0.1:${peer}`],
      ...['--initial-cluster', `a=127.0.0.1:${peer}`],
    ],
    [join(project, 'node_modules/.bin/flotilla')],
  );
  try {
    await until(`it answers; it said: ${node.stderr}`, () =>
      call(http, 'ListTables', {}).then(
        ({ status }) => status === 200,
        () => false,
      ),
    );
    const text = async (path: string) => (await fetch(`http://127.0.0.1:${http}${path}`)).text();
    const script = /<script [^>]*src="([^"]+)"/.exec(await text('/_flotilla/console/'))?.[1];
    expect(await text(script ?? '/')).toContain('Sign in to Flotilla');
    expect(await text('/_flotilla/console/licenses.txt')).toMatch(/^preact \d/m);
  } finally {
    expect(await node.end('SIGTERM')).toMatchObject({ code: 0 });
  }
});

test.each(['mts', 'cts'])(
  'flotilla/client loads in a .%s file, with types and without the SDK',
  async (suffix) => {
    const project = projects.tarball;
    const program = `import { withFailover } from 'flotilla/client';\nconsole.log(withFailover.name);`;
    await writeFile(join(project, `client.${suffix}`), program);
    await run(project, TSC, ['--strict', '--module', 'node16', '--types', '', `client.${suffix}`]);
    const compiled = `client.${suffix.replace('t', 'j')}`;
    expect(await run(project, process.execPath, [compiled])).toBe('withFailover\n');
  },
);

test.each(SOURCES)(
  '[SEC-P1] the %s installs few packages, all in their locked versions',
  async (from) => {
    const versionsIn = async (file: string) =>
      Object.entries<{ version: string }>(JSON.parse(await readFile(file, 'utf8')).packages)
        .filter(([path]) => path !== 'node_modules/flotilla')
        .map(([path, { version }]) => `${path} ${version}`);
    const installed = await versionsIn(join(projects[from], 'node_modules/.package-lock.json'));
    const locked = await versionsIn(join(clone, 'package-lock.json'));
    expect(installed.filter((one) => !locked.includes(one))).toEqual([]);
    expect(installed.length).toBeLessThan(25);
  },
);

test('the tarball has the licenses of the bundled packages, and these need no others', async () => {
  const vendor = join(projects.tarball, 'node_modules/flotilla/dist/vendor');
  expect(await readFile(join(vendor, 'licenses.txt'), 'utf8')).toMatch(
    /^@smithy\/core \d.*\s+Apache License/m,
  );
  const modules = (await readdir(vendor)).filter((name) => name.endsWith('.mjs'));
  const imports = modules.map((name) => `--import=./${name}`);
  expect(await run(vendor, process.execPath, [...imports, '-e', 'console.log("loaded")'])).toBe(
    'loaded\n',
  );
});

test('the tarball has no leftovers of earlier builds', async () => {
  const names = await readdir(join(projects.tarball, 'node_modules/flotilla/dist'));
  expect(names.filter((name) => /^outdated|^\./.test(name))).toEqual([]);
});

test('npx in a clone keeps a current build, and a build that fails keeps the last one', async () => {
  const main = join(clone, 'dist/cli/main.js');
  const state = async () => [
    (await stat(main)).mtimeMs,
    await readdir(join(clone, 'dist'), { recursive: true }),
  ];
  const before = await state();
  const version = await run(clone, 'npx', [
    '--offline',
    '--cache',
    join(root, 'npx'),
    'flotilla',
    '--version',
  ]);
  expect(await state()).toEqual(before);
  await appendFile(join(clone, 'src/cli/main.ts'), 'not TypeScript');
  await expect(run(clone, process.execPath, ['scripts/build-command.mjs'])).rejects.toThrow();
  expect(await state()).toEqual(before);
  expect(await run(clone, main, ['--version'])).toBe(version);
});
