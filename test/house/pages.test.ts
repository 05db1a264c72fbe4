import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const PAGES = [
  ...readdirSync('.').filter((name) => name.endsWith('.md')),
  ...readdirSync('docs', { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => join('docs', name)),
];

test('links between the pages lead to a file and a heading that are there', () => {
  const links = PAGES.flatMap((page) =>
    [...proseOf(page).matchAll(/\]\(([^)\s]+)\)/g)]
      .map(([, target = '']) => target)
      .filter((target) => !/^[a-z]+:/.test(target))
      .map((target) => ({ page, target })),
  );
  expect(links.length).toBeGreaterThan(0);
  const broken = links.filter(({ page, target }) => {
    const [path = '', heading] = target.split('#');
    const file = path === '' ? page : join(dirname(page), path);
    return !existsSync(file) || (heading !== undefined && !anchorsOf(file).includes(heading));
  });
  expect(broken).toEqual([]);
});

test('files and folders of the repository that the pages name are there', () => {
  const tops = ['bench', 'console', 'deploy', 'examples', 'scripts', 'src', 'test'];
  const paths = tops.flatMap((top) => [
    top,
    ...readdirSync(top, { recursive: true, encoding: 'utf8' }).map((path) => join(top, path)),
  ]);
  // A page may leave out the beginning of a path, as in `node/opening.ts` and `checksum.ts`.
  const exists = (name: string) => paths.some((path) => `/${path}`.endsWith(`/${name}`));
  const names = PAGES.flatMap((page) =>
    [...proseOf(page).matchAll(/`([\w./-]+)`/g)]
      .map(([, name = '']) => ({ page, name: name.replace(/\/$/, '') }))
      .filter(({ name }) => name.endsWith('.ts') || tops.includes(name.split('/')[0] ?? '')),
  );
  expect(names.length).toBeGreaterThan(0);
  expect(names.filter(({ name }) => !exists(name))).toEqual([]);
});

/** Returns the anchors that GitHub gives to the headings of a page. */
function anchorsOf(page: string): string[] {
  return [...proseOf(page).matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

/** Returns a page without its code blocks, in which a comment may look like a heading. */
function proseOf(page: string): string {
  return readFileSync(page, 'utf8').replace(/^```[\s\S]*?^```$/gm, '');
}
