// `npm run screenshots -- [DIRECTORY] [PATTERN]`: every screen of the console on a fresh `flotilla dev`, wide and narrow, light and dark.
// The files named sheet-… show them side by side. The pictures of the manual are two of these files, taken with the font Inter
// (Debian's fonts-inter) and reduced to fewer colors:
//   pngquant --force --strip --nofs --output docs/console.png 128 screenshots/single-table-wide-light.png
//   pngquant --force --strip --nofs --output docs/failover.png 128 screenshots/failover-wide-light.png
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { DevState } from '../../src/server/http/index.ts';
import { call, FlotillaProcess, freePorts, until } from '../process/processes.ts';
import { launchBrowser, openConsole, type Tab } from './browser.ts';
import { button, chooseFile, confirm, editorOf, field, sees, write } from './screens.ts';

const [directory = 'screenshots', pattern = ''] = process.argv.slice(2);
const WIDTHS = { wide: 1280, narrow: 390 };
const HEIGHT = 800;
/** The chart and the notice below the groups must fit. */
const FAILOVER_HEIGHT = 850;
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

const TENANTS = ['3f2a9c1e-7b4d-4e8a-9c55-0d1e2f3a4b5c', 'b81d04e7-52c9-4f36-a7e0-96c4d1f8e203'];
const USERS = ['Ada', 'Bruno', 'Chiara', 'Dmitri', 'Emeka'];
/** The chart of the sample load has room for a minute. */
const LOAD_SECONDS = { beforeKill: 25, inAll: 50 };

const taken = new Map<string, Buffer[]>();
const [consolePort = 0, port = 0] = await freePorts(8);
const origin = `http://127.0.0.1:${consolePort}`;
const browser = await launchBrowser();
try {
  await mkdir(directory, { recursive: true });
  // A pattern that is exactly the name of one of the manual's pictures skips the other clusters.
  if (!['single-table', 'failover'].includes(pattern)) {
    await onFreshCluster(itemScreens, tableScreens, otherScreens);
  }
  if (pattern !== 'failover') await onFreshCluster(singleTableScreens);
  if (isWanted('failover')) await onFreshCluster(failoverScreen);
  await makeSheets();
} finally {
  await browser.close();
}

async function onFreshCluster(...parts: readonly ((tab: Tab) => Promise<void>)[]): Promise<void> {
  const data = await mkdtemp(join(tmpdir(), 'flotilla-screenshots-'));
  const ports = ['--port', `${port}`, '--console-port', `${consolePort}`];
  const dev = new FlotillaProcess(['dev', '--data', data, ...ports]);
  try {
    await until('the cluster is ready', () => dev.stdout.includes('/_flotilla/console/'));
    const tab = await openConsole(browser, origin);
    for (const part of parts) await part(tab);
    await tab.close();
  } finally {
    await dev.end('SIGINT');
    await rm(data, { recursive: true, force: true });
  }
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

/** Several kinds of items in one table, under long keys that differ only at their ends. */
async function singleTableScreens({ page, go }: Tab): Promise<void> {
  await call(port, 'CreateTable', {
    TableName: 'Shop',
    KeySchema: [
      { AttributeName: 'pk', KeyType: 'HASH' },
      { AttributeName: 'sk', KeyType: 'RANGE' },
    ],
    AttributeDefinitions: ['pk', 'sk'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    BillingMode: 'PAY_PER_REQUEST',
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
  });
  const items = TENANTS.flatMap((tenant) =>
    USERS.flatMap((name, i) => {
      const pk = { S: `TENANT#${tenant}#USER#000${i + 1}` };
      const order = { total: { N: `${19 + 37 * i}.5` }, paid: { BOOL: i % 3 > 0 } };
      return [
        { pk, sk: { S: 'PROFILE' }, name: { S: name }, roles: { SS: ['buyer'] } },
        { pk, sk: { S: `ORDER#2026-03-1${i}` }, ...order },
      ];
    }),
  );
  for (const Item of items) await call(port, 'PutItem', { TableName: 'Shop', Item });
  await go('#/tables/Shop');
  await shoot(page, 'single-table', 'PROFILE');
  await button(page, 'Columns').click();
  await shoot(page, 'single-table-columns', 'Hide all');
  await page.keyboard.press('Escape');
  await page
    .getByRole('button', { name: /^TENANT#/ })
    .first()
    .click();
  await editorOf(page).waitFor();
  await shoot(page, 'single-table-item', 'Edit item');
  await go('#/tables/Shop/stream?from=oldest');
  await shoot(page, 'single-table-stream', 'Insert');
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

/** Kills a node that leads a group of data while the sample load runs. */
async function failoverScreen({ page, go }: Tab): Promise<void> {
  const loadHasRun = (seconds: number) =>
    until(`the load has run for ${seconds} s`, async () => {
      const { load } = (await (await fetch(`${origin}/_flotilla/dev`)).json()) as DevState;
      return (load?.seconds.length ?? 0) >= seconds;
    });
  await go('#/cluster/failover');
  await button(page, 'Start the sample load').click();
  await loadHasRun(LOAD_SECONDS.beforeKill);
  const leader = page.locator('.node-card', { hasText: /Leads .*groups? \d/ }).last();
  await leader.getByRole('button', { name: /^Kill/ }).click();
  await sees(page, 'does not respond');
  await loadHasRun(LOAD_SECONDS.inAll);
  await page.mouse.move(0, 0);
  await shoot(page, 'failover', 'No write was lost', FAILOVER_HEIGHT);
}

function isWanted(name: string): boolean {
  return new RegExp(pattern).test(name);
}

async function shoot(page: Page, name: string, text: string, height = HEIGHT): Promise<void> {
  await sees(page, text);
  if (!isWanted(name)) return;
  await page.locator('.loading').first().waitFor({ state: 'detached' });
  for (const [size, colorScheme] of VARIANTS) {
    await page.setViewportSize({ width: WIDTHS[size], height });
    await page.emulateMedia({ colorScheme });
    await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
    const variant = `${size}-${colorScheme}`;
    const image = await page.screenshot({ path: join(directory, `${name}-${variant}.png`) });
    taken.set(variant, [...(taken.get(variant) ?? []), image]);
  }
  await page.setViewportSize({ width: WIDTHS.wide, height: HEIGHT });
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
