import { formatCount } from '../../format.ts';
import { Table } from '../../ui/index.ts';
import { previewOf } from './preview.ts';
import { type AttributeValue, changedNames, type Item } from './wire.ts';

const CHANGES_SHOWN_MAX = 50;

export function ValueCell({ value }: { value: AttributeValue | undefined }) {
  if (!value) return null;
  const text = previewOf(value);
  return (
    <span class={`value value-${value.type}`} title={text}>
      {text}
    </span>
  );
}

/** The attributes in which two versions of an item differ. */
export function Changes(props: { before: Item; after: Item; headers: readonly [string, string] }) {
  const { before, after, headers } = props;
  const names = changedNames(before, after);
  const version = (header: string, item: Item) => ({
    header,
    cell: (name: string) => (
      <span class="wrap">
        {item.has(name) ? <ValueCell value={item.get(name)} /> : <span class="muted">absent</span>}
      </span>
    ),
  });
  return (
    <div class="framed changes">
      <Table
        label="Changed attributes"
        rows={names.slice(0, CHANGES_SHOWN_MAX)}
        rowKey={(name) => name}
        columns={[
          { header: 'Attribute', cell: (name) => <span class="wrap">{name}</span> },
          version(headers[0], before),
          version(headers[1], after),
        ]}
      />
      {names.length > CHANGES_SHOWN_MAX && (
        <p class="card-foot muted">And {formatCount(names.length - CHANGES_SHOWN_MAX)} more.</p>
      )}
    </div>
  );
}
