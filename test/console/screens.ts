// Steps in the data screens that the tests and the screenshots share.
import type { Locator, Page } from 'playwright-core';

export function button(within: Page | Locator, name: string): Locator {
  return within.getByRole('button', { name, exact: true });
}

export function field(within: Page | Locator, label: string): Locator {
  return within.getByLabel(label, { exact: true });
}

export function dialog(page: Page, name: string | RegExp): Locator {
  return page.getByRole('dialog', { name });
}

/** Waits until a text is shown. */
export function sees(within: Page | Locator, text: string | RegExp): Promise<void> {
  return within.getByText(text).filter({ visible: true }).first().waitFor();
}

export function editorOf(page: Page): Locator {
  return page.locator('.cm-content');
}

/** Replaces the text of the code editor. */
export async function write(page: Page, text: string): Promise<void> {
  await editorOf(page).press('ControlOrMeta+a');
  await page.keyboard.insertText(text);
}

/** Clicks the button of the dialog that is on top, and waits until that dialog has closed. */
export async function confirm(page: Page, name: string): Promise<void> {
  const action = button(page.getByRole('dialog').last(), name);
  const element = await action.elementHandle();
  await action.click();
  await page.waitForFunction((one) => !one?.isConnected, element);
}

export function chooseFile(page: Page, name: string, content: string | Buffer): Promise<void> {
  const file = { name, mimeType: 'application/octet-stream', buffer: Buffer.from(content) };
  return field(page, 'File to import').setInputFiles(file);
}
