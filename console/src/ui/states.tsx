import type { ComponentChildren } from 'preact';
import { explain, hasCode } from '../api/index.ts';
import { Button } from './button.tsx';
import type { Loaded } from './hooks.ts';
import { Icon, type IconName } from './icon.tsx';
import type { Tone } from './layout.tsx';

export function EmptyState(props: {
  icon: IconName;
  title: string;
  tone?: Tone;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}) {
  return (
    <div class="state">
      <span class={`state-icon tone-${props.tone ?? 'info'}`}>
        <Icon name={props.icon} size={22} />
      </span>
      <h2>{props.title}</h2>
      {props.children && <p class="muted">{props.children}</p>}
      {props.actions && <div class="row">{props.actions}</div>}
    </div>
  );
}

export function Loading({ label = 'Loading' }: { label?: string }) {
  return (
    <div class="loading" role="status">
      <span class="visually-hidden">{label}</span>
      <span class="skeleton" />
      <span class="skeleton" />
      <span class="skeleton" />
    </div>
  );
}

/** Stands in place of something that could not be loaded. */
export function ErrorState({ error, retry }: { error: unknown; retry?: () => void }) {
  const { title, detail } = explain(error);
  const isDenied = hasCode(error, 'AccessDeniedException');
  const again = retry && !isDenied && (
    <Button icon="refresh" onClick={retry}>
      Try again
    </Button>
  );
  return (
    <div role="alert">
      <EmptyState
        icon={isDenied ? 'lock' : 'warning'}
        tone={isDenied ? 'warning' : 'bad'}
        title={title}
        actions={again}
      >
        {detail}
      </EmptyState>
    </div>
  );
}

export function Notice(props: {
  tone?: Tone;
  title?: string;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}) {
  const { tone = 'info', title, actions, children } = props;
  const isProblem = tone === 'bad' || tone === 'warning';
  return (
    <div class={`notice tone-${tone}`} role={tone === 'bad' ? 'alert' : 'status'}>
      <Icon name={isProblem ? 'warning' : tone === 'good' ? 'check' : 'info'} />
      <div class="notice-text">
        {title && <strong>{title}</strong>}
        {children && <div>{children}</div>}
      </div>
      {actions && <div class="row">{actions}</div>}
    </div>
  );
}

/** Says why an action has failed, and is empty without an error. */
export function ErrorNotice({ error }: { error: unknown }) {
  if (error === undefined) return null;
  const { title, detail } = explain(error);
  return (
    <Notice tone="bad" title={title}>
      {detail}
    </Notice>
  );
}

/** The loading state, the error state, or the content. If a refresh fails, the content stays below the error. */
export function Await<T>(props: { value: Loaded<T>; children: (data: T) => ComponentChildren }) {
  const { data, error, reload } = props.value;
  if (data === undefined) {
    return error === undefined ? <Loading /> : <ErrorState error={error} retry={reload} />;
  }
  return (
    <>
      <ErrorNotice error={error} />
      {props.children(data)}
    </>
  );
}
