import type { KeyChoice } from '../../../src/server/http/portable.ts';
import { recall, remember } from '../store.ts';

/** The key of `flotilla dev --separate-keys` whose cluster this tab shows. Undefined: the main cluster. */
export function chosenKey(): KeyChoice | undefined {
  return recall('sessionStorage', 'key') as KeyChoice | undefined;
}

/** Loads the page again, so that nothing of the other cluster stays on it. */
export function chooseKey(choice: KeyChoice | undefined): void {
  remember('sessionStorage', 'key', choice);
  location.reload();
}
