// Debian's Chromium for the tests of the console. CHROMIUM names another program.
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { AxeResults } from 'axe-core';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';

/** This name leads to the loopback address, but a page from it is no secure context. */
export const INSECURE_HOST = 'console.test';
/** Only a broken test waits so long. */
const WAIT_MS = 60_000;
/** The full browser renders its own toolbars for every context, also in headless mode. */
const HEADLESS_SHELL = '/usr/bin/chromium-headless-shell';
const DEFAULT_PROGRAM = existsSync(HEADLESS_SHELL) ? HEADLESS_SHELL : '/usr/bin/chromium';
const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: process.env['CHROMIUM'] ?? DEFAULT_PROGRAM,
    args: [
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-domain-reliability',
      '--disable-breakpad',
      '--disable-sync',
      '--disable-gpu',
      '--no-pings',
      '--no-proxy-server',
      // No other name resolves, so that the browser cannot reach another host by itself.
      `--host-resolver-rules=MAP ${INSECURE_HOST} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1`,
    ],
  });
}

export interface Tab {
  readonly page: Page;
  /** Goes to a route such as `#/tables`, without loading the page again. */
  go(route: string): Promise<void>;
  /** Throws if the page had an uncaught error, violated its content security policy, or sent a request to another origin. */
  close(): Promise<void>;
}

/** Opens the console of the node at `origin`, in a context with its own storage. */
export async function openConsole(
  browser: Browser,
  origin: string,
  route = '',
  options: BrowserContextOptions = {},
): Promise<Tab> {
  const context = await browser.newContext({
    viewport: { width: 1280, height: 800 },
    reducedMotion: 'reduce',
    ...options,
  });
  context.setDefaultTimeout(WAIT_MS);
  const page = await context.newPage();
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(`uncaught: ${error.stack ?? error.message}`));
  page.on('console', (message) => {
    if (/Content.Security.Policy/i.test(message.text())) problems.push(message.text());
  });
  context.on('request', (request) => {
    const url = new URL(request.url());
    if (url.protocol !== 'data:' && url.origin !== origin) problems.push(`requested ${url}`);
  });
  await page.goto(`${origin}/_flotilla/console/${route}`);
  return {
    page,
    async go(to) {
      await page.goto(`${origin}/_flotilla/console/${to}`);
    },
    async close() {
      await context.close();
      if (problems.length > 0) throw new Error(problems.join('\n'));
    },
  };
}

/** The violations that axe finds in what the page shows now, one line for each element. */
export async function axeViolations(page: Page): Promise<string[]> {
  // The debugger's evaluation is not subject to the content security policy, as a script element would be.
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(`${AXE};0`);
  const violations = await page.evaluate<AxeResults['violations']>(
    "axe.run({ resultTypes: ['violations'], preload: false }).then((all) => all.violations)",
  );
  return violations.flatMap(({ id, nodes }) =>
    nodes.map(({ html, failureSummary }) => `${id}: ${html.slice(0, 200)}: ${failureSummary}`),
  );
}
