// The console in Chromium while things go wrong: a node with its data on disk is killed, its disk is full, and its keys have few rights.
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { makeSmallFileSystem } from '../platform/lmdb/small-file-system.ts';
import { call, until } from '../process/processes.ts';
import { axeViolations, launchBrowser, openConsole, type Tab } from './browser.ts';
import { button, chooseFile, confirm, dialog, editorOf, field, sees, write } from './screens.ts';
import { Site } from './site.ts';

const API = '**/_flotilla/console/api';
const LONG = 'a-table-with-a-name-as-long-as-those-that-CloudFormation-makes-1A2B3C4D5E6F';
const fileSystem = makeSmallFileSystem('console', 400);
let site: Site;
let browser: Browser;
let tab: Tab;
let page: Page;

beforeAll(async () => {
  if (fileSystem) vi.stubEnv('TMPDIR', fileSystem.directory);
  site = await Site.start().finally(vi.unstubAllEnvs);
  browser = await launchBrowser();
});
afterEach(() => {
  fileSystem?.free();
  return tab.close();
});
afterAll(async () => {
  await Promise.all([browser.close(), site.cluster.stop()]);
  fileSystem?.destroy();
});

async function open(route: string): Promise<void> {
  tab = await openConsole(browser, site.origin, route, { viewport: { width: 1024, height: 768 } });
  page = tab.page;
}

async function isAccessible(): Promise<void> {
  expect(await axeViolations(page)).toEqual([]);
}

const keyed = (pk: string, v = 'old') => ({ pk: { S: pk }, v: { S: v } });
const countOf = async (TableName: string) =>
  (await site.call('Scan', { TableName, ConsistentRead: true }))['Count'];

test('a deletion that is cancelled while the node is dead deletes nothing after its restart', async () => {
  await site.table('killed', ...Array.from('abcdefgh', (pk) => keyed(pk)));
  await open('#/tables/killed');
  await page.clock.install();
  await field(page, 'Select all loaded items').check();
  await button(page, 'Delete 8 items').click();
  await site.kill();
  const failed = page.waitForEvent('requestfailed');
  await button(page, 'Delete').click();
  await failed;
  await button(page, 'Cancel').click();
  await sees(dialog(page, 'Delete 8 items?'), 'may still take effect');
  await isAccessible();
  await dialog(page, 'Delete 8 items?').getByText('Close').click();
  await site.restart();
  await page.clock.runFor(10_000);
  await page.reload();
  await button(page, 'h').waitFor();
  expect(await countOf('killed')).toBe(8);
});

test('an import asks before it replaces a new item, and before another tab ends it', async () => {
  await site.table('imported');
  await open('#/tables/imported/transfer');
  const rows = Array.from({ length: 300 }, (_, i) => `{"pk":"${i}","v":"file"}\n`);
  await chooseFile(page, 'rows.jsonl', rows.join(''));
  await button(page, 'Import 300 items').click({ trial: true });
  await site.call('PutItem', { TableName: 'imported', Item: keyed('0', 'theirs') });
  await button(page, 'Import 300 items').click();
  await sees(page, 'The table has got items since the file was chosen');
  await isAccessible();
  expect(await site.item('imported', '0')).toEqual(keyed('0', 'theirs'));

  // Only the first 100 rows get through.
  let batches = 0;
  await page.route(API, (route) => {
    const isBatch = route.request().headers()['x-amz-target']?.endsWith('BatchWriteItem');
    return isBatch && ++batches > 4 ? undefined : route.continue();
  });
  await field(page, 'Replace items that have the same key').check();
  await button(page, 'Import 300 items').click();
  await sees(page, '100 written');
  const questions: string[] = [];
  page.on(
    'dialog',
    (one) => void (questions.push(one.message()) < 2 ? one.dismiss() : one.accept()),
  );
  const leave = () => page.getByRole('link', { name: 'Indexes' }).click();
  await leave();
  await until('the page has asked', () => questions.length === 1);
  await page.waitForURL(/transfer$/);
  await sees(page, '100 written');
  await leave();
  await sees(page, 'The import was stopped after 100 items');
  expect(questions[0]).toContain('stops the import');
});

test('an import stops soon after its table is replaced, and so does an export', async () => {
  const TableName = 'replaced';
  await site.table(TableName);
  await open(`#/tables/${TableName}/transfer`);
  const replace = async () => {
    await site.call('DeleteTable', { TableName });
    await until(
      'the table is gone',
      async () => (await call(site.port, 'DescribeTable', { TableName })).status === 400,
    );
    await site.table(TableName);
  };
  const replaceAt = (operation: string) => {
    let replaced: Promise<void> | undefined;
    return page.route(API, async (route) => {
      const isDue = route.request().headers()['x-amz-target']?.endsWith(operation);
      if (isDue) replaced ??= replace();
      await replaced;
      await route.fallback();
    });
  };
  const rows = Array.from({ length: 500 }, (_, i) => `{"pk":"${i}"}\n`);
  await chooseFile(page, 'rows.jsonl', rows.join(''));
  await replaceAt('BatchWriteItem');
  await button(page, 'Import 500 items').click();
  await sees(page, 'has been replaced by another one');
  expect(await countOf(TableName)).toBeLessThanOrEqual(200);

  await page.reload();
  await button(page, 'Download').click({ trial: true });
  await replaceAt('Scan');
  await button(page, 'Download').click();
  await sees(page, 'has been replaced by another one');
});

