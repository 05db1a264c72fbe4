import { Await, Dialog, EmptyState, useLoad } from '../../ui/index.ts';
import { getItem } from '../calls.ts';
import { keysOf, type TableDescription } from '../tables/description.ts';
import { parseItem } from '../values/text.ts';
import type { AttributeValue, Item } from '../values/wire.ts';
import { drafts } from './drafts.ts';
import { ItemEditor } from './item-editor.tsx';

/** Stands in the URL in place of a key. */
export const NEW_ITEM = 'new';

const BLANK: Readonly<Record<'S' | 'N' | 'B', AttributeValue>> = {
  S: { type: 'S', value: '' },
  N: { type: 'N', value: '0' },
  B: { type: 'B', value: new Uint8Array() },
};

/** Reads the item afresh, since a row may be old or have only the attributes of an index, and opens the editor. */
export function ItemDialog(props: {
  table: TableDescription;
  /** The key in typed JSON, or {@link NEW_ITEM}. */
  keyText: string;
  /** Gets an item with the key, and the item as it is now unless it was deleted. */
  onWritten(key: Item, item: Item | undefined): void;
  onClose(): void;
}) {
  const { keyText, table, onWritten, onClose } = props;
  const shared = { table, onWritten, onClose, draftName: `${table.TableName} ${keyText}` };
  const read = useLoad(
    async (signal) =>
      keyText === NEW_ITEM ? {} : { item: await getItem(table.TableName, keyIn(keyText), signal) },
    [keyText],
  );
  if (keyText === NEW_ITEM) {
    const blank = new Map(keysOf(table).map(({ name, type }) => [name, BLANK[type]]));
    return <ItemEditor {...shared} initial={blank} isStored={false} />;
  }
  const initial = read.data && (read.data.item ?? drafts.get(shared.draftName)?.loaded);
  if (initial) return <ItemEditor {...shared} initial={initial} isStored />;
  return (
    <Dialog title="Item" wide onClose={onClose}>
      <div class="editor-json">
        <Await value={read}>
          {() => (
            <EmptyState icon="search" title="There is no such item">
              It may have been deleted, or it may have expired.
            </EmptyState>
          )}
        </Await>
      </div>
    </Dialog>
  );
}

function keyIn(text: string): Item {
  const key = parseItem(text, 'typed', []).item;
  if (!key) throw new Error('The URL does not have a valid key.');
  return key;
}
