// The data screens and the sign-in, in Chromium against a real node. The first test needs the empty cluster, and the last ones protect it.
import { readFile } from 'node:fs/promises';
import type { Browser, Locator, Page, Route } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { FlotillaProcess, until } from '../process/processes.ts';
import { axeViolations, INSECURE_HOST, launchBrowser, openConsole, type Tab } from './browser.ts';
import { button, chooseFile, confirm, dialog, editorOf, field, sees, write } from './screens.ts';
import { EVERY_TYPE, Site, type Wire } from './site.ts';

const FIRST_VIEW_BYTES_MAX = 100_000;
const API = '**/_flotilla/console/api';
const MARKUP = '<img src=x onerror=alert(1)>/../?#&"</td><script>';

let site: Site;
let browser: Browser;
let tab: Tab;
let page: Page;

beforeAll(async () => {
  [site, browser] = await Promise.all([Site.start(), launchBrowser()]);
});
afterEach(() => tab.close());
afterAll(() => Promise.all([browser.close(), site.cluster.stop()]));

async function open(route: string, options = {}, origin = site.origin): Promise<void> {
  tab = await openConsole(browser, origin, route, options);
  page = tab.page;
}

async function isAccessible(): Promise<void> {
  expect(await axeViolations(page)).toEqual([]);
}

function goTo(name: string): Promise<void> {
  return page.getByRole('navigation', { name: 'Table' }).getByRole('link', { name }).click();
}

async function edit(pk: string): Promise<void> {
  await button(page, pk).click();
  await editorOf(page).waitFor();
}

function isCallOf(operation: string, route: Route): boolean {
  return route.request().headers()['x-amz-target'] === `DynamoDB_20120810.${operation}`;
}

/** Clicks Save, and returns its request before the node has it. Later requests pass. */
async function heldSave(): Promise<Route> {
  let hold: ((route: Route) => void) | undefined;
  const held = new Promise<Route>((resolve) => {
    hold = resolve;
  });
  await page.route(API, (route) => {
    if (!hold || !isCallOf('UpdateItem', route)) return route.continue();
    hold(route);
    hold = undefined;
    return undefined;
  });
  await button(page, 'Save').click();
  return held;
}

const keyed = (pk: string, rest: Wire = {}) => ({ pk: { S: pk }, ...rest });

test('an empty cluster offers a sample, which can be paged, queried and copied as code', async () => {
  await open('');
  await sees(page, 'There are no tables yet');
  const bytes = await page.evaluate(() =>
    performance
      .getEntries()
      .reduce((sum, entry) => sum + ((entry as PerformanceResourceTiming).encodedBodySize ?? 0), 0),
  );
  expect(bytes).toBeGreaterThan(20_000);
  expect(bytes).toBeLessThan(FIRST_VIEW_BYTES_MAX);
  await isAccessible();

  await button(page, 'Create a sample table').click();
  await sees(page, '100 items so far');
  await button(page, 'Load more').click();
  await sees(page, '200 items so far');
  expect(await page.getByRole('row').count()).toBeLessThan(50);
  await page.locator('.virtual').press('End');
  await page.locator('[aria-rowcount="241"]').waitFor();

  await page.getByRole('radio', { name: 'Query' }).check();
  await button(page, 'Run').click();
  await sees(page, 'A query needs a value for the partition key ship');
  await field(page.getByRole('group', { name: 'ship' }), 'Value').fill('Borealis');
  await button(page, 'Add filter').click();
  const filter = page.getByRole('group', { name: 'Filter 1' });
  await field(filter, 'Attribute').fill('port');
  await field(filter, 'Value').fill('Lisbon');
  await field(filter, 'Value').press('Enter');
  await sees(page, '4 items · 30 read');
  await page.reload();
  await sees(page, '4 items · 30 read');
  expect(await field(filter, 'Value').inputValue()).toBe('Lisbon');
  await isAccessible();
  await button(page, 'Copy as code').click();
  await page.getByRole('radio', { name: 'Python' }).check();
  await sees(page, `endpoint_url="${site.origin}"`);
  await isAccessible();
  await page.keyboard.press('Escape');

  await page.context().setOffline(true);
  await page.goBack();
  await sees(page, 'The node does not respond');
  await page.context().setOffline(false);
  await button(page, 'Try again').click();
  await sees(page, '100 items so far');
});

