import { spawnSync } from 'node:child_process';
import { existsSync, symlinkSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { atEnd, giveUp, run } from './processes.ts';

/** A built tree of another revision. */
export interface Revision {
  /** The abbreviated hash of the commit, or the name of the directory. */
  readonly name: string;
  readonly tree: string;
}

/**
 * A directory with a built tree is taken as it is. Otherwise this checks a revision out into a worktree and builds it.
 * If its package-lock.json is that of the present tree, both share the installed packages. Otherwise `npm ci` installs its own.
 * The worktree is removed at the end of the run.
 */
export async function buildRevision(
  repository: string,
  revision: string,
  directory: string,
): Promise<Revision> {
  if (existsSync(join(revision, 'dist', 'cli', 'main.js')))
    return { name: basename(resolve(revision)), tree: resolve(revision) };
  const git = (...args: string[]) => run('git', ['-C', repository, ...args]);
  const commit = `${revision}^{commit}`;
  const name = await git('rev-parse', '--short', '--verify', '--end-of-options', commit).catch(() =>
    giveUp(`${revision} is neither a revision of this repository nor a built tree`),
  );
  const tree = join(directory, 'revision');
  atEnd(() => {
    spawnSync('git', ['-C', repository, 'worktree', 'remove', '--force', tree]);
  });
  await git('worktree', 'add', '--detach', tree, name.trim());
  const lockChanged = await git('diff', '--name-only', name.trim(), '--', 'package-lock.json');
  if (lockChanged) {
    console.log(`${name.trim()}: npm ci`);
    await run('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], {}, tree);
  } else {
    symlinkSync(join(repository, 'node_modules'), join(tree, 'node_modules'));
  }
  console.log(`${name.trim()}: building`);
  await run('npm', ['run', '--silent', 'build'], {}, tree);
  return { name: name.trim(), tree };
}
