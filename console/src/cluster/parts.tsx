// Small components that several of the cluster's screens share.
import type { ComponentChildren } from 'preact';
import { hasCode } from '../api/index.ts';
import {
  Card,
  EmptyState,
  ErrorNotice,
  ErrorState,
  type Loaded,
  Loading,
  type Tone,
} from '../ui/index.ts';

/** Shows the loading and error states in a card. `right` is the action that the key's policy must allow. */
export function Awaited<T>(props: {
  value: Loaded<T>;
  right: string;
  children: (data: T) => ComponentChildren;
}) {
  const { data, error, reload } = props.value;
  if (data !== undefined) return <>{props.children(data)}</>;
  if (hasCode(error, 'AccessDeniedException')) {
    return (
      <Card flush>
        <EmptyState icon="lock" tone="warning" title="Your access key does not allow this">
          This screen needs the action <code>{props.right}</code>. Ask an administrator to add it to
          the policy of your key, or sign in with another key.
        </EmptyState>
      </Card>
    );
  }
  return (
    <Card flush>
      {error === undefined ? <Loading /> : <ErrorState error={error} retry={reload} />}
    </Card>
  );
}

/** Says why the content below is not up to date. */
export function RefreshError({ value }: { value: Loaded<unknown> }) {
  return value.data === undefined ? null : <ErrorNotice error={value.error} />;
}

export interface Figure {
  readonly label: string;
  readonly value: string;
  readonly note: string;
  readonly tone?: Tone | undefined;
}

export function Figures({ figures }: { figures: readonly Figure[] }) {
  return (
    <dl class="figures">
      {figures.map(({ label, value, note, tone }) => (
        <div key={label} class="card">
          <dt>{label}</dt>
          <dd class={tone ? `figure toned tone-${tone}` : 'figure'}>{value}</dd>
          <dd class="muted">{note}</dd>
        </div>
      ))}
    </dl>
  );
}

/** A sentence of a node, which marks commands with backticks. The result has only text and `code` elements. */
export function Sentence({ text }: { text: string }) {
  return <>{text.split('`').map((part, at) => (at % 2 ? <code key={at}>{part}</code> : part))}</>;
}
