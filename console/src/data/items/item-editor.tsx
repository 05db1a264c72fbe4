import { useEffect, useMemo, useState } from 'preact/hooks';
import { MAX_ITEM_BYTES, sizeOfItem } from '../../../../src/item/index.ts';
import { dynamodb, hasCode } from '../../api/index.ts';
import { formatBytes } from '../../format.ts';
import { recall, remember } from '../../store.ts';
import {
  Button,
  ConfirmDialog,
  Dialog,
  ErrorNotice,
  Notice,
  Segmented,
  toast,
  useAction,
} from '../../ui/index.ts';
import { CodeButton } from '../code/code-button.tsx';
import type { Request } from '../code/snippets.ts';
import { Editor } from '../editor/editor.tsx';
import { keyNamesOf, keyRulesOf, type TableDescription } from '../tables/description.ts';
import { itemText, type Notation, parseItem } from '../values/text.ts';
import { Changes } from '../values/value-cell.tsx';
import {
  changedNames,
  fromWire,
  type Item,
  picked,
  toWire,
  type WireItem,
} from '../values/wire.ts';
import { createRequest, deleteRequest, updateRequest } from './writes.ts';

const NOTATIONS = [
  ['plain', 'Plain JSON'],
  ['typed', 'DynamoDB JSON'],
] as const;

