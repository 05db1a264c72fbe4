import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { MAX_ITEM_BYTES, sizeOfItem } from '../../../../src/state/item/index.ts';
import { isTransient } from '../../../../src/tools/client/portable.ts';
import { dynamodb, hasCode, newInvocationId } from '../../api/index.ts';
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
import { getItem } from '../calls.ts';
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
import { drafts } from './drafts.ts';
import { FindSimilar } from './similar.tsx';
import { createRequest, deleteRequest, updateRequest } from './writes.ts';

const NOTATIONS = [
  ['plain', 'Plain JSON'],
  ['typed', 'DynamoDB JSON'],
] as const;

export function ItemEditor(props: {
  table: TableDescription;
  initial: Item;
  isStored: boolean;
  draftName: string;
  onWritten(key: Item, item: Item | undefined): void;
  onClose(): void;
}) {
  const { table, isStored, draftName } = props;
  const place = { table: table.TableName, keyNames: keyNamesOf(table) };
  const [restored] = useState(() => drafts.get(draftName));
  const [loaded, setLoaded] = useState(restored?.loaded ?? props.initial);
  const [notation, setNotation] = useState<Notation>(
    () =>
      restored?.notation ?? (recall('localStorage', 'notation') === 'typed' ? 'typed' : 'plain'),
  );
  const textOf = (one: Item, as: Notation) =>
    itemText(new Map([...picked(one, place.keyNames), ...one]), as);
  const loadedText = useMemo(() => textOf(loaded, notation), [loaded, notation]);
  const [text, setText] = useState(restored?.text ?? loadedText);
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
  const isOpen = useRef(true);
  /** It stays while the outcome of a write is unknown, so that another attempt gets the response of the first. */
  const invocationId = useRef(newInvocationId());
  useLayoutEffect(() => {
    if (isDirty) drafts.set(draftName, { loaded, notation, text });
    else drafts.delete(draftName);
  }, [loaded, notation, text]);
  useLayoutEffect(
    () => () => {
      isOpen.current = false;
      if (drafts.has(draftName))
        toast('Your changes are not saved. Open the item again to continue', 'info');
    },
    [],
  );
  /** A response may come late, when another editor is open. */
  const close = () => {
    if (isOpen.current || drafts.get(draftName)?.text === text) drafts.delete(draftName);
    if (isOpen.current) props.onClose();
  };

  /** Resolves after the write or after a conflict, and closes the editor in the first case. */
  const write = async ({ operation, input }: Request, key: Item, done: string) => {
    try {
      const { Attributes } = await dynamodb<{ Attributes?: WireItem }>(operation, input, {
        invocationId: invocationId.current,
      });
      const stored = operation === 'PutItem' ? key : Attributes && fromWire(Attributes);
      props.onWritten(key, stored);
      toast(done);
      close();
    } catch (error) {
      if (!isTransient(error)) invocationId.current = newInvocationId();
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
  const remove = async (signal: AbortSignal) => {
    // A condition can name only the attributes that were loaded, and would miss one that was added since.
    const current = await getItem(place.table, keyOf(loaded), signal);
    if (current && changedNames(loaded, current).length > 0) setConflict({ current });
    else await write(deleteRequest(place, loaded), loaded, 'Deleted the item');
  };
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
  const leave = () => (isDirty ? setAsking('discard') : close());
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
        {isStored && <FindSimilar table={table} item={loaded} />}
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
        {restored && isDirty && !conflict && (
          <Notice>These are your unsaved changes from before.</Notice>
        )}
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
          isLocked={save.isBusy}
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
          onConfirm={remove}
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
          onConfirm={async () => close()}
          onClose={() => setAsking(undefined)}
        >
          <p>
            {save.isBusy
              ? 'The save is in progress, and may still take effect.'
              : 'They have not been saved.'}
          </p>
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
