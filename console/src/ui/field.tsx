import type { ComponentChildren, InputHTMLAttributes } from 'preact';
import { useId } from 'preact/hooks';

interface Labeled {
  readonly label: string;
  /** Only screen readers get the label. */
  readonly hideLabel?: boolean;
  readonly hint?: ComponentChildren;
  readonly error?: string | undefined;
}

interface Control {
  readonly id: string;
  readonly 'aria-describedby': string | undefined;
  readonly 'aria-invalid': boolean;
}

/** A label, a hint and an error around a control, which takes the given attributes. */
export function Field(props: Labeled & { children: (control: Control) => ComponentChildren }) {
  const { label, hideLabel, hint, error } = props;
  const id = useId();
  const note = error ?? hint;
  const noteId = note ? `${id}-note` : undefined;
  return (
    <div class="field">
      <label for={id} class={hideLabel ? 'visually-hidden' : undefined}>
        {label}
      </label>
      {props.children({ id, 'aria-describedby': noteId, 'aria-invalid': error !== undefined })}
      {note && (
        <p id={noteId} class={error ? 'field-error' : 'field-hint'}>
          {note}
        </p>
      )}
    </div>
  );
}

type InputProps = Pick<
  InputHTMLAttributes,
  'placeholder' | 'required' | 'disabled' | 'autofocus' | 'autocomplete' | 'min' | 'max' | 'step'
>;

export function TextField(
  props: Labeled &
    InputProps & {
      type?: 'text' | 'password' | 'search' | 'number' | 'datetime-local';
      value: string;
      onChange(value: string): void;
      suggestions?: readonly string[];
    },
) {
  const { label, hideLabel = false, hint, error, onChange, suggestions, type, ...input } = props;
  return (
    <Field label={label} hideLabel={hideLabel} hint={hint} error={error}>
      {(control) => (
        <>
          <input
            // Preact's types pair each type of input with its roles, and no role is given here.
            type={(type ?? 'text') as 'text'}
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            list={suggestions && `${control.id}-list`}
            {...control}
            {...input}
            onInput={(event) => onChange(event.currentTarget.value)}
          />
          {suggestions && (
            <datalist id={`${control.id}-list`}>
              {suggestions.map((one) => (
                <option key={one} value={one} />
              ))}
            </datalist>
          )}
        </>
      )}
    </Field>
  );
}

interface Choice<T extends string> {
  readonly value: T;
  /** The value and the text of each option. */
  readonly options: readonly (readonly [T, string])[];
  onChange(value: NoInfer<T>): void;
}

export function SelectField<T extends string>(props: Labeled & Choice<T>) {
  const { value, options, onChange, ...labeled } = props;
  return (
    <Field {...labeled}>
      {(control) => (
        <select
          {...control}
          value={value}
          onChange={(event) => onChange(event.currentTarget.value as T)}
        >
          {options.map(([one, text]) => (
            <option key={one} value={one}>
              {text}
            </option>
          ))}
        </select>
      )}
    </Field>
  );
}

/** A choice among a few options that are all visible. */
export function Segmented<T extends string>(props: Choice<T> & { label: string }) {
  const name = useId();
  return (
    <div class="segmented" role="radiogroup" aria-label={props.label}>
      {props.options.map(([one, text]) => (
        <label key={one}>
          <input
            type="radio"
            name={name}
            checked={one === props.value}
            onChange={() => props.onChange(one)}
          />
          <span>{text}</span>
        </label>
      ))}
    </div>
  );
}

export function Checkbox(props: {
  label: string;
  hint?: string;
  checked: boolean;
  onChange(checked: boolean): void;
}) {
  return (
    <label class="checkbox">
      <input
        type="checkbox"
        checked={props.checked}
        onChange={(event) => props.onChange(event.currentTarget.checked)}
      />
      <span>
        {props.label}
        {props.hint && <span class="field-hint"> {props.hint}</span>}
      </span>
    </label>
  );
}
