import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

/** Builds a file and a chunk that is named after the source. The source `killed` ends the process between the two. */
const BUILD = `
import { readFileSync, writeFileSync } from 'node:fs';
import { buildPart } from '${new URL('../../scripts/dist.mjs', import.meta.url)}';
await buildPart({ name: 'part', sources: ['source'], hasChunks: true }, (staging) => {
  const source = readFileSync('source', 'utf8');
  writeFileSync(staging + '/main', source);
  if (source === 'killed') process.kill(process.pid, 'SIGKILL');
  writeFileSync(staging + '/chunk-' + source, '');
  process.stdout.write('built');
});`;

test('a build stays until a new one is complete, and its chunks stay for running processes', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'flotilla-dist-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const build = (source: string) => {
    writeFileSync(join(cwd, 'source'), source);
    const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', BUILD], { cwd });
    const chunks = readdirSync(join(cwd, 'dist')).filter((name) => name.startsWith('chunk'));
    return [`${stdout}`, readFileSync(join(cwd, 'dist/main'), 'utf8'), ...chunks.sort()];
  };
  expect(build('a')).toEqual(['built', 'a', 'chunk-a']);
  expect(build('killed')).toEqual(['', 'a', 'chunk-a']);
  expect(build('a')).toEqual(['', 'a', 'chunk-a']);
  expect(build('b')).toEqual(['built', 'b', 'chunk-a', 'chunk-b']);
  rmSync(join(cwd, 'dist/chunk-b'));
  expect(build('b')).toEqual(['built', 'b', 'chunk-a', 'chunk-b']);
  expect(readdirSync(cwd).sort()).toEqual(['dist', 'source']);
});

test('no module exports a variable, since the exports of a chunk are not live bindings', () => {
  const sources = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter((file) =>
    file.endsWith('.ts'),
  );
  const exportsVariable = (file: string) =>
    /^export (let|var) /m.test(readFileSync(join('src', file), 'utf8'));
  expect(sources.filter(exportsVariable)).toEqual([]);
});
