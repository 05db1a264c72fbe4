import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { expect, onTestFinished, test } from 'vitest';
import { FlotillaProcess, freePorts, until } from '../process/processes.ts';
import { definitionOf } from '../tools/triggers/scene.ts';
import { axeViolations, launchBrowser, openConsole } from './browser.ts';
import { field, sees } from './screens.ts';

const MARKUP = '<b>&key=x';

test('with --separate-keys, the console shows the tables of the chosen key', async () => {
  const [port = 0] = await freePorts(1);
  const flags = ['--memory', '--nodes', '1', '--separate-keys', '2', '--console-port', '0'];
  const dev = new FlotillaProcess(['dev', '--port', `${port}`, ...flags]);
  const browser = await launchBrowser();
  onTestFinished(async () => void (await Promise.all([dev.end('SIGTERM'), browser.close()])));
  await until('dev is ready', () => dev.stdout.includes('Ctrl-C'));
  for (const [accessKeyId, table] of Object.entries({ any: 'of-main', [MARKUP]: 'of-key' })) {
    const credentials = { accessKeyId, secretAccessKey: 'any' };
    const endpoint = `http://127.0.0.1:${port}`;
    const client = new DynamoDB({ endpoint, region: 'eu-west-1', credentials });
    await client.createTable(definitionOf(table)).finally(() => client.destroy());
  }
  const origin = /Open the console: (http:\S+?)\/_flotilla/.exec(dev.stdout)?.[1] ?? '';
  const tab = await openConsole(browser, origin, '#/tables');
  await sees(tab.page, 'of-main');
  await field(tab.page, 'Tables of the key').selectOption(`${MARKUP} in eu-west-1`);
  await sees(tab.page, 'of-key');
  await field(tab.page, 'Tables of the key').waitFor();
  expect(await tab.page.getByText('of-main').count()).toBe(0);
  expect(await axeViolations(tab.page)).toEqual([]);
  await tab.close();
});
