import { useState } from 'preact/hooks';
import { attributeMapText, entryOf } from '../../../../src/state/item/index.ts';
import { vectorIndexIn } from '../../../../src/tools/formats/portable.ts';
import { dynamodb } from '../../api/index.ts';
import { href } from '../../router.ts';
import { Await, Button, type Column, Dialog, SelectField, Table, useLoad } from '../../ui/index.ts';
import { CodeButton } from '../code/code-button.tsx';
import {
  keyNamesOf,
  type TableDescription,
  type VectorIndexDescription,
} from '../tables/description.ts';
import { previewOf } from '../values/preview.ts';
import { fromWire, type Item, picked, toWire, type WireItem } from '../values/wire.ts';

const TOP_K = 10;
/** The number of attributes that are shown besides the key. */
const COLUMNS_MAX = 3;

interface Found {
  readonly item: Item;
  readonly score: number;
}

/** Offers a search for the item's vector, if the item is in a vector index that can be searched. */
export function FindSimilar({ table, item }: { table: TableDescription; item: Item }) {
  const [isOpen, setOpen] = useState(false);
  const indexes = (table.VectorIndexes ?? []).filter(
    (index) => index.IndexStatus === 'ACTIVE' && entryOf(vectorIndexIn(table, index), item),
  );
  const [first] = indexes;
  if (!first) return null;
  return (
    <>
      <Button icon="search" onClick={() => setOpen(true)}>
        Find similar
      </Button>
      {isOpen && (
        <Similar
          table={table}
          item={item}
          indexes={indexes}
          first={first}
          onClose={() => setOpen(false)}
        />
      )}
    </>
  );
}

function Similar(props: {
  table: TableDescription;
  item: Item;
  indexes: readonly VectorIndexDescription[];
  first: VectorIndexDescription;
  onClose(): void;
}) {
  const { table, item, indexes, first, onClose } = props;
  const [name, setName] = useState(first.IndexName);
  const index = indexes.find(({ IndexName }) => IndexName === name) ?? first;
  const input = searchInput(table, index, item);
  const keyNames = keyNamesOf(table);
  const keyText = (one: Item) => attributeMapText(picked(one, keyNames));
  const found = useLoad(
    async (signal) => {
      type Output = { SearchResults: { Item: WireItem; Score: number }[] };
      const { SearchResults } = await dynamodb<Output>('SearchVectors', input, { signal });
      return SearchResults.map(({ Item, Score }) => ({ item: fromWire(Item), score: Score }));
    },
    [index.IndexName],
  );
  const columnOf = (attribute: string, position: number): Column<Found> => ({
    header: attribute,
    cell(row) {
      const value = row.item.get(attribute);
      const text = value && previewOf(value);
      if (position > 0) return text;
      const link = href(['tables', table.TableName, 'items'], { item: keyText(row.item) });
      return <a href={link}>{text}</a>;
    },
  });
  const columnsOf = (rows: readonly Found[]): Column<Found>[] => {
    const names = new Set([...keyNames, ...rows.flatMap((row) => [...row.item.keys()])]);
    return [
      ...[...names].slice(0, keyNames.length + COLUMNS_MAX).map(columnOf),
      {
        header: index.DistanceFunction === 'DOT_PRODUCT' ? 'Dot product' : 'Distance',
        align: 'end',
        cell: ({ score }) => String(score),
      },
    ];
  };
  const footer = <CodeButton request={() => ({ operation: 'SearchVectors', input })} />;
  return (
    <Dialog title="Similar items" wide footer={footer} onClose={onClose}>
      <SelectField
        label="Vector index"
        options={indexes.map(({ IndexName }) => [IndexName, IndexName] as const)}
        value={index.IndexName}
        onChange={setName}
      />
      <Await value={found}>
        {(rows) => (
          <Table
            label="Similar items"
            columns={columnsOf(rows)}
            rows={rows}
            rowKey={(row) => keyText(row.item)}
          />
        )}
      </Await>
    </Dialog>
  );
}

/** An index with a HASH attribute is searched among the items that have the same value of it. */
function searchInput(table: TableDescription, index: VectorIndexDescription, item: Item) {
  const { partition, vector } = vectorIndexIn(table, index);
  const hash = partition[0]?.name;
  const wire = toWire(item);
  return {
    TableName: table.TableName,
    IndexName: index.IndexName,
    SearchVector: (wire[vector.attribute] as { L: unknown }).L,
    TopK: TOP_K,
    ...(hash !== undefined && {
      SearchConditionExpression: '#hash = :hash',
      ExpressionAttributeNames: { '#hash': hash },
      ExpressionAttributeValues: { ':hash': wire[hash] },
    }),
  };
}
