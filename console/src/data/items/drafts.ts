// An editor can close without asking: by the browser's Back button, or because the session has expired. Its unsaved text then stays
// here, in memory, until the item is opened again.
import { session } from '../../api/index.ts';
import type { Notation } from '../values/text.ts';
import type { Item } from '../values/wire.ts';

export interface Draft {
  /** The item that the text was made from. A save still notices each change since then. */
  readonly loaded: Item;
  readonly notation: Notation;
  readonly text: string;
}

/** By the name of the table and the key of the item. */
export const drafts = new Map<string, Draft>();

addEventListener('beforeunload', (event) => {
  if (drafts.size > 0) event.preventDefault();
});

session.subscribe(() => {
  const { signer, ended } = session.value;
  const hasSignedOut = !signer && ended === undefined;
  if (hasSignedOut) drafts.clear();
});
