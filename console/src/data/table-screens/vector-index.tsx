import { useState } from 'preact/hooks';
import { DIMENSIONS_MAX } from '../../../../src/state/item/index.ts';
import { dynamodb } from '../../api/index.ts';
import { Button, ConfirmDialog, SelectField, TextField } from '../../ui/index.ts';
import {
  createVectorIndexInput,
  NEW_VECTOR_INDEX,
  NO_KEY,
  nameProblem,
  type VectorIndexDraft,
} from '../tables/definition.ts';
import type { TableProps } from '../tables/description.ts';
import { KeyFields, ProjectionFields } from './fields.tsx';

export const DISTANCES = [
  ['COSINE', 'Cosine'],
  ['EUCLIDEAN', 'Euclidean'],
  ['DOT_PRODUCT', 'Dot product'],
] as const;

export function CreateVectorIndex({ table, reload, onClose }: TableProps & { onClose(): void }) {
  const [draft, setDraft] = useState(NEW_VECTOR_INDEX);
  const change = (changes: Partial<VectorIndexDraft>) => setDraft({ ...draft, ...changes });
  const create = async () => {
    await dynamodb('UpdateTable', createVectorIndexInput(table, draft));
    reload();
  };
  return (
    <ConfirmDialog
      title="Create a vector index"
      action="Create"
      onConfirm={create}
      onClose={onClose}
    >
      <p class="muted">It is filled in the background, while the table stays in use.</p>
      <TextField
        label="Index name"
        required
        error={nameProblem(draft.name)}
        value={draft.name}
        onChange={(name) => change({ name })}
      />
      <TextField
        label="Vector attribute"
        hint="It has a list of numbers."
        required
        value={draft.attribute}
        onChange={(attribute) => change({ attribute })}
      />
      <TextField
        label="Dimensions"
        type="number"
        required
        min={1}
        max={DIMENSIONS_MAX}
        value={draft.dimensions}
        onChange={(dimensions) => change({ dimensions })}
      />
      <SelectField
        label="Distance"
        options={DISTANCES}
        value={draft.distance}
        onChange={(distance) => change({ distance })}
      />
      <KeyFields
        label="Partition key"
        hint="With one, each search looks only at the items with one value of it."
        required={false}
        value={draft.partition}
        onChange={(partition) => change({ partition })}
      />
      {draft.filters.map((filter, i) => (
        <KeyFields
          key={i}
          label={`Filter attribute ${i + 1}`}
          required={false}
          value={filter}
          onChange={(changed) => change({ filters: draft.filters.with(i, changed) })}
        />
      ))}
      <div class="row">
        <Button small icon="plus" onClick={() => change({ filters: [...draft.filters, NO_KEY] })}>
          Add filter attribute
        </Button>
      </div>
      <ProjectionFields value={draft} onChange={change} />
    </ConfirmDialog>
  );
}