export function ItemEditor(props: {
  table: TableDescription;
  initial: Item;
  isStored: boolean;
  onWritten(key: Item, item: Item | undefined): void;
  onClose(): void;
}) {
  const { table, isStored, onClose } = props;
  const place = { table: table.TableName, keyNames: keyNamesOf(table) };
  const [loaded, setLoaded] = useState(props.initial);
  const [notation, setNotation] = useState<Notation>(() =>
    recall('localStorage', 'notation') === 'typed' ? 'typed' : 'plain',
  );
  const textOf = (one: Item, as: Notation) =>
    itemText(new Map([...picked(one, place.keyNames), ...one]), as);
  const loadedText = useMemo(() => textOf(loaded, notation), [loaded, notation]);
  const [text, setText] = useState(loadedText);
  const { item, problem } = useMemo(
    () => parseItem(text, notation, keyRulesOf(table)),
    [text, notation],
  );
  /** The write has met another item than the loaded one, or none. */
  const [conflict, setConflict] = useState<{ current: Item | undefined }>();
  const [asking, setAsking] = useState<'delete' | 'discard'>();
  const isDirty = text !== loadedText;
  const keyOf = (one: Item) => picked(one, place.keyNames);
  const isCopy = isStored && !!item && changedNames(keyOf(loaded), keyOf(item)).length > 0;
  useWarningBeforeUnload(isDirty);

  /** Resolves after the write or after a conflict, and closes the editor in the first case. */
  const write = async ({ operation, input }: Request, key: Item, done: string) => {
    try {
      const { Attributes } = await dynamodb<{ Attributes?: WireItem }>(operation, input);
      const stored = operation === 'PutItem' ? key : Attributes && fromWire(Attributes);
      props.onWritten(key, stored);
      toast(done);
      onClose();
    } catch (error) {
      if (!hasCode(error, 'ConditionalCheckFailedException')) throw error;
      if (operation === 'PutItem') throw new Error('An item with this key already exists.');
      const current = error.body['Item'] as WireItem | undefined;
      setConflict({ current: current && fromWire(current) });
    }
  };
  const save = useAction((accepted?: typeof conflict) => {
    if (!item) return undefined;
    if (!isStored || isCopy || (accepted && !accepted.current))
      return write(createRequest(place, item), item, 'Created the item');
    return write(updateRequest(place, loaded, item, accepted?.current), item, 'Saved the item');
  });
  const convert = (to: Notation) => {
    setText(textOf(item ?? loaded, to));
    setNotation(to);
    remember('localStorage', 'notation', to);
  };
  const adopt = (current: Item) => {
    setLoaded(current);
    setText(textOf(current, notation));
    setConflict(undefined);
  };
  const leave = () => (isDirty ? setAsking('discard') : onClose());
  const asPut = () => ({
    operation: 'PutItem',
    input: { TableName: place.table, Item: toWire(item ?? loaded) },
  });

  const footer = (
    <>
      <div class="row start">
        {isStored && (
          <Button icon="trash" onClick={() => setAsking('delete')}>
            Delete
          </Button>
        )}
        <CodeButton disabled={!item} request={asPut} />
      </div>
      <Button onClick={leave}>Cancel</Button>
      <Button type="submit" variant="primary" disabled={!item} busy={save.isBusy}>
        {isCopy ? 'Save as new item' : isStored ? 'Save' : 'Create'}
      </Button>
    </>
  );
  const current = conflict?.current;
  return (
    <>
      <Dialog
        title={isStored ? 'Edit item' : 'Create item'}
        wide
        footer={footer}
        onSubmit={() => save.run()}
        onClose={leave}
      >
        <ErrorNotice error={save.error} />
        {conflict && (
          <Notice
            tone="warning"
            title={`This item was ${current ? 'changed' : 'deleted'} after you opened it`}
            actions={
              <>
                {current && (
                  <Button small onClick={() => adopt(current)}>
                    Load the current item
                  </Button>
                )}
                <Button small disabled={!item} onClick={() => save.run(conflict)}>
                  {current ? 'Save my changes over it' : 'Create it again'}
                </Button>
              </>
            }
          >
            Nothing was written.{current && ' Saving replaces only the attributes that you edited.'}
          </Notice>
        )}
        {current && <Changes before={loaded} after={current} headers={['When opened', 'Now']} />}
        <div class="row spread">
          {/* A text with an error has no form in the other notation. */}
          <fieldset disabled={isDirty && !item}>
            <Segmented label="Notation" options={NOTATIONS} value={notation} onChange={convert} />
          </fieldset>
          {item && (
            <span class="field-hint">
              {formatBytes(sizeOfItem(item))} of {formatBytes(MAX_ITEM_BYTES)}
            </span>
          )}
        </div>
        <Editor
          label="Item"
          language="json"
          autofocus
          value={text}
          onChange={setText}
          onSubmit={() => save.run()}
        />
        <p class={problem && isDirty ? 'field-error' : 'field-hint'} role="status">
          {problem ?? hintOf(notation, isCopy)}
        </p>
      </Dialog>
      {asking === 'delete' && (
        <ConfirmDialog
          title="Delete this item?"
          action="Delete item"
          danger
          onConfirm={() => write(deleteRequest(place, loaded), loaded, 'Deleted the item')}
          onClose={() => setAsking(undefined)}
        >
          <p>The item is removed from the table and its indexes.</p>
        </ConfirmDialog>
      )}
      {asking === 'discard' && (
        <ConfirmDialog
          title="Discard your changes?"
          action="Discard"
          danger
          onConfirm={async () => onClose()}
          onClose={() => setAsking(undefined)}
        >
          <p>They have not been saved.</p>
        </ConfirmDialog>
      )}
    </>
  );
}

function hintOf(notation: Notation, isCopy: boolean): string {
  if (isCopy) return 'The key has changed, so this becomes a new item. The original stays.';
  return notation === 'plain'
    ? 'Numbers keep all their digits. Write a set as {"$set": [1, 2]}, and bytes as {"$binary": "Base64"}.'
    : 'Each value names its type, as in {"S": "text"} and {"N": "1.5"}.';
}

function useWarningBeforeUnload(isNeeded: boolean): void {
  useEffect(() => {
    const warn = (event: Event) => isNeeded && event.preventDefault();
    addEventListener('beforeunload', warn);
    return () => removeEventListener('beforeunload', warn);
  }, [isNeeded]);
}