test('a table is created, indexed, configured, found and deleted, in the dark theme', async () => {
  await open('#/tables?create=true');
  await button(page, 'Switch to the dark theme').click();
  await field(page, 'Table name').fill('orders');
  await field(page, 'Partition key').fill('customer');
  await field(page, 'Sort key').fill('number');
  await field(page, 'Sort key type').selectOption('N');
  await button(page, 'Add local index').click();
  const local = page.getByRole('group', { name: 'Index 1' });
  await field(local, 'Index name').fill('by-date');
  await field(local, 'Sort key').fill('date');
  await isAccessible();
  await button(page, 'Create table').click();
  await sees(page, 'This table is empty');

  await goTo('Indexes');
  await button(page, 'Create index').click();
  await field(page, 'Index name').fill('by-state');
  await field(page, 'Partition key').fill('state');
  await confirm(page, 'Create');
  await sees(page.getByRole('row', { name: 'by-state' }), 'Active');
  await isAccessible();
  await page.getByRole('link', { name: 'by-state' }).click();
  await sees(page, 'No item matches');

  const { Table } = await site.call<{ Table: Wire }>('DescribeTable', { TableName: 'orders' });
  const Tags = [{ Key: 'team', Value: 'billing' }];
  await fetch(site.origin, {
    method: 'POST',
    headers: {
      'X-Amz-Target': 'DynamoDB_20120810.TagResource',
      'Content-Type': 'application/json',
    },
    body: JSON.stringify({ ResourceArn: Table['TableArn'], Tags }),
  });
  await goTo('Settings');
  await sees(page.getByRole('table', { name: 'Tags' }), 'billing');
  await sees(page, `"TableId": "${Table['TableId']}"`);
  await button(page, 'Turn on time to live').click();
  await field(page, 'Attribute').fill('expires');
  await confirm(page, 'Turn on');
  await button(page, 'Turn off time to live').waitFor();
  await button(page, 'Turn on point-in-time recovery').click({ trial: true });
  await isAccessible();
  expect(await site.call('DescribeTimeToLive', { TableName: 'orders' })).toMatchObject({
    TimeToLiveDescription: { AttributeName: 'expires' },
  });

  await tab.go('#/tables?filter=ORD');
  await page.reload();
  await sees(page.getByRole('row', { name: 'orders' }), 'number Number');
  expect(await page.locator('html').getAttribute('data-theme')).toBe('dark');
  await isAccessible();
  await tab.go('#/tables/orders/settings');
  await button(page, 'Delete table').click();
  expect(await button(dialog(page, /^Delete/), 'Delete table').isDisabled()).toBe(true);
  await field(page, 'Type orders to confirm').fill('orders');
  await confirm(page, 'Delete table');
  await until('the table is gone', async () => {
    const { TableNames } = await site.call<{ TableNames: string[] }>('ListTables', {});
    return !TableNames.includes('orders');
  });
  await tab.go('#/tables/orders');
  await sees(page, 'There is no such table');
});

test('an item of every type, with markup in it, is saved and copied unchanged', async () => {
  const attributes = { ...EVERY_TYPE, [MARKUP]: { S: MARKUP } };
  await site.table('types', keyed(MARKUP, attributes));
  await open('#/tables/types');
  await edit(MARKUP);
  await isAccessible();
  expect(await page.locator('main img, main script').count()).toBe(0);
  await page.getByRole('radio', { name: 'DynamoDB JSON' }).check();
  await sees(editorOf(page), '{"N": "12345678901234567890123456789012345678"}');
  await page.getByRole('radio', { name: 'Plain JSON' }).check();
  await confirm(page, 'Save');
  expect(await site.item('types', MARKUP)).toEqual(keyed(MARKUP, attributes));

  // With another key, every attribute is written from the text of the editor.
  await edit(MARKUP);
  await editorOf(page).press('ControlOrMeta+Home');
  for (const key of ['ArrowDown', 'End', 'ArrowLeft', 'ArrowLeft', '2'])
    await page.keyboard.press(key);
  await confirm(page, 'Save as new item');
  expect(await site.item('types', `${MARKUP}2`)).toEqual(keyed(`${MARKUP}2`, attributes));

  await button(page, `${MARKUP}2`).waitFor();
  await field(page, 'Select all loaded items').check();
  await button(page, 'Delete 2 items').click();
  await confirm(page, 'Delete');
  await sees(page, 'This table is empty');
  expect(await site.item('types', MARKUP)).toBeUndefined();
});