test('the CSV export tells of its apostrophes, and a restore of the moment that it takes', async () => {
  await site.table('told');
  await open('#/tables/told/transfer');
  await field(page, 'Format').selectOption('csv');
  await sees(page, 'gets an apostrophe');
  await isAccessible();
  await tab.go('#/tables/told/backups');
  await button(page, 'Turn on point-in-time recovery').click();
  await confirm(page, 'Turn on');
  await button(page, 'Restore to a time').click();
  await sees(
    dialog(page, 'Restore told'),
    /newest state in the archive, which is now that of .*\d:\d\d:\d\d/,
  );
  await isAccessible();
});

test('the banner is red for a lost majority, and yellow for one lost node', async () => {
  await open('#/cluster');
  let voters = ['n1', 'n2', 'gone'];
  await page.route('**/_flotilla/status?*', async (route) => {
    const status = (await (await route.fetch()).json()) as { nodes: object[]; groups: object[] };
    const nodes = [...status.nodes, { ...status.nodes[0], name: 'gone', state: 'down' }];
    const groups = status.groups.map((group) => ({ ...group, voters, lag: { n1: 0, n2: 0 } }));
    await route.fulfill({ json: { ...status, nodes, groups } });
  });
  await tab.go('#/partiql');
  await sees(page.locator('.notice.tone-warning'), '1 node is down: gone');
  voters = ['n1', 'gone'];
  await page.reload();
  await sees(page.locator('.notice.tone-bad'), 'Some groups have no majority');
  await isAccessible();
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});

test.runIf(fileSystem)(
  'a full disk is shown, refuses a save with its reason, and the save works afterwards',
  async () => {
    await site.table('full', keyed('a'));
    fileSystem?.fill();
    const Item = keyed('large', 'x'.repeat(300_000));
    await until('writes are refused', async () =>
      /disk/i.test(
        JSON.stringify((await call(site.port, 'PutItem', { TableName: 'full', Item })).body),
      ),
    );
    await open('#/cluster');
    await sees(page, 'Disk full');
    await tab.go('#/tables/full');
    await sees(page.locator('.notice.tone-bad'), '1 node has a full disk');
    await button(page, 'a').click();
    await editorOf(page).waitFor();
    await write(page, '{"pk": "a", "v": "new"}');
    await button(page, 'Save').click();
    await sees(dialog(page, 'Edit item'), /disk/i);
    await isAccessible();
    fileSystem?.free();
    await until(
      'writes are taken',
      async () => (await call(site.port, 'PutItem', { TableName: 'full', Item })).status === 200,
    );
    await confirm(page, 'Save');
    expect(await site.item('full', 'a')).toEqual(keyed('a', 'new'));
  },
);

describe('with --auth', () => {
  beforeAll(async () => {
    await site.table(LONG);
    await site.protect();
  });

  /** Signs in with a new key that has this policy. */
  async function signIn(name: string, policy: string): Promise<void> {
    const key = JSON.parse(await site.asRoot('keys', 'create', name, '--policy', policy, '--json'));
    await field(page, 'Access key ID').fill(key.accessKeyId);
    await field(page, 'Secret access key').fill(key.secretAccessKey);
    await page.keyboard.press('Enter');
  }

  test('a monitor sees why the requests of another key have failed, but none of their values', async () => {
    await open(`#/tables/${LONG}/transfer`);
    await signIn('an-application-with-a-long-name-for-its-key', 'read-write');
    await chooseFile(page, 'rows.jsonl', '{"pk":"signed"}');
    await button(page, 'Import 1 item').click();
    await sees(page, 'Imported 1 item');
    await tab.go('#/partiql');
    for (const [statement, error] of [
      [`UPDATE "${LONG}" SET pk = 'secret' WHERE pk = 'signed'`, 'The request is not valid'],
      [`SELECT * FROM "ordres" WHERE pk = 'secret'`, 'Not found'],
    ] as const) {
      await write(page, statement);
      await page.keyboard.press('ControlOrMeta+Enter');
      await sees(page, error);
    }
    await button(page, 'Sign out').click();
    await tab.go('#/cluster/activity?kind=failed');
    await signIn('watcher', 'monitor');
    const invalid = page.getByRole('row', { name: 'an update changes the key' });
    await sees(page.getByRole('row', { name: 'ordres' }), 'the table does not exist');
    const { x = 0, width = Number.NaN } = (await button(invalid, 'Explain').boundingBox()) ?? {};
    expect(x + width).toBeLessThan(1024);
    await isAccessible();
    await button(invalid, 'Explain').click();
    await sees(page.getByRole('dialog'), 'ValidationException: an update changes the key.');
    await isAccessible();
    expect(await page.locator('body').innerText()).not.toMatch(/secret|signed/);
  });
});
