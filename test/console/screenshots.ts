// `npm run screenshots -- [DIRECTORY] [PATTERN]`: every screen of the console on a fresh `flotilla dev`, wide and narrow, light and dark.
// The files named sheet-… show them side by side. docs/console.png is a copy of query-wide-light.png.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { call, FlotillaProcess, freePorts, until } from '../process/processes.ts';
import { launchBrowser, openConsole, type Tab } from './browser.ts';
import { button, chooseFile, confirm, editorOf, field, sees, write } from './screens.ts';

const [directory = 'screenshots', pattern = ''] = process.argv.slice(2);
const SIZES = { wide: { width: 1280, height: 800 }, narrow: { width: 390, height: 800 } };
const VARIANTS = [
  ['wide', 'light'],
  ['wide', 'dark'],
  ['narrow', 'dark'],
  ['narrow', 'light'],
] as const;
const SHEETS = { wide: { columns: 2, count: 6 }, narrow: { columns: 5, count: 10 } };
const CSV = `ship,departed,port,tons,arrived
Ibis,2026-01-04,Bergen,1210.5,true
Ibis,2026-02-11,Halifax,980,false
Jaeger,,Busan,402,true
`;

const taken = new Map<string, Buffer[]>();
const data = await mkdtemp(join(tmpdir(), 'flotilla-screenshots-'));
const [consolePort = 0, port = 0] = await freePorts(8);
const ports = ['--port', `${port}`, '--console-port', `${consolePort}`];
const dev = new FlotillaProcess(['dev', '--data', data, ...ports]);
const browser = await launchBrowser();
try {
  await mkdir(directory, { recursive: true });
  await until('the cluster is ready', () => dev.stdout.includes('/_flotilla/console/'));
  const tab = await openConsole(browser, `http://127.0.0.1:${consolePort}`);
  await itemScreens(tab);
  await tableScreens(tab);
  await otherScreens(tab);
  await tab.close();
  await makeSheets();
} finally {
  await browser.close();
  await dev.end('SIGINT');
  await rm(data, { recursive: true, force: true });
}

async function itemScreens({ page, go }: Tab): Promise<void> {
  await shoot(page, 'no-tables', 'There are no tables yet');
  await button(page, 'Create a sample table').click();
  await shoot(page, 'items', 'so far');
  await page.getByRole('radio', { name: 'Query' }).check();
  await field(page.getByRole('group', { name: 'ship' }), 'Value').fill('Borealis');
  await button(page, 'Add filter').click();
  const filter = page.getByRole('group', { name: 'Filter 1' });
  await field(filter, 'Attribute').fill('tons');
  await field(filter, 'Operator').selectOption('>');
  await field(filter, 'Type').selectOption('N');
  await field(filter, 'Value').fill('1000');
  await button(page, 'Run').click();
  await shoot(page, 'query', '30 read');
  await button(page, 'Copy as code').click();
  await shoot(page, 'code', 'aws dynamodb query');
  await page.keyboard.press('Escape');
  await button(page, 'Borealis').first().click();
  await editorOf(page).waitFor();
  await shoot(page, 'item', 'Edit item');
  const Key = JSON.parse(new URLSearchParams(page.url().split('?')[1]).get('item') ?? '');
  const AttributeUpdates = { port: { Value: { S: 'Reykjavík' } } };
  await call(port, 'UpdateItem', { TableName: 'Voyages', Key, AttributeUpdates });
  await button(page, 'Save').click();
  await shoot(page, 'conflict', 'after you opened it');
  await go('#/partiql');
  await write(page, `SELECT * FROM "Voyages" WHERE port = 'Bergen' AND tons > 1500`);
  await button(page, 'Run').click();
  await sees(page, 'Albatross');
  await shoot(page, 'partiql', 'scans the whole table');
}

async function tableScreens({ page, go }: Tab): Promise<void> {
  await go('#/tables/Voyages/indexes');
  await shoot(page, 'indexes', 'Global');
  await button(page, 'Create index').click();
  await shoot(page, 'create-index', 'in the background');
  await go('#/tables/Voyages/stream?from=oldest');
  await shoot(page, 'stream', 'Modify');
  await page.getByText('Modify').click();
  await shoot(page, 'change', 'Old item');
  await go('#/tables/Voyages/transfer');
  await shoot(page, 'transfer', 'Choose a file');
  await chooseFile(page, 'voyages.csv', CSV);
  await shoot(page, 'import', 'Preview of');
  await go('#/tables/Voyages/backups');
  await button(page, 'Turn on point-in-time recovery').click();
  await confirm(page, 'Turn on');
  await button(page, 'Create backup').click();
  await confirm(page, 'Create');
  await shoot(page, 'table-backups', 'Available');
  await go('#/tables/Voyages/settings');
  await shoot(page, 'settings', 'Restorable from');
  await go('#/tables?create=true');
  await button(page, 'Add global index').click();
  await shoot(page, 'create-table', 'Index name');
}

async function otherScreens({ page, go }: Tab): Promise<void> {
  await go('#/tables');
  await shoot(page, 'tables', 'Active');
  await go('#/tables/Missing');
  await shoot(page, 'missing-table', 'no such table');
  await go('#/backups');
  await shoot(page, 'backups', 'Available');
  await go('#/cluster');
  await page.getByRole('heading', { name: 'Cluster', level: 1 }).waitFor();
  await page.locator('.loading').first().waitFor({ state: 'detached' });
  const links = await page.locator('.tabs a').all();
  for (const route of await Promise.all(links.map((link) => link.getAttribute('href')))) {
    await go(route ?? '');
    await page.locator(`.tabs a[href="${route}"][aria-current]`).waitFor();
    await shoot(page, route?.slice(2).replaceAll(/\W+/g, '-') ?? '', 'Cluster');
  }
  await go('#/sign-in');
  await shoot(page, 'sign-in', 'Sign in to Flotilla');
}

async function shoot(page: Page, name: string, text: string): Promise<void> {
  await sees(page, text);
  if (!new RegExp(pattern).test(name)) return;
  await page.locator('.loading').first().waitFor({ state: 'detached' });
  for (const [size, colorScheme] of VARIANTS) {
    await page.setViewportSize(SIZES[size]);
    await page.emulateMedia({ colorScheme });
    await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
    const variant = `${size}-${colorScheme}`;
    const image = await page.screenshot({ path: join(directory, `${name}-${variant}.png`) });
    taken.set(variant, [...(taken.get(variant) ?? []), image]);
  }
  await page.setViewportSize(SIZES.wide);
}

async function makeSheets(): Promise<void> {
  const page = await browser.newPage({ viewport: { width: 2000, height: 400 } });
  for (const [size, colorScheme] of VARIANTS) {
    const { columns, count } = SHEETS[size];
    const images = taken.get(`${size}-${colorScheme}`) ?? [];
    for (let from = 0; from < images.length; from += count) {
      const tags = images
        .slice(from, from + count)
        .map(
          (image) => `<img width="100%" src="data:image/png;base64,${image.toString('base64')}">`,
        );
      const style = `display:grid;grid-template-columns:repeat(${columns},1fr);gap:8px;background:gray`;
      await page.setContent(`<body style="${style}">${tags.join('')}`);
      const path = join(directory, `sheet-${size}-${colorScheme}-${from / count + 1}.png`);
      await page.screenshot({ path, fullPage: true });
    }
  }
}