test('long keys keep their ends, and columns are sorted, resized and chosen', async () => {
  const keyOf = (i: number) => `TENANT#3f2a9c1e-7b4d-4e8a-9c55-0d1e2f3a4b5c#USER#000${i}`;
  const many = Object.fromEntries(
    Array.from({ length: 60 }, (_, i) => [`a${i}`, { S: `value-${'wi'.repeat(i % 9)}${i}` }]),
  );
  const items = ['10', '9', '200'].map((N, i) => keyed(keyOf(i), { age: { N }, ...many }));
  await site.table('single', ...items);
  await open('#/tables/single');
  const header = (name: string) =>
    page.getByRole('columnheader', { name: `Sort by ${name}`, exact: true });
  const boxOf = async (what: Locator) => (await what.boundingBox()) ?? expect.unreachable();
  await header('a59').waitFor();
  const key = button(page, keyOf(1));
  const [cell, ending] = [await boxOf(key), await boxOf(key.getByText(/USER#0001$/))];
  expect(ending.x + ending.width).toBeLessThanOrEqual(cell.x + cell.width);
  expect(await key.innerText()).toBe(keyOf(1));
  // The value that has decided the width of its column fits into that column.
  expect(await page.locator('.ending').count()).toBe(items.length);
  await isAccessible();

  await button(page, 'Columns').click();
  await button(page, 'Hide all').click();
  await field(page, 'Find an attribute').fill('AG');
  await field(page, 'age').check();
  await isAccessible();
  await confirm(page, 'Done');
  await sees(page, '2 of 62 attributes shown');

  await field(page, 'Select all loaded items').focus();
  for (const pressed of ['Tab', 'ArrowRight', 'Enter']) await page.keyboard.press(pressed);
  await page.locator('[aria-sort=ascending]').waitFor();
  expect(await page.locator('tbody .value-N').allInnerTexts()).toEqual(['9', '10', '200']);

  const { x, y, width, height } = await boxOf(header('pk'));
  await page.mouse.move(x + width - 3, y + height / 2);
  await page.mouse.down();
  await page.mouse.move(x + 197, y, { steps: 3 });
  await page.mouse.up();
  const isWide = (pixels: number) =>
    until(
      `a width of ${pixels}`,
      async () => Math.abs((await boxOf(header('pk'))).width - pixels) < 2,
    );
  await isWide(200);
  await button(page, 'Sort by pk').press('Shift+ArrowRight');
  await isWide(224);
  await page.reload();
  await sees(page, '2 of 62 attributes shown');
  await isWide(224);
  await header('pk').locator('.resizer').dblclick();
  await key.locator('.ending').waitFor({ state: 'detached' });
});

test('keys that differ only in their middles show what differs', async () => {
  const keyOf = (n: number) =>
    `TENANT#240e1c6a-7b4d-4e8a-9c55-0d1e2f3a4b5c#USER#${n}#NOTIFICATION_SETTINGS`;
  const more = Object.fromEntries(
    ['a', 'b', 'c'].map((name) => [name, { S: 'some text '.repeat(9) }]),
  );
  await site.table('alike', ...Array.from({ length: 40 }, (_, i) => keyed(keyOf(1001 + i), more)));
  await open('#/tables/alike');
  const key = page.getByRole('button', { name: /^TENANT/ }).first();
  const [text, kept] = [await key.innerText(), key.locator('.ending')];
  expect(text).toBe(keyOf(Number(/USER#(\d+)/.exec(await kept.innerText())?.[1])));
  const [cell, last] = [await key.boundingBox(), await key.locator('span').last().boundingBox()];
  expect((last?.x ?? 0) + (last?.width ?? 0)).toBeLessThanOrEqual(
    (cell?.x ?? 0) + (cell?.width ?? 0),
  );
});

test('spare room uncuts a column, an edited item leaves its search, and a space in a key is told', async () => {
  const long = `${'a long key, '.repeat(5)}whole`;
  await site.table('roomy', keyed(long, { state: { S: 'open' } }));
  await open(
    `#/tables/roomy?${new URLSearchParams({ filters: '[["state","S","=","open"]]', consistent: 'true' })}`,
  );
  await button(page, long).waitFor();
  await button(page, long).locator('.ending').waitFor({ state: 'detached' });
  await edit(long);
  await page.getByRole('radio', { name: 'Plain JSON' }).check();
  await write(page, JSON.stringify({ pk: long, state: 'paid' }));
  await button(page, 'Save').click();
  await sees(page, 'No item matches');

  await tab.go('#/tables');
  await page.getByText('Create table').click();
  await field(page, 'Partition key').fill('id ');
  await sees(page, 'The name begins or ends with a space');
});

test('the screens of the data tell that a node is down', async () => {
  await open('#/cluster');
  await page.route('**/_flotilla/status?*', async (route) => {
    const status = (await (await route.fetch()).json()) as { nodes: object[] };
    const nodes = [...status.nodes, { ...status.nodes[0], name: 'gone', state: 'down' }];
    await route.fulfill({ json: { ...status, nodes } });
  });
  await tab.go('#/partiql');
  await sees(page, '1 node is down: gone');
  await isAccessible();
  await page.getByRole('link', { name: 'See what to do' }).click();
  await sees(page, 'flotilla doctor');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});

test('a table has charts of its requests, errors and latency', async () => {
  await site.table('measured', keyed('a'));
  await site.call('GetItem', { TableName: 'measured' }).catch(() => {});
  await open('#/tables/measured');
  await goTo('Metrics');
  for (const line of ['Validation', 'Writes p99', 'Write units']) await sees(page, line);
  await isAccessible();
});

test('the keys stay in view while the other columns scroll, if there is room', async () => {
  const many = Object.fromEntries(
    Array.from({ length: 30 }, (_, i) => [`a${i}`, { S: `the value ${i}` }]),
  );
  await site.table('broad', keyed('TENANT#3f2a9c1e#USER#0001', many));
  await open('#/tables/broad');
  const key = button(page, 'TENANT#3f2a9c1e#USER#0001');
  // Nothing has scrolled yet, so only the new width can make the table render again.
  const wide = page.viewportSize() ?? expect.unreachable();
  const stickyKey = page.locator('td.sticky', { has: key });
  await stickyKey.waitFor();
  await page.setViewportSize({ width: 360, height: wide.height });
  await stickyKey.waitFor({ state: 'detached' });
  await page.setViewportSize(wide);
  await stickyKey.waitFor();

  const boxOf = async (what: Locator) => (await what.boundingBox()) ?? expect.unreachable();
  const before = await boxOf(key);
  await button(page, 'Sort by a29').focus();
  expect((await boxOf(button(page, 'Sort by a0'))).x).toBeLessThan(0);
  expect(await boxOf(key)).toEqual(before);
  await isAccessible();

  // A header that gets the focus does not stay behind the keys.
  for (let i = 28; i >= 0; i--) {
    await page.keyboard.press('ArrowLeft');
    const { x } = await boxOf(button(page, `Sort by a${i}`));
    expect(x, `a${i}`).toBeGreaterThan(before.x + before.width);
  }

  await page.setViewportSize({ width: 360, height: 740 });
  await button(page, 'Sort by a29').focus();
  await until('the key has scrolled away', async () => (await boxOf(key)).x < 0);
});

test('a long name of a table keeps its end in every list', async () => {
  const name = 'ShopStack-production-eu-central-1-DataStore-Orders';
  await site.table(name);
  await site.call('CreateBackup', { TableName: name, BackupName: `${name}-nightly` });
  await open('#/tables');
  for (const [route, end] of [
    ['#/tables', /Orders$/],
    ['#/backups', /Orders$/],
    ['#/backups', /nightly$/],
    ['#/cluster/shards', /Orders$/],
  ] as const) {
    await tab.go(route);
    // The previous screen has the same name in it until the next one is loaded.
    await page.reload();
    const isCut = await page.getByText(end).evaluate((text) => {
      const range = document.createRange();
      range.selectNodeContents(text);
      const room = text.closest('td, .heat-name')?.getBoundingClientRect();
      return range.getBoundingClientRect().right > (room?.right ?? 0) + 1;
    });
    expect.soft(isCut, `${end} in ${route}`).toBe(false);
  }
  await tab.go('#/backups');
  await sees(page, 'Available');
  const wide = page.viewportSize() ?? expect.unreachable();
  await page.setViewportSize({ width: 1_024, height: wide.height });
  await until('Restore is in view', async () => {
    const box = await page
      .getByRole('button', { name: /^Restore / })
      .first()
      .boundingBox();
    return box !== null && box.x + box.width < 1_024 - 32;
  });
  await page.setViewportSize(wide);
  await isAccessible();
  await button(page, `Delete ${name}-nightly`).click();
  await confirm(page, 'Delete backup');
});

test('a concurrent change is shown and not overwritten, on a phone', async () => {
  const put = (Item: Wire) => site.call('PutItem', { TableName: 'shared', Item });
  await site.table('shared', keyed('a', { mine: { N: '1' }, theirs: { N: '1' } }));
  await open('#/tables/shared', { viewport: { width: 360, height: 740 } });
  await edit('a');
  await write(page, '{"pk": "a", "mine": 2, "theirs": 1');
  await sees(page, 'Line 1, column 35');
  await page.keyboard.insertText('}');
  const theirs = keyed('a', { mine: { N: '1' }, theirs: { N: '7' } });
  await put(theirs);
  await button(page, 'Save').click();
  await sees(page, 'This item was changed after you opened it');
  await page.getByRole('row', { name: 'theirs 1 7' }).waitFor();
  expect(await site.item('shared', 'a')).toEqual(theirs);
  await isAccessible();
  await confirm(page, 'Save my changes over it');
  expect(await site.item('shared', 'a')).toEqual({ ...theirs, mine: { N: '2' } });
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(360);

  await button(page, 'Create item').click();
  await write(page, '{"pk": "a"}');
  await button(page, 'Create').click();
  await sees(page, 'An item with this key already exists');
  await page.keyboard.press('Escape');
  await confirm(page, 'Discard');
  await edit('a');
  await button(page, 'Delete').click();
  await confirm(page, 'Delete item');
  expect(await site.item('shared', 'a')).toBeUndefined();
});

test('an edit outlives the Back button and a lost response, and a delete notices an addition', async () => {
  await site.table('edited', keyed('a', { n: { N: '1' } }));
  await open('#/tables/edited');
  await edit('a');
  await write(page, '{"pk": "a", "n": 777}');
  await page.goBack();
  await editorOf(page).waitFor({ state: 'detached' });
  await page.goForward();
  await sees(editorOf(page), '777');

  const lost = await heldSave();
  await lost.fetch();
  await lost.abort();
  await sees(page, 'The node does not respond');
  await confirm(page, 'Save');

  await edit('a');
  const added = keyed('a', { n: { N: '777' }, theirs: { S: 'new' } });
  await site.call('PutItem', { TableName: 'edited', Item: added });
  await button(page, 'Delete').click();
  await confirm(page, 'Delete item');
  await page.getByRole('row', { name: 'theirs absent new' }).waitFor();
  expect(await site.item('edited', 'a')).toEqual(added);
});

test('a save takes no input while it is in flight, and its late response closes no other editor', async () => {
  await site.table('late', keyed('a'), keyed('b'));
  await open('#/tables/late');
  await edit('a');
  await write(page, '{"pk": "a", "note": "saved"}');
  const save = await heldSave();
  await write(page, 'typed too late');
  expect(await editorOf(page).innerText()).toContain('saved');
  await button(page, 'Cancel').click();
  await confirm(page, 'Discard');
  await edit('b');
  await write(page, '{"pk": "b", "note": "unsaved"}');
  await save.continue();
  await page.locator('td', { hasText: 'saved' }).waitFor();
  await confirm(page, 'Save');
  expect(await site.item('late', 'b')).toEqual(keyed('b', { note: { S: 'unsaved' } }));
});

test('PartiQL warns of a scan, keeps a history, and runs no statement of a link', async () => {
  await site.table('statements', keyed('a', { note: { S: 'first' } }));
  const statement = `DELETE FROM statements\r\nWHERE pk = 'a'`;
  await open(`#/partiql?${new URLSearchParams({ statement })}`);
  await sees(editorOf(page), 'DELETE');
  await tab.go('#/partiql?statement=UPDATE');
  await sees(editorOf(page), 'UPDATE');
  await write(page, `INSERT INTO statements VALUE {'pk': 'b', 'note': 'second'}`);
  await page.keyboard.press('ControlOrMeta+Enter');
  await sees(page, 'The statement succeeded');
  await write(page, 'SELECT * FROM statements');
  await sees(page, 'This statement scans the whole table');
  await button(page, 'Run').click();
  for (const note of ['first', 'second']) await page.getByRole('cell', { name: note }).waitFor();
  await isAccessible();
  await write(page, `SELECT * FROM statements WHERE pk = 'a'`);
  await page.getByText('scans the whole table').waitFor({ state: 'detached' });
  await page.reload();
  await page.getByRole('button', { name: /^INSERT/ }).click();
  await button(page, 'Run').click();
  await sees(page.getByRole('alert'), 'Duplicate primary key');
});

test('one gesture runs a write once, and the page says if its outcome is unknown', async () => {
  await site.table('once', keyed('a', { n: { N: '0' } }));
  const statement = `UPDATE once SET n = n + 1 WHERE pk = 'a'`;
  await open(`#/partiql?${new URLSearchParams({ statement })}`);
  const run = button(page, 'Run');
  const ended = () => page.locator('button[aria-busy=false]', { hasText: 'Run' }).waitFor();
  let sent = 0;
  let handle = (route: Route) => route.continue();
  await page.route(API, (route) => {
    if (!isCallOf('ExecuteStatement', route)) return route.continue();
    sent++;
    return handle(route);
  });
  // The write has ended before the second click of the double click, and before the key repeats.
  await run.click();
  await sees(page, 'The statement succeeded');
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await editorOf(page).click();
  await page.keyboard.down('ControlOrMeta');
  for (let presses = 0; presses < 3; presses++) {
    await page.keyboard.down('Enter');
    await sees(page, 'The statement succeeded');
  }
  for (const key of ['Enter', 'ControlOrMeta']) await page.keyboard.up(key);
  expect(await site.item('once', 'a')).toMatchObject({ n: { N: '2' } });

  await ended();
  const held = new Promise<Route>((resolve) => {
    handle = async (route) => resolve(route);
  });
  await run.click();
  const route = await held;
  await run.click();
  await route.fetch();
  await route.abort();
  await sees(page.getByRole('alert'), 'may have happened');
  expect([sent, await site.item('once', 'a')]).toMatchObject([3, { n: { N: '3' } }]);

  const json = { __type: 'InternalServerError', message: 'The group does not respond' };
  handle = (next) => next.fulfill({ status: 500, json });
  await run.click();
  await sees(page.getByRole('alert'), 'The group does not respond. The change may have happened');
  await write(page, 'SELECT * FROM once');
  await run.click();
  await sees(page.getByRole('alert'), /The group does not respond(?!\.)/);
});

test('the live view of a stream shows changes as they happen', async () => {
  await site.table('watched');
  await open('#/tables/watched/stream');
  await button(page, 'Turn on stream').click();
  await confirm(page, 'Turn on');
  await page.getByRole('radio', { name: 'From the oldest' }).check();
  // Writes reach the stream only once it is enabled, which may take longer than UpdateTable.
  let count = 0;
  await until('a change is shown', async () => {
    const Item = keyed(MARKUP, { count: { N: `${count++}` } });
    await site.call('PutItem', { TableName: 'watched', Item });
    return (await page.getByText('Modify').count()) > 0;
  });
  await button(page, 'Pause').click();
  await isAccessible();
  await page.getByRole('row', { name: 'Modify' }).first().getByRole('button').click();
  await sees(dialog(page, 'Change'), 'Old item');
  await page.keyboard.press('Escape');
  await site.call('DeleteItem', { TableName: 'watched', Key: keyed(MARKUP) });
  await button(page, 'Resume').click();
  await sees(page, 'Remove');

  const long = 'TENANT#3f2a9c1e-7b4d-4e8a-9c55-0d1e2f3a4b5c#USER#0001';
  await site.call('PutItem', { TableName: 'watched', Item: keyed(long) });
  await button(page, long).waitFor();
  expect(await button(page, long).locator('.ending').allInnerTexts()).toEqual([
    expect.stringMatching(/USER#0001$/),
  ]);
});

test('a file is previewed before it is imported, and an export keeps every type', async () => {
  await site.table('files', keyed('all', EVERY_TYPE));
  await open('#/tables/files/transfer');
  const scanned = { Items: [keyed('a')], LastEvaluatedKey: keyed('a') };
  await chooseFile(page, 'page.json', JSON.stringify(scanned));
  await field(page, 'Replace items that have the same key').check();
  expect(await button(page, 'Import 1 item').isDisabled()).toBe(true);
  await field(page, 'Import this part of the table').check();
  await button(page, 'Import 1 item').click({ trial: true });
  await chooseFile(page, 'results.csv', 'pk,tags\na,"[{""N"":""1700000000123456789""}]"\n');
  await button(page, 'Read them as DynamoDB JSON').click();
  await page.getByRole('row', { name: 'a [1700000000123456789]' }).waitFor();
  await chooseFile(page, 'ships.csv', 'pk;zip;tons\na;00123;1,5\nb;90210;n/a\nc;1;3\n;1;4\n');
  await button(page, 'Read it as numbers').click();
  await sees(page, '2 rows cannot be imported');
  await page.getByRole('row', { name: 'a 00123 1.5' }).waitFor();
  await isAccessible();
  expect(await button(page, 'Import 2 items').isDisabled()).toBe(true);
  await field(page, 'Skip the bad rows').check();
  expect(await button(page, 'Import 2 items').isDisabled()).toBe(true);
  await field(page, 'Replace items that have the same key').check();
  await button(page, 'Import 2 items').click();
  await sees(page, 'Imported 2 items');

  const [download] = await Promise.all([
    page.waitForEvent('download'),
    button(page, 'Download').click(),
  ]);
  const lines = (await readFile(await download.path(), 'utf8')).trimEnd().split('\n');
  expect(lines).toHaveLength(3);
  const items = lines.map((line) => (JSON.parse(line) as { Item: Wire }).Item);
  expect(items).toContainEqual(keyed('all', EVERY_TYPE));
  expect(items).toContainEqual(keyed('a', { zip: { S: '00123' }, tons: { N: '1.5' } }));

  // A CSV file has its header from a first scan. A new attribute appears after each page.
  let pages = 0;
  await page.route(API, async (route) => {
    if (!isCallOf('Scan', route)) return route.continue();
    const response = await route.fetch();
    const Item = keyed('d', { [`fresh${++pages}`]: { N: '1' } });
    await site.call('PutItem', { TableName: 'files', Item });
    return route.fulfill({ response });
  });
  await field(page, 'Format').selectOption('csv');
  await button(page, 'Download').click();
  await sees(page, /The attribute fresh\d+ appeared during the export/);
});

test('a table is restored from a backup and to a time', async () => {
  await site.table('kept', keyed('early'));
  await open('#/tables/kept/backups', { timezoneId: 'Asia/Kolkata' });
  await button(page, 'Turn on point-in-time recovery').click();
  await confirm(page, 'Turn on');
  await button(page, 'Create backup').click();
  await field(page, 'Backup name').fill('nightly');
  await confirm(page, 'Create');
  await sees(page, 'Available');
  await sees(page, 'Restorable from');
  await isAccessible();

  const span = async () => {
    type Recovery = { EarliestRestorableDateTime?: number; LatestRestorableDateTime?: number };
    type Output = { ContinuousBackupsDescription: { PointInTimeRecoveryDescription: Recovery } };
    const output = await site.call<Output>('DescribeContinuousBackups', { TableName: 'kept' });
    const recovery = output.ContinuousBackupsDescription.PointInTimeRecoveryDescription;
    return [
      recovery.EarliestRestorableDateTime ?? 0,
      recovery.LatestRestorableDateTime ?? 0,
    ] as const;
  };
  let second = 0;
  await until('a whole second can be restored', async () => {
    const [from, to] = await span();
    second = Math.ceil(from);
    return from > 0 && to > second;
  });
  await site.call('PutItem', { TableName: 'kept', Item: keyed('late') });
  await button(page, 'Restore to a time').click();
  await page.getByRole('radio', { name: 'Earlier time' }).check();
  const local = new Date((second + 5.5 * 3600) * 1000).toISOString().slice(0, 19);
  // The browser leaves out seconds that are zero.
  await page.getByLabel(/^Time in/).fill(local.replace(/:00$/, ''));
  await confirm(page, 'Restore');
  await button(page, 'early').waitFor();
  expect(await site.item('kept-restored', 'late')).toBeUndefined();

  await tab.go('#/backups');
  await button(page, 'Restore nightly').click();
  await field(page, 'Name of the new table').fill('kept-copy');
  await confirm(page, 'Restore');
  await button(page, 'early').waitFor();
  await tab.go('#/backups');
  await button(page, 'Delete nightly').click();
  await confirm(page, 'Delete backup');
  await sees(page, 'There are no backups yet');

  const whole = ['backup', 'create', '--name', 'whole', '--endpoint', site.origin];
  expect(await new FlotillaProcess(whole).finished).toMatchObject({ code: 0 });
  await tab.go('#/tables/kept/backups');
  await sees(page.getByRole('row', { name: 'whole' }), /1 of \d+ tables/);
  expect(await button(page, 'Restore whole').count()).toBe(1);
  expect(await button(page, 'Delete whole').count()).toBe(0);
});

test('a scheduled backup is not offered for deletion, even if the cluster has one table', async () => {
  const small = await Site.start();
  onTestFinished(async () => void (await small.cluster.stop()));
  await small.table('only');
  const schedule = ['backup', 'schedule', '--every', '24h', '--keep', '7'];
  const { finished } = new FlotillaProcess([...schedule, '--endpoint', small.origin]);
  expect(await finished).toMatchObject({ code: 0 });
  await small.call('CreateBackup', { TableName: 'only', BackupName: 'single' });
  await until('both backups are complete', async () => {
    type Output = { BackupSummaries: { BackupStatus: string }[] };
    const { BackupSummaries } = await small.call<Output>('ListBackups', {});
    return BackupSummaries.filter((one) => one.BackupStatus === 'AVAILABLE').length === 2;
  });
  await open('#/tables/only/backups', {}, small.origin);
  await button(page, 'Delete single').waitFor();
  expect(await button(page, 'Restore scheduled').count()).toBe(1);
  expect(await button(page, 'Delete scheduled').count()).toBe(0);
  await sees(page, 'flotilla backup delete');
});

test('a vector index is created, and finds the items that are similar to one', async () => {
  const shaped = (pk: string, x: number) =>
    keyed(pk, { shape: { L: [{ N: `${x}` }, { N: '0' }] } });
  await site.table('shapes', shaped('small', 1), shaped('large', 9), shaped('medium', 4));
  await open('#/tables/shapes/indexes');
  await button(page, 'Create vector index').click();
  await field(page, 'Index name').fill('by-shape');
  await field(page, 'Vector attribute').fill('shape');
  await field(page, 'Dimensions').fill('2');
  await field(page, 'Distance').selectOption('EUCLIDEAN');
  await button(page, 'Add filter attribute').click();
  await field(page, 'Filter attribute 1').fill('color');
  await isAccessible();
  await confirm(page, 'Create');
  await sees(page.getByRole('row', { name: 'by-shape' }), 'Active');
  await goTo('Items');
  await edit('small');
  await button(page, 'Find similar').click();
  const similar = dialog(page, 'Similar items');
  await sees(similar, 'large');
  expect(await similar.getByRole('cell').allTextContents()).toEqual([
    'small',
    '0',
    'medium',
    '3',
    'large',
    '8',
  ]);
  await isAccessible();
  await similar.getByRole('link', { name: 'large' }).click();
  await sees(editorOf(page), 'large');
  await tab.go('#/tables/shapes/indexes');
  await button(page, 'Delete by-shape').click();
  await confirm(page, 'Delete index');
  await sees(page, 'This table has no indexes');
});

describe('with --auth', () => {
  beforeAll(async () => {
    await site.table('guarded', keyed('a'));
    await site.protect('--console-hosts', INSECURE_HOST);
  });

  test('a read-only key signs in over plain HTTP, cannot write, and ends when revoked', async () => {
    const created = await site.asRoot(
      'keys',
      'create',
      'viewer',
      '--policy',
      'read-only',
      '--json',
    );
    const key = JSON.parse(created) as { accessKeyId: string; secretAccessKey: string };
    await open('#/tables/guarded', {}, `http://${INSECURE_HOST}:${site.port}`);
    expect(await page.evaluate(() => isSecureContext)).toBe(false);
    const sent: unknown[] = [];
    page.on('request', (one) => sent.push(one.url(), one.headers(), one.postData()));
    const signIn = async (id: string, secret: string) => {
      await field(page, 'Access key ID').fill(id);
      await field(page, 'Secret access key').fill(secret);
      await page.keyboard.press('Enter');
    };
    await signIn('UNKNOWN', key.secretAccessKey);
    await sees(page, 'This access key is unknown');
    await signIn(key.accessKeyId, 'wrong');
    await sees(page, 'The secret does not belong to this access key');
    await isAccessible();
    await signIn(key.accessKeyId, key.secretAccessKey);
    await button(page, 'a').waitFor();
    await page.reload();
    await edit('a');
    await write(page, '{"pk": "a", "n": 1}');
    await button(page, 'Save').click();
    await sees(page, 'Your access key does not allow this');
    await sees(page, 'dynamodb:UpdateItem');
    await button(page, 'Cancel').click();
    await confirm(page, 'Discard');
    const stored = await page.evaluate(() => JSON.stringify([localStorage, sessionStorage]));
    expect(stored + page.url() + JSON.stringify(sent)).not.toContain(key.secretAccessKey);

    await button(page, 'Sign out').click();
    await sees(page, 'Sign in to Flotilla');
    expect(await page.evaluate(() => sessionStorage.length)).toBe(0);
    await signIn(key.accessKeyId, key.secretAccessKey);
    await button(page, 'a').waitFor();
    await site.asRoot('keys', 'revoke', 'viewer');
    await page.reload();
    await sees(page, 'its access key was revoked');
  });
});
