import { useState } from 'preact/hooks';
import {
  Button,
  Card,
  Checkbox,
  ErrorNotice,
  Segmented,
  SelectField,
  TextField,
} from '../../ui/index.ts';
import { CodeButton } from '../code/code-button.tsx';
import {
  indexesOf,
  isGlobalIndex,
  type Key,
  keysOf,
  type TableDescription,
  typeName,
} from '../tables/description.ts';
import {
  type Comparison,
  type Filter,
  hasOperand,
  NEW_FILTER,
  NO_COMPARISON,
  OPERAND_TYPES,
  OPERATORS,
  type OperandType,
  pathOf,
  requestOf,
  type Search,
  SORT_OPERATORS,
} from './search.ts';

const MODES = [
  ['scan', 'Scan'],
  ['query', 'Query'],
] as const;
const MATCHES = [
  ['all', 'Match all'],
  ['any', 'Match any'],
] as const;
const ATTRIBUTE_TYPES = [
  ...OPERAND_TYPES.slice(0, 5),
  ['L', 'List'],
  ['M', 'Map'],
  ['SS', 'String set'],
  ['NS', 'Number set'],
  ['BS', 'Binary set'],
] as const;
const PLACEHOLDERS: Partial<Record<OperandType, string>> = { B: 'Base64', BOOL: 'true or false' };

export function SearchForm(props: {
  table: TableDescription;
  draft: Search;
  /** The attributes that have been seen, as suggestions. */
  names: readonly string[];
  onChange(draft: Search): void;
  onRun(): void;
}) {
  const { table, draft } = props;
  const { filters } = draft;
  const [problem, setProblem] = useState<unknown>();
  const change = (changes: Partial<Search>) => props.onChange({ ...draft, ...changes });
  const keys = keysOf(table, draft.index);
  const comparisons = keys.map((_, i) => draft.keys[i] ?? NO_COMPARISON);
  const sources = indexesOf(table).map(({ IndexName: name }) => [name, `Index ${name}`] as const);
  const run = (event: Event) => {
    event.preventDefault();
    try {
      requestOf(table, draft);
      setProblem(undefined);
      props.onRun();
    } catch (error) {
      setProblem(error);
    }
  };
  return (
    <form aria-label="Search" onSubmit={run}>
      <Card>
        <div class="row spread">
          <div class="row">
            <Segmented
              label="Kind of search"
              options={MODES}
              value={draft.mode}
              onChange={(mode) => change({ mode })}
            />
            {sources.length > 0 && (
              <SelectField
                label="Table or index"
                hideLabel
                options={[['', 'Table'], ...sources]}
                value={draft.index}
                onChange={(index) => change({ index, keys: [] })}
              />
            )}
            <Button icon="filter" onClick={() => change({ filters: [...filters, NEW_FILTER] })}>
              Add filter
            </Button>
            <div class="row options">
              {draft.mode === 'query' && (
                <Checkbox
                  label="Descending"
                  checked={draft.isDescending}
                  onChange={(isDescending) => change({ isDescending })}
                />
              )}
              {!isGlobalIndex(table, draft.index) && (
                <Checkbox
                  label="Consistent"
                  checked={draft.isConsistent}
                  onChange={(isConsistent) => change({ isConsistent })}
                />
              )}
            </div>
          </div>
          <div class="row">
            <CodeButton request={() => requestOf(table, draft)} />
            <Button type="submit" variant="primary" icon="play">
              Run
            </Button>
          </div>
        </div>
        {(draft.mode === 'query' || filters.length > 0) && (
          <div class="conditions">
            {draft.mode === 'query' &&
              keys.map((key, i) => (
                <KeyRow
                  key={key.name}
                  attribute={key}
                  comparison={comparisons[i] ?? NO_COMPARISON}
                  onChange={(one) => change({ keys: comparisons.with(i, one) })}
                />
              ))}
            {filters.map((filter, i) => (
              <FilterRow
                key={i}
                label={`Filter ${i + 1}`}
                filter={filter}
                names={props.names}
                onChange={(one) => change({ filters: filters.with(i, one) })}
                onRemove={() => change({ filters: filters.toSpliced(i, 1) })}
              />
            ))}
            {filters.length > 1 && (
              <Segmented
                label="Filters that an item must match"
                options={MATCHES}
                value={draft.matchesAny ? 'any' : 'all'}
                onChange={(match) => change({ matchesAny: match === 'any' })}
              />
            )}
          </div>
        )}
        <ErrorNotice error={problem} />
      </Card>
    </form>
  );
}

