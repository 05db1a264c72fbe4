// The console of a real node in Chromium, with the made-up status of 512 nodes.
import { expect, onTestFinished, test } from 'vitest';
import { startCluster } from '../../src/index.ts';
import { largeMap, MadeUpNodes } from '../support/large-cluster.ts';
import { axeViolations, launchBrowser, openConsole } from './browser.ts';

test('the console shows the trouble of 512 nodes first, and leads to each node and shard', async () => {
  const nodes = new MadeUpNodes(await largeMap(), ({ name }) => /^h20\b|^h7\.[23]$/.test(name));
  const cluster = await startCluster({ nodes: 1 });
  onTestFinished(() => cluster.stop());
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const tab = await openConsole(browser, cluster.endpoints[0] as string, '#/tables');
  const { page } = tab;
  await page.route('**/_flotilla/status?*', async (route) => {
    const query = Object.fromEntries(new URL(route.request().url()).searchParams);
    const { table, hashStart, hashEnd, brief } = query;
    await route.fulfill({
      json: await nodes.status({ table, hashStart, hashEnd, brief: brief ? true : undefined }),
    });
  });
  await tab.go('#/cluster');
  const hosts = page.getByRole('table', { name: 'Hosts' });
  await hosts.waitFor();
  expect((await hosts.getByRole('link').allTextContents()).slice(0, 3)).toEqual([
    'h7',
    'h20',
    'h1',
  ]);
  await page.getByText('h7.2, h7.3 and h20 do not respond').waitFor();
  expect(await page.locator('*').count()).toBeLessThan(2_000);
  expect(await axeViolations(page)).toEqual([]);
  await hosts.getByRole('link', { name: 'h7', exact: true }).click();
  await page.getByRole('button', { name: 'Drain h7.16' }).waitFor();

  await tab.go('#/cluster/shards');
  const hot = page.getByRole('button', { name: /up to 900/ }).first();
  await hot.waitFor();
  await hot.click();
  await page.getByRole('button', { name: /^Shard 997 in group/ }).click();
  await page.getByRole('heading', { name: 'Shard 997' }).waitFor();
  await tab.close();
});
