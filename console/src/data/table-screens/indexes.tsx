import { useState } from 'preact/hooks';
import { vectorIndexIn } from '../../../../src/tools/formats/portable.ts';
import { dynamodb } from '../../api/index.ts';
import { formatBytes, formatCount } from '../../format.ts';
import { href } from '../../router.ts';
import {
  Button,
  Card,
  type Column,
  ConfirmDialog,
  EmptyState,
  Table,
  toast,
} from '../../ui/index.ts';
import { KeyNames, StatusBadge } from '../tables/badges.tsx';
import { createIndexInput, NEW_INDEX } from '../tables/definition.ts';
import {
  allIndexesOf,
  type IndexDescription,
  isGlobalIndex,
  keysOf,
  type TableProps,
  type VectorIndexDescription,
} from '../tables/description.ts';
import { IndexFields } from './fields.tsx';
import { CreateVectorIndex, DISTANCES } from './vector-index.tsx';

type AnyIndex = IndexDescription | VectorIndexDescription;

export function IndexesTab({ table, reload }: TableProps) {
  const [creating, setCreating] = useState<'global' | 'vector'>();
  const [doomed, setDoomed] = useState<string>();
  const indexes = allIndexesOf(table);
  const { TableName } = table;
  const keys = (partition: boolean) => (index: AnyIndex) => {
    const all =
      'Dimensions' in index
        ? vectorIndexIn(table, index).partition.map((key) => ({ ...key, isPartition: true }))
        : keysOf(table, index.IndexName);
    return <KeyNames keys={all} partition={partition} />;
  };
  const isVector = (name: string | undefined) =>
    table.VectorIndexes?.some(({ IndexName }) => IndexName === name);
  const columns: Column<AnyIndex>[] = [
    {
      header: 'Name',
      cell: ({ IndexName: index }) =>
        isVector(index) ? (
          <strong>{index}</strong>
        ) : (
          <a href={href(['tables', TableName, 'items'], { index })}>
            <strong>{index}</strong>
          </a>
        ),
    },
    {
      header: 'Kind',
      cell: (one) =>
        'Dimensions' in one
          ? vectorText(one)
          : isGlobalIndex(table, one.IndexName)
            ? 'Global'
            : 'Local',
    },
    { header: 'Status', cell: (one) => <StatusBadge status={one.IndexStatus ?? 'ACTIVE'} /> },
    { header: 'Partition key', cell: keys(true) },
    { header: 'Sort key', cell: keys(false) },
    { header: 'Attributes', cell: projectionText },
    { header: 'Items', align: 'end', cell: (one) => formatCount(one.ItemCount) },
    { header: 'Size', align: 'end', cell: (one) => formatBytes(one.IndexSizeBytes) },
    {
      header: 'Actions',
      hideHeader: true,
      align: 'end',
      cell: ({ IndexName: name }) =>
        (isGlobalIndex(table, name) || isVector(name)) && (
          <Button
            variant="quiet"
            small
            icon="trash"
            label={`Delete ${name}`}
            onClick={() => setDoomed(name)}
          />
        ),
    },
  ];
  const remove = async () => {
    const member = isVector(doomed) ? 'VectorIndexUpdates' : 'GlobalSecondaryIndexUpdates';
    await dynamodb('UpdateTable', { TableName, [member]: [{ Delete: { IndexName: doomed } }] });
    toast(`Deleted the index ${doomed}`);
    reload();
  };
  const create = (
    <>
      <Button icon="plus" onClick={() => setCreating('vector')}>
        Create vector index
      </Button>
      <Button icon="plus" onClick={() => setCreating('global')}>
        Create index
      </Button>
    </>
  );
  return (
    <>
      <Card flush title="Indexes" actions={create}>
        {indexes.length === 0 ? (
          <EmptyState icon="search" title="This table has no indexes">
            An index lets you query by other attributes than the key, without a scan.
          </EmptyState>
        ) : (
          <Table label="Indexes" columns={columns} rows={indexes} rowKey={(one) => one.IndexName} />
        )}
      </Card>
      {creating === 'global' && (
        <CreateIndex table={table} reload={reload} onClose={() => setCreating(undefined)} />
      )}
      {creating === 'vector' && (
        <CreateVectorIndex table={table} reload={reload} onClose={() => setCreating(undefined)} />
      )}
      {doomed !== undefined && (
        <ConfirmDialog
          title={`Delete the index ${doomed}?`}
          action="Delete index"
          danger
          onConfirm={remove}
          onClose={() => setDoomed(undefined)}
        >
          <p>Queries of this index will fail. The items of the table stay as they are.</p>
        </ConfirmDialog>
      )}
    </>
  );
}

function CreateIndex({ table, reload, onClose }: TableProps & { onClose(): void }) {
  const [draft, setDraft] = useState(NEW_INDEX);
  const create = async () => {
    await dynamodb('UpdateTable', createIndexInput(table, draft));
    reload();
  };
  return (
    <ConfirmDialog
      title="Create a global index"
      action="Create"
      onConfirm={create}
      onClose={onClose}
    >
      <p class="muted">It is filled in the background, while the table stays in use.</p>
      <IndexFields value={draft} onChange={setDraft} />
    </ConfirmDialog>
  );
}

function vectorText(index: VectorIndexDescription): string {
  const [, distance = index.DistanceFunction] =
    DISTANCES.find(([name]) => name === index.DistanceFunction) ?? [];
  return `Vector: ${index.VectorAttribute.AttributeName}, ${index.Dimensions} dimensions, ${distance}`;
}

function projectionText({ Projection }: AnyIndex): string {
  if (Projection.ProjectionType === 'ALL') return 'All';
  return ['Keys', ...(Projection.NonKeyAttributes ?? [])].join(', ');
}