function KeyRow(props: {
  attribute: Key;
  comparison: Comparison;
  onChange(comparison: Comparison): void;
}) {
  const { attribute, comparison, onChange } = props;
  const { name, type, isPartition } = attribute;
  const operators = OPERATORS.filter(
    ([one]) => SORT_OPERATORS.includes(one) && (one !== 'begins_with' || type !== 'N'),
  );
  return (
    <fieldset class="condition" aria-label={name}>
      <span class="truncate">
        <strong>{name}</strong>{' '}
        <span class="type-name">{isPartition ? 'Partition key' : 'Sort key'}</span>
      </span>
      {isPartition ? (
        <span class="fixed">equals</span>
      ) : (
        <SelectField
          label="Operator"
          hideLabel
          options={operators}
          value={comparison.operator}
          onChange={(operator) => onChange({ ...comparison, operator })}
        />
      )}
      <span class="fixed operand-type">{typeName(type)}</span>
      <Operands
        comparison={comparison}
        placeholder={PLACEHOLDERS[type] ?? (isPartition ? 'Value' : 'Any value')}
        onChange={onChange}
      />
    </fieldset>
  );
}

function FilterRow(props: {
  label: string;
  filter: Filter;
  names: readonly string[];
  onChange(filter: Filter): void;
  onRemove(): void;
}) {
  const { filter } = props;
  const change = (changes: Partial<Filter>) => props.onChange({ ...filter, ...changes });
  const valueFor = (operator: Filter['operator']) =>
    operator === 'type' ? 'S' : filter.operator === 'type' ? '' : filter.value;
  return (
    <fieldset class="condition" aria-label={props.label}>
      <TextField
        label="Attribute"
        hideLabel
        placeholder="Attribute or path"
        suggestions={props.names.map(pathOf)}
        value={filter.path}
        onChange={(path) => change({ path })}
      />
      <SelectField
        label="Operator"
        hideLabel
        options={OPERATORS}
        value={filter.operator}
        onChange={(operator) => change({ operator, value: valueFor(operator) })}
      />
      {filter.operator === 'type' && (
        <SelectField<string>
          label="Type"
          hideLabel
          options={ATTRIBUTE_TYPES}
          value={filter.value}
          onChange={(value) => change({ value })}
        />
      )}
      {hasOperand(filter.operator) && (
        <SelectField
          label="Type"
          hideLabel
          options={OPERAND_TYPES}
          value={filter.type}
          onChange={(type) => change({ type })}
        />
      )}
      {hasOperand(filter.operator) && filter.type !== 'NULL' && (
        <Operands
          comparison={filter}
          placeholder={PLACEHOLDERS[filter.type] ?? 'Value'}
          onChange={change}
        />
      )}
      <Button
        variant="quiet"
        icon="close"
        label={`Remove ${props.label.toLowerCase()}`}
        onClick={props.onRemove}
      />
    </fieldset>
  );
}

function Operands(props: {
  comparison: Comparison;
  placeholder: string;
  onChange(comparison: Comparison): void;
}) {
  const { comparison, placeholder, onChange } = props;
  return (
    <div class="operands">
      <TextField
        label="Value"
        hideLabel
        placeholder={comparison.operator === 'in' ? 'Values, separated by commas' : placeholder}
        value={comparison.value}
        onChange={(value) => onChange({ ...comparison, value })}
      />
      {comparison.operator === 'between' && (
        <>
          <span class="muted">and</span>
          <TextField
            label="Upper bound"
            hideLabel
            placeholder={placeholder}
            value={comparison.upper}
            onChange={(upper) => onChange({ ...comparison, upper })}
          />
        </>
      )}
    </div>
  );
}
