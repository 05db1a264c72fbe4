import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';

export type Tone = 'neutral' | 'info' | 'good' | 'warning' | 'bad';

/** A screen, with the only heading of the first level. It also names the browser's tab. */
export function Page(props: {
  title: string;
  /** The text and the link of each screen above this one. */
  trail?: readonly (readonly [string, string])[];
  badge?: ComponentChildren;
  description?: ComponentChildren;
  actions?: ComponentChildren;
  narrow?: boolean;
  children: ComponentChildren;
}) {
  const { title, trail, description, actions } = props;
  useEffect(() => {
    document.title = `${title} · Flotilla`;
  }, [title]);
  return (
    <div class={props.narrow ? 'page narrow' : 'page'}>
      <div class="page-head">
        <div class="page-title">
          {trail && (
            <nav class="trail" aria-label="Breadcrumb">
              {trail.map(([text, to]) => (
                <a key={to} href={to}>
                  {text}
                </a>
              ))}
            </nav>
          )}
          <div class="row">
            <h1>{title}</h1>
            {props.badge}
          </div>
          {description && <p class="muted">{description}</p>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </div>
      {props.children}
    </div>
  );
}

/** With `flush`, the content reaches the edges, as a table should. */
export function Card(props: {
  title?: ComponentChildren;
  description?: ComponentChildren;
  actions?: ComponentChildren;
  footer?: ComponentChildren;
  flush?: boolean;
  children?: ComponentChildren;
}) {
  const { title, description, actions, footer, children } = props;
  return (
    <section class="card">
      {(title || actions) && (
        <div class="card-head">
          <div class="card-title">
            {title && <h2>{title}</h2>}
            {description && <p class="muted">{description}</p>}
          </div>
          {actions && <div class="row">{actions}</div>}
        </div>
      )}
      {children && <div class={props.flush ? 'card-flush' : 'card-body'}>{children}</div>}
      {footer && <div class="card-foot">{footer}</div>}
    </section>
  );
}

export function Badge(props: { tone?: Tone; dot?: boolean; children: ComponentChildren }) {
  const { tone = 'neutral', dot, children } = props;
  return <span class={`badge tone-${tone}${dot ? ' dot' : ''}`}>{children}</span>;
}

/** Each tab is a link, so that it is in the URL. */
export function Tabs(props: {
  label: string;
  tabs: readonly { readonly label: string; readonly href: string; readonly isCurrent: boolean }[];
}) {
  return (
    <nav class="tabs" aria-label={props.label}>
      {props.tabs.map(({ label, href, isCurrent }) => (
        <a key={href} href={href} aria-current={isCurrent ? 'page' : undefined}>
          {label}
        </a>
      ))}
    </nav>
  );
}

/** Names and values, in as many columns as fit. */
export function Facts({ facts }: { facts: readonly (readonly [string, ComponentChildren])[] }) {
  return (
    <dl class="facts">
      {facts.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** `value` goes from 0 to 1. */
export function Progress({ label, value }: { label: string; value: number }) {
  return <progress aria-label={label} value={value} max={1} />;
}
