import { SelectField, TextField } from '../../ui/index.ts';
import {
  type IndexDraft,
  type KeyDraft,
  nameProblem,
  type ProjectionDraft,
} from '../tables/definition.ts';
import { KEY_TYPES } from '../tables/description.ts';

const PROJECTIONS = [
  ['ALL', 'All attributes'],
  ['KEYS_ONLY', 'Only the keys'],
  ['INCLUDE', 'The keys and some attributes'],
] as const;

/** Such a name is valid, and so it is not changed, but it is nearly always a slip. */
const EDGE_SPACE = 'The name begins or ends with a space. Every item will need that space, too.';

export function KeyFields(props: {
  label: string;
  hint?: string;
  required: boolean;
  value: KeyDraft;
  onChange(value: KeyDraft): void;
}) {
  const { label, value, onChange } = props;
  return (
    <div class="key-fields">
      <TextField
        label={label}
        hint={props.hint}
        error={value.name === value.name.trim() ? undefined : EDGE_SPACE}
        required={props.required}
        placeholder={props.required ? '' : 'Optional'}
        value={value.name}
        onChange={(name) => onChange({ ...value, name })}
      />
      <SelectField
        label={`${label} type`}
        options={KEY_TYPES}
        value={value.type}
        onChange={(type) => onChange({ ...value, type })}
      />
    </div>
  );
}

export function IndexFields(props: { value: IndexDraft; onChange(value: IndexDraft): void }) {
  const { value } = props;
  const change = (changes: Partial<IndexDraft>) => props.onChange({ ...value, ...changes });
  return (
    <>
      <TextField
        label="Index name"
        required
        error={nameProblem(value.name)}
        value={value.name}
        onChange={(name) => change({ name })}
      />
      {value.kind === 'global' && (
        <KeyFields
          label="Partition key"
          required
          value={value.partition}
          onChange={(partition) => change({ partition })}
        />
      )}
      <KeyFields
        label="Sort key"
        required={value.kind === 'local'}
        value={value.sort}
        onChange={(sort) => change({ sort })}
      />
      <ProjectionFields value={value} onChange={change} />
    </>
  );
}

export function ProjectionFields(props: {
  value: ProjectionDraft;
  onChange(changes: Partial<ProjectionDraft>): void;
}) {
  const { value, onChange: change } = props;
  return (
    <>
      <SelectField
        label="Attributes in the index"
        options={PROJECTIONS}
        value={value.projection}
        onChange={(projection) => change({ projection })}
      />
      {value.projection === 'INCLUDE' && (
        <TextField
          label="Further attributes"
          hint="Separate the names with commas."
          required
          value={value.included}
          onChange={(included) => change({ included })}
        />
      )}
    </>
  );
}
